// Hooks fetch and undici, so that the bot's requests to Discord go to the botnode node. Most requests of discord.js are
// redirected by rest.cjs. This file catches the others: those of the ES module of @discordjs/rest, the request for the
// automatic shard count, and those that the program makes itself.
'use strict';

const { channel } = require('node:diagnostics_channel');
const { url: nodeUrl } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { say } = require('./link.cjs');
const { discordUrl, forNode, nodeAgent, pathAtNode, readHeaders, warnIfUnhooked } = require('./redirect.cjs');
const { isPrivate } = require('./tokens.cjs');

/** Every copy of undici announces its requests on this channel, even a copy in a bundle, which can't be hooked. */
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
 * Wraps a function that has the arguments of fetch, so that it sends the bot's requests to the node.
 * @param {any} original
 * @param {() => unknown} dispatcher returns what replaces the program's own dispatcher, which may lead to an HTTP proxy
 */
function redirecting(original, dispatcher) {
  const send = async (/** @type {URL} */ url, /** @type {any} */ target, /** @type {any} */ options) => {
    const { headers, authorization } = readHeaders(options?.headers ?? target.headers);
    const path = pathAtNode(url, authorization);
    if (!path) return original(target, isPrivate(authorization) ? { ...options, headers } : options);
    warnIfUnhooked(path, headers['User-Agent']);
    const changed = { ...options, headers: forNode(headers), dispatcher: dispatcher() };
    // The node may hold a request for long, as for a rate limit. The ES module of @discordjs/rest would then time out
    // and send the request again, so its signal is removed.
    if (headers['User-Agent']?.includes('discord.js.org') && url.origin !== nodeUrl) changed.signal = undefined;
    if (!target.url) return track(() => original(nodeUrl + path, changed)); // the target is no Request object
    return track(() => optionsOf(target).then((held) => original(nodeUrl + path, { ...held, ...changed })));
  };
  return new Proxy(original, {
    apply(_, self, args) {
      const url = typeof args.at(-1) !== 'function' && discordUrl(args[0]?.url ?? args[0]);
      return url ? send(url, args[0], args[1]) : Reflect.apply(original, self, args);
    },
  });
}

/**
 * Removes the node's key from a request that has passed none of the hooks, and is about to go to the real Discord. It
 * is too late to redirect that request.
 * @param {any} message
 */
function guard({ request }) {
  if (request.origin === nodeUrl || !discordUrl(request.origin)) return;
  // If this is the login of discord.js, the process ends. It would otherwise fail with a misleading error, or connect
  // to Discord past its node with a token of its own.
  if (warnIfUnhooked(request.path, String(request.headers))) process.exit(1);
  const isText = typeof request.headers === 'string'; // undici 5 has the headers as one text
  /** @type {unknown[]} */
  const fields = isText ? request.headers.split(/: |\r\n/) : request.headers;
  const secret = fields.find(isPrivate);
  if (!secret) return;
  request.headers = isText ? request.headers.replace(secret, '') : fields.map((f) => (f === secret ? '' : f));
  say("a request can't be redirected to the node, and goes to Discord without its token: " +
    'use fetch or undici.request, and keep undici and @discordjs/rest out of bundles');
}

/**
 * Hooks a copy of undici, the HTTP client of discord.js.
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

/** Hooks the global fetch, and begins to guard the requests that pass no hook. */
function hookFetch() {
  globalThis.fetch &&= redirecting(globalThis.fetch, () => undefined);
  created.subscribe(guard);
}

module.exports = { hookFetch, hookNodeFetch, hookUndici };
