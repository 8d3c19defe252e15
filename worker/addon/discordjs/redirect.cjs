// Decides which of the program's HTTP requests go to the botnode node in place of Discord, and gives them the headers
// that the node needs. The bot's own requests to Discord's API go to the node. All others go out as usual.
'use strict';

const { isExec, url: nodeUrl } = require('./environment.cjs');
const { count, current } = require('./events.cjs');
const { keyOfProcess, open, say } = require('./link.cjs');
const { isOwn } = require('./tokens.cjs');

const DISCORD = /^https?:\/\/(?:[\w-]+\.)?discord(?:app)?\.(?:com|net|gg)(?::443)?(?:[/?]|$)/i;
const API_HOST = /^(?:(?:canary|ptb|www)\.)?discord(?:app)?\.com$/;
const VERSION = /^\/api(?:\/v\d+)?(?=\/)/;
const CALLBACK = /^\/interactions\/\d+\/[^/]+\/callback/;
const WEBHOOK = /^\/webhooks\/(\d+)\//;

/**
 * The clients that have logged in. They know the application's id, by which the webhooks of the bot's interactions are
 * recognised.
 * @type {Set<{ application?: { id: string } | null }>}
 */
const clients = new Set();

/** @param {{ application?: { id: string } | null }} client */
function addClient(client) {
  clients.add(client);
}

/**
 * Reports whether a request is the bot's own. It isn't if it uses OAuth2 or another bot's token, or goes to a webhook
 * that doesn't belong to one of the bot's interactions.
 * @param {string} route the path after the API's version
 * @param {string | undefined} authorization
 */
function isForNode(route, authorization) {
  if (authorization) return isOwn(authorization);
  const webhook = WEBHOOK.exec(route)?.[1];
  return webhook ? [...clients].some((client) => client.application?.id === webhook) : CALLBACK.test(route);
}

/**
 * Returns headers as pairs of a name and a value.
 * @param {any} headers an object, a list of pairs, or a flat list of names and values
 * @returns {Iterable<any[]>}
 */
function pairsOf(headers) {
  if (!headers[Symbol.iterator]) return Object.entries(headers);
  if (!Array.isArray(headers) || typeof headers[0] !== 'string') return headers;
  return headers.flatMap((name, i) => (i % 2 ? [] : [[name, headers[i + 1]]]));
}

/**
 * Takes headers in any of their forms. Returns the Authorization header by itself, and the others as an object.
 * @param {any} given
 */
function readHeaders(given) {
  /** @type {Record<string, string>} */
  const headers = {};
  let authorization;
  for (const [name, value] of pairsOf(given ?? {})) {
    if (name.toLowerCase() === 'authorization') authorization = String(value);
    else headers[name] = value;
  }
  return { headers, authorization };
}

/**
 * Adds two headers to a request for the node: the key that stands for the bot's token, and the event that has caused
 * the request. That event is marked as late if it has been reported as finished already.
 * @param {Record<string, string>} headers
 */
function forNode(headers) {
  headers.Authorization = `Bot ${keyOfProcess()}`;
  const event = current();
  if (event?.onBehalf) headers['Botnode-Event'] = event.onBehalf;
  if (!event?.position) return headers;
  headers['Botnode-Event'] = event.open ? String(event.position) : `${event.position};late`;
  if (!event.open) count('late');
  return headers;
}

/**
 * Returns a pool of connections to the node. It has no timeout, since the node holds a request for as long as a rate
 * limit or the election of a leader takes.
 * @param {any} undici
 */
function nodeAgent(undici) {
  return new undici.Agent({ headersTimeout: 0 });
}

/**
 * Returns the target as a URL if it is at one of Discord's hosts, or is the node's API. Otherwise returns undefined.
 * @param {unknown} target
 */
function discordUrl(target) {
  const address = typeof target === 'string' || target instanceof URL ? String(target) : '';
  return DISCORD.test(address) || address.startsWith(`${nodeUrl}/api/`) ? new URL(address) : undefined;
}

/**
 * Returns the path and query of a request that is for the node, and undefined for any other.
 * @param {URL} url
 * @param {string | undefined} authorization
 */
function pathAtNode({ origin, hostname, pathname, search }, authorization) {
  const isApiHost = origin === nodeUrl || API_HOST.test(hostname);
  const isApi = isApiHost && VERSION.test(pathname);
  return isApi && isForNode(pathname.replace(VERSION, ''), authorization) ? pathname + search : undefined;
}

/**
 * Reports whether a request is the login of a discord.js that the add-on hasn't hooked. If so, it prints a warning,
 * and tells the node, for its status.
 * @param {string} path
 * @param {string} [userAgent]
 */
function warnIfUnhooked(path, userAgent = '') {
  if ('botnode' in globalThis || !path.endsWith('/gateway/bot')) return false;
  const version = / discord\.js\/(\d[\w.-]*)/.exec(userAgent)?.[1];
  if (!version) return false;
  say("the add-on can't hook this discord.js. Version 15 needs Node.js, and has to be installed in the bot's folder. " +
    'If it is in a bundle of yours, build that with --packages=external');
  if (!isExec) open({ library: `discord.js ${version}`, lacks: 'separate files' });
  return true;
}

module.exports = { addClient, discordUrl, forNode, isForNode, nodeAgent, pathAtNode, readHeaders, warnIfUnhooked };
