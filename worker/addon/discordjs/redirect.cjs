// Which requests go to the node, and with what headers. undici and fetch are hooked for those that rest.cjs can't
// reach: of the ES module of @discordjs/rest, for the automatic shard count, and a program's own.
'use strict';

const { url: nodeUrl, key } = require('./environment.cjs');
const { count, current, track } = require('./events.cjs');

const DISCORD = /^https:\/\/(?:\w+\.)?discord(?:app)?\.com(?=\/api\/)/;
const VERSION = /^\/api(?:\/v\d+)?/;
const CALLBACK = /^\/interactions\/\d+\/[^/]+\/callback/;
const WEBHOOK = /^\/webhooks\/(\d+)\//;

/**
 * The clients that have logged in. They know the application's id, which the webhooks of interactions have too.
 * @type {Set<{ application?: { id: string } | null }>}
 */
const clients = new Set();

/** @param {{ application?: { id: string } | null }} client */
function addClient(client) {
  clients.add(client);
}

/**
 * Reports whether a request is the bot's own, and not one of OAuth2 or to a foreign webhook.
 * @param {string} route the path after the API's version
 * @param {string | undefined} authorization
 */
function isForNode(route, authorization) {
  if (authorization) return authorization.startsWith('Bot ');
  const webhook = WEBHOOK.exec(route)?.[1];
  return webhook ? [...clients].some((client) => client.application?.id === webhook) : CALLBACK.test(route);
}

/**
 * Returns headers in any of their forms as an object, and the Authorization apart.
 * @param {any} given
 */
function readHeaders(given) {
  /** @type {Record<string, string>} */
  const headers = {};
  let authorization;
  for (const [name, value] of given?.[Symbol.iterator] ? given : Object.entries(given ?? {})) {
    if (name.toLowerCase() === 'authorization') authorization = String(value);
    else headers[name] = value;
  }
  return { headers, authorization };
}

/**
 * Adds the key and the current event to the headers of a request.
 * @param {Record<string, string>} headers
 */
function forNode(headers) {
  headers.Authorization = `Bot ${key}`;
  const event = current();
  if (!event?.position) return headers;
  headers['Botnode-Event'] = event.open ? String(event.position) : `${event.position};late`;
  if (!event.open) count('late');
  return headers;
}

/**
 * Returns a pool of connections to the node, which holds a request for as long as a rate limit or an election takes.
 * @param {any} undici
 */
function nodeAgent(undici) {
  return new undici.Agent({ headersTimeout: 0 });
}

/**
 * Returns the path of a request to Discord's API or to the node, and undefined for any other.
 * @param {unknown} target
 */
function apiPath(target) {
  if (typeof target !== 'string' && !(target instanceof URL)) return undefined;
  const address = String(target);
  const origin = address.startsWith(`${nodeUrl}/api/`) ? nodeUrl : DISCORD.exec(address)?.[0];
  return origin && address.slice(origin.length);
}

/**
 * Wraps a function with the arguments of fetch.
 * @param {(target: any, options?: any) => Promise<any>} send
 * @param {() => unknown} dispatcher replaces the program's own, which may lead to an HTTP proxy
 */
function redirecting(send, dispatcher) {
  return (/** @type {any[]} */ ...args) => {
    const [target, options] = args;
    const path = args.length <= 2 && apiPath(target);
    if (!path) return Reflect.apply(send, undefined, args);
    const { headers, authorization } = readHeaders(options?.headers);
    if (!isForNode(path.replace(VERSION, ''), authorization)) return send(target, options);
    // rest.cjs can't reach the ES module of @discordjs/rest, whose timeout would send a held request again.
    const timed = headers['User-Agent']?.includes('discord.js.org') && DISCORD.test(String(target));
    const signal = timed ? undefined : options?.signal;
    return track(send(nodeUrl + path, { ...options, headers: forNode(headers), signal, dispatcher: dispatcher() }));
  };
}

let fetchIsHooked = false;

/**
 * Hooks a copy of undici, the library's HTTP client, and with the first the global fetch.
 * @param {any} undici its exports
 */
function hookUndici(undici) {
  /** @type {unknown} */
  let agent;
  const dispatcher = () => (agent ??= nodeAgent(undici));
  undici.request = redirecting(undici.request, dispatcher);
  if (undici.fetch) undici.fetch = redirecting(undici.fetch, dispatcher);
  if (!fetchIsHooked && globalThis.fetch) globalThis.fetch = redirecting(globalThis.fetch, () => undefined);
  fetchIsHooked = true;
}

module.exports = { addClient, forNode, hookUndici, isForNode, nodeAgent, readHeaders };
