// Carries the requests of @discordjs/rest to the botnode node. It replaces the library's own transport, which makes a
// stream and a Headers object for each response. Leaving those out saves more processor time than the rest of the
// add-on takes.
'use strict';

const { STATUS_CODES } = require('node:http');
const { createRequire } = require('node:module');
const { url: origin } = require('./environment.cjs');
const { forNode, nodeAgent, readHeaders, warnIfUnhooked } = require('./redirect.cjs');

/**
 * A cheap stand-in for the class Headers.
 * @extends {Map<string, string | null>}
 */
class AnswerHeaders extends Map {
  /** @param {(Buffer | string)[]} raw a flat list of names and values */
  constructor(raw) {
    super();
    for (let i = 0; i < raw.length; i += 2) this.set(raw[i].toString().toLowerCase(), raw[i + 1].toString());
  }

  /** @param {string} name */
  get(name) {
    return super.get(name.toLowerCase()) ?? null;
  }

  /** @param {string} name */
  has(name) {
    return super.has(name.toLowerCase());
  }
}

/**
 * Returns a response in the form that the library calls ResponseLike.
 * @param {number} status
 * @param {(Buffer | string)[]} headers
 * @param {Buffer} body
 */
function answer(status, headers, body) {
  return {
    status,
    statusText: STATUS_CODES[status],
    ok: status >= 200 && status < 300,
    headers: new AnswerHeaders(headers),
    body: null,
    bodyUsed: false,
    arrayBuffer: async () => new Uint8Array(body).buffer,
    json: async () => JSON.parse(body.toString()),
    text: async () => body.toString(),
  };
}

/**
 * Returns a handler for undici's dispatch that collects a whole response. It has each method twice: undici up to 6
 * knows only the first five, and undici from 8 on only the others.
 * @param {(answer: object) => void} resolve
 * @param {(error: Error) => void} reject
 */
function collector(resolve, reject) {
  let status = 0;
  /** @type {(Buffer | string)[]} */
  let headers = [];
  /** @type {Buffer[]} */
  const chunks = [];
  const complete = () => resolve(answer(status, headers, Buffer.concat(chunks)));
  return {
    onConnect() {},
    onHeaders(/** @type {number} */ code, /** @type {Buffer[]} */ raw) {
      status = code;
      headers = raw;
    },
    onData: (/** @type {Buffer} */ chunk) => chunks.push(chunk),
    onComplete: complete,
    onError: reject,

    onRequestStart() {},
    onResponseStart(/** @type {unknown} */ _, /** @type {number} */ code, /** @type {object} */ parsed) {
      status = code;
      headers = Object.entries(parsed).flat();
    },
    onResponseData: (/** @type {unknown} */ _, /** @type {Buffer} */ chunk) => chunks.push(chunk),
    onResponseEnd: complete,
    onResponseError: (/** @type {unknown} */ _, /** @type {Error} */ error) => reject(error),
  };
}

/**
 * Returns a body that a copy of undici can send. discord.js 15 puts files into the FormData of Node.js. Its own undici
 * knows only its own class of that name, and never ends a request with another.
 * @param {any} body
 * @param {any} undici
 */
function bodyFor(body, undici) {
  const isForm = body?.[Symbol.toStringTag] === 'FormData';
  if (!isForm || body instanceof undici.FormData) return body;
  const form = new undici.FormData();
  for (const [name, value] of body) form.append(name, value);
  return form;
}

/**
 * Returns the function that sends a request, for the library's option makeRequest.
 * @param {string} file the library's module, whose own copy of undici is used
 * @returns {(url: string, init: any) => Promise<object>}
 */
function transport(file) {
  // The undici of Bun has no dispatch, so fetch is used, which fetch.cjs has hooked. Its timeout of five minutes is
  // switched off, since the node may hold a request for longer.
  if (process.versions.bun) return (url, init) => fetch(url, { ...init, timeout: false });
  /** @type {any} */
  let undici;
  /** @type {any} */
  let agent;
  return (url, { method, headers, body, signal }) => new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.onabort = () => reject(signal.reason); // the connection is kept: the node finishes the request anyway
    const { pathname, search } = new URL(url);
    warnIfUnhooked(pathname, headers['User-Agent']);
    const request = { origin, path: pathname + search, method, headers: forNode(readHeaders(headers).headers) };
    undici ??= createRequire(file)('undici');
    agent ??= nodeAgent(undici);
    agent.dispatch({ ...request, body: bodyFor(body, undici) }, collector(resolve, reject));
  });
}

module.exports = { transport };
