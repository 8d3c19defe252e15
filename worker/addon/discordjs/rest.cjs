// Hooks @discordjs/rest, with which discord.js makes its requests. The bot's requests go to the botnode node, which
// takes care of rate limits. Each request keeps its event from being reported as finished, from the moment at which it
// enters the library's queue.
'use strict';

const { url, key } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { isForNode, readHeaders } = require('./redirect.cjs');
const { NEVER_MS } = require('./timers.cjs');
const { transport } = require('./transport.cjs');

/**
 * The options of a REST object that talks to the node. It has no timeout, which would also count the time that a
 * request waits in the node. The node is told the program's timeout instead, and applies it to Discord's answer. The
 * option `retries` stays as the program has set it, since the node doesn't repeat a request that has failed.
 */
const OPTIONS = { api: `${url}/api`, timeout: NEVER_MS, globalRequestsPerSecond: Infinity };

/**
 * For each REST object that was pointed at the node, a twin with its former options. The twin sends the requests that
 * aren't for the node, such as those with another bot's token.
 * @type {WeakMap<object, any>}
 */
const originals = new WeakMap();
/** @type {WeakMap<object, string>} the last token that the program has given to each REST object */
const tokens = new WeakMap();
/** @type {WeakSet<object>} the classes that are hooked */
const hooked = new WeakSet();

/** @typedef {{ REST: any, setToken: Function, makeRequest: Function }} Library */

/**
 * Returns the object that has a REST object's options. In version 1 of the package, that is a separate one.
 * @param {any} rest
 */
function managerOf(rest) {
  return rest.requestManager ?? rest;
}

/**
 * Returns the Authorization header that a request would have without the add-on.
 * @param {any} rest
 * @param {any} request from discord.js 15 on, its field auth may be an object
 */
function authorizationOf(rest, { auth, authPrefix, headers }) {
  const { options } = managerOf(rest);
  if (auth === false) return readHeaders(headers).authorization ?? readHeaders(options.headers).authorization;
  return `${auth?.prefix ?? authPrefix ?? options.authPrefix} ${auth?.token ?? tokens.get(rest) ?? ''}`;
}

/**
 * Points a REST object at the node.
 * @param {any} rest
 * @param {Library} library
 */
function convert(rest, { REST, makeRequest }) {
  const { options } = managerOf(rest);
  const original = new REST(options);
  for (const name of ['emit', 'listenerCount']) original[name] = rest[name].bind(rest);
  originals.set(rest, original);
  const former = options.makeRequest;
  const timeout = Number.isFinite(options.timeout) ? { 'Botnode-Timeout': `${options.timeout}ms` } : {};
  Object.assign(options, OPTIONS);
  options.makeRequest = (/** @type {string} */ target, /** @type {any} */ init) => {
    // A request that isn't for the node may have been in the queue before the change.
    const goesToNode = target.startsWith(OPTIONS.api) || init.headers.Authorization?.includes(key);
    if (!goesToNode) return former(target, init);
    return makeRequest(target, { ...init, headers: { ...init.headers, ...timeout } });
  };
}

/**
 * Returns the REST object that is to send a request. That is the program's own, unless the request isn't for the node
 * and the program's object has been pointed there.
 * @param {any} rest the object on which the program has made the request
 * @param {any} request
 * @param {Library} library
 */
function sender(rest, request, library) {
  const original = originals.get(rest);
  if (isForNode(request.fullRoute, authorizationOf(rest, request))) {
    if (!original) convert(rest, library);
    return library.setToken.call(rest, key); // the program may have had no token to set
  }
  if (!original) return rest;
  managerOf(original).options.authPrefix = managerOf(rest).options.authPrefix;
  managerOf(original).agent = managerOf(rest).agent;
  return original.setToken(tokens.get(rest));
}

/**
 * Hooks a copy of @discordjs/rest that has just been loaded, unless it is hooked.
 * @param {any} exported
 * @param {string} file
 */
function hookRest({ REST }, file) {
  const { request: send, setToken } = REST?.prototype ?? {};
  if (!send || !setToken || hooked.has(REST)) return;
  hooked.add(REST);
  const library = { REST, setToken, makeRequest: transport(file) };
  REST.prototype.setToken = function (/** @type {string | null} */ token) {
    // discord.js clears a token after a 401. The old token is remembered, or a request without one would pass for a
    // request of botnode's bot.
    if (token) tokens.set(this, token);
    return setToken.call(this, token);
  };
  REST.prototype.request = function (/** @type {object} */ request) {
    try {
      return track(() => send.call(sender(this, request, library), request));
    } catch (error) {
      return Promise.reject(error);
    }
  };
}

module.exports = { hookRest };
