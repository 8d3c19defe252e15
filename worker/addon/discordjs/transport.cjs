// Carries the library's requests to the node. Its own way makes a stream and a Headers for each answer. Leaving those
// out saves more processor time than the rest of the add-on takes.
'use strict';

const { STATUS_CODES } = require('node:http');
const { createRequire } = require('node:module');
const { url: origin } = require('./environment.cjs');
const { forNode, nodeAgent, readHeaders, warnIfUnhooked } = require('./redirect.cjs');

/** @extends {Map<string, string | null>} */
class AnswerHeaders extends Map {
  /** @param {Buffer[]} raw names and values in turn */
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
 * Returns what @discordjs/rest calls ResponseLike.
 * @param {number} status
 * @param {Buffer[]} headers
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
 * Returns a handler for undici's dispatch that collects an answer.
 * @param {(answer: object) => void} resolve
 * @param {(error: Error) => void} reject
 */
function collector(resolve, reject) {
  let status = 0;
  /** @type {Buffer[]} */
  let headers = [];
  /** @type {Buffer[]} */
  const chunks = [];
  return {
    onConnect() {},
    onHeaders(/** @type {number} */ code, /** @type {Buffer[]} */ raw) {
      status = code;
      headers = raw;
    },
    onData: (/** @type {Buffer} */ chunk) => chunks.push(chunk),
    onComplete: () => resolve(answer(status, headers, Buffer.concat(chunks))),
    onError: reject,
  };
}

/**
 * Returns a function for the option makeRequest.
 * @param {string} file the library's module, whose own copy of undici is used
 * @returns {(url: string, init: any) => Promise<object>}
 */
function transport(file) {
  // Bun's undici has no dispatch. Its fetch is hooked, and would give up after five minutes.
  if (process.versions.bun) return (url, init) => fetch(url, { ...init, timeout: false });
  /** @type {any} */
  let agent;
  return (url, { method, headers, body, signal }) => new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.onabort = () => reject(signal.reason); // the connection is kept: the node finishes a request anyway
    const { pathname, search } = new URL(url);
    warnIfUnhooked(pathname, headers['User-Agent']);
    const request = { origin, path: pathname + search, method, headers: forNode(readHeaders(headers).headers), body };
    agent ??= nodeAgent(createRequire(file)('undici'));
    agent.dispatch(request, collector(resolve, reject));
  });
}

module.exports = { transport };
