// Hooks fetch and undici, for the requests that rest.cjs can't reach: of the ES module of @discordjs/rest, for the
// automatic shard count, and a program's own.
'use strict';

const { channel } = require('node:diagnostics_channel');
const { url: nodeUrl } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { say } = require('./link.cjs');
const { discordUrl, forNode, nodeAgent, pathAtNode, readHeaders, warnIfUnhooked } = require('./redirect.cjs');
const { isPrivate } = require('./tokens.cjs');

/** Every copy of undici announces its requests here, even one in a bundle. */
const created = channel('undici:request:create');

/**
 * Returns the options of fetch that a Request holds.
 * @param {Request} request
 */
async function optionsOf(request) {
  const { method, redirect, signal } = request;
  return { method, redirect, signal, body: request.body && await request.arrayBuffer() };
}

/**
 * Wraps a function with the arguments of fetch.
 * @param {any} original
 * @param {() => unknown} dispatcher replaces the program's own, which may lead to an HTTP proxy
 */
function redirecting(original, dispatcher) {
  const send = async (/** @type {URL} */ url, /** @type {any} */ target, /** @type {any} */ options) => {
    const { headers, authorization } = readHeaders(options?.headers ?? target.headers);
    const path = pathAtNode(url, authorization);
    if (!path) return original(target, isPrivate(authorization) ? { ...options, headers } : options);
    warnIfUnhooked(path, headers['User-Agent']);
    const changed = { ...options, headers: forNode(headers), dispatcher: dispatcher() };
    // The timeout of the ES module of @discordjs/rest would send a held request again.
    if (headers['User-Agent']?.includes('discord.js.org') && url.origin !== nodeUrl) changed.signal = undefined;
    if (!target.url) return track(original(nodeUrl + path, changed));
    return track(optionsOf(target).then((held) => original(nodeUrl + path, { ...held, ...changed })));
  };
  return new Proxy(original, {
    apply(_, self, args) {
      const url = typeof args.at(-1) !== 'function' && discordUrl(args[0]?.url ?? args[0]);
      return url ? send(url, args[0], args[1]) : Reflect.apply(original, self, args);
    },
  });
}

/**
 * Takes the key from a request to Discord that has passed no hook. It is too late to redirect it.
 * @param {any} message
 */
function guard({ request }) {
  if (request.origin === nodeUrl || !discordUrl(request.origin)) return;
  // The program would fail for a reason that misleads, or run beside its node with a token of its own.
  if (warnIfUnhooked(request.path, String(request.headers))) process.exit(1);
  const isText = typeof request.headers === 'string'; // in undici 5
  /** @type {unknown[]} */
  const fields = isText ? request.headers.split(/: |\r\n/) : request.headers;
  const secret = fields.find(isPrivate);
  if (!secret) return;
  request.headers = isText ? request.headers.replace(secret, '') : fields.map((f) => (f === secret ? '' : f));
  say("a request can't be redirected to the node, and goes to Discord without its token: " +
    'use fetch or undici.request, and keep undici and @discordjs/rest out of bundles');
}

/**
 * Hooks a copy of undici, the library's HTTP client.
 * @param {any} undici its exports
 */
function hookUndici(undici) {
  /** @type {unknown} */
  let agent;
  for (const name of ['request', 'fetch']) {
    undici[name] &&= redirecting(undici[name], () => (agent ??= nodeAgent(undici)));
  }
}

/**
 * Hooks the node-fetch that is built into Bun, and doesn't use node:https.
 * @param {any} nodeFetch
 * @returns {unknown} what require is to return in its place
 */
function hookNodeFetch(nodeFetch) {
  nodeFetch.default = redirecting(nodeFetch, () => undefined);
  return nodeFetch.default;
}

function hookFetch() {
  globalThis.fetch &&= redirecting(globalThis.fetch, () => undefined);
  created.subscribe(guard);
}

module.exports = { hookFetch, hookNodeFetch, hookUndici };
