// Hooks @discordjs/rest: a request keeps its event open from the library's queue on, and the node does the limiting.
'use strict';

const { url, key } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { isForNode, readHeaders } = require('./redirect.cjs');
const { NEVER_MS } = require('./timers.cjs');
const { transport } = require('./transport.cjs');

/**
 * The options of a REST object that talks to the node. The node finishes a request whose client has given up, and
 * takes a second try for a new request. So a timeout or a retry could double it.
 */
const OPTIONS = { api: `${url}/api`, timeout: NEVER_MS, retries: 0, globalRequestsPerSecond: Infinity };

/**
 * For each REST object that talks to the node, one with its former options. That sends what isn't for the node.
 * @type {WeakMap<object, any>}
 */
const originals = new WeakMap();
/** @type {WeakMap<object, string>} the last token that the program has given to each REST object */
const tokens = new WeakMap();
/** @type {WeakSet<object>} the classes that are hooked */
const hooked = new WeakSet();

/** @typedef {{ REST: any, setToken: Function, makeRequest: Function }} Library */

/** @param {any} rest version 1 has two objects, and sends through undici alone */
function managerOf(rest) {
  return rest.requestManager ?? rest;
}

/**
 * Returns the Authorization that a request would have without the add-on.
 * @param {any} rest
 * @param {any} request its auth may be an object from discord.js 15 on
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
  Object.assign(options, OPTIONS);
  // A request for Discord may be in the queue already.
  options.makeRequest = (/** @type {string} */ target, /** @type {any} */ init) =>
    (target.startsWith(OPTIONS.api) || init.headers.Authorization?.includes(key) ? makeRequest : former)(target, init);
}

/**
 * Returns the REST object that is to send a request.
 * @param {any} rest the one that the program has asked
 * @param {any} request
 * @param {Library} library
 */
function sender(rest, request, library) {
  const original = originals.get(rest);
  if (isForNode(request.fullRoute, authorizationOf(rest, request))) {
    if (!original) convert(rest, library);
    return library.setToken.call(rest, key); // the program may have found none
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
    if (token) tokens.set(this, token); // the library drops a token at a 401, which mustn't make it the worker's bot
    return setToken.call(this, token);
  };
  REST.prototype.request = function (/** @type {object} */ request) {
    try {
      return track(send.call(sender(this, request, library), request));
    } catch (error) {
      return Promise.reject(error);
    }
  };
}

module.exports = { hookRest };
