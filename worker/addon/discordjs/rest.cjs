// Hooks @discordjs/rest: a request keeps its event open from the library's queue on, and the node does the limiting.
'use strict';

const { url, key } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { isForNode, readHeaders } = require('./redirect.cjs');
const { transport } = require('./transport.cjs');

/**
 * The options of a REST object that talks to the node. The node finishes a request whose client has given up, and
 * takes a second try for a new request. So a timeout or a retry could double it.
 */
const OPTIONS = { api: `${url}/api`, timeout: 2 ** 31 - 1, retries: 0, globalRequestsPerSecond: Infinity };

/**
 * For each REST object that talks to the node, one with its former options. That sends what isn't for the node.
 * @type {WeakMap<object, object>}
 */
const originals = new WeakMap();

/**
 * Returns the REST object that is to send a request.
 * @param {any} rest the one that the program has asked
 * @param {any} request
 * @param {{ REST: any, makeRequest: Function }} library
 */
function sender(rest, request, { REST, makeRequest }) {
  const manager = rest.requestManager ?? rest; // version 1 has two objects, and sends through undici alone
  const authorization = request.auth === false
    ? readHeaders(request.headers).authorization
    : `${request.authPrefix ?? manager.options.authPrefix} `;
  if (!isForNode(request.fullRoute, authorization)) return originals.get(rest) ?? rest;
  if (!originals.has(rest)) {
    originals.set(rest, new REST({ ...manager.options, agent: manager.agent }));
    Object.assign(manager.options, OPTIONS, { makeRequest });
  }
  rest.setToken(key); // the program may have found none
  return rest;
}

/**
 * Hooks a copy of @discordjs/rest that has just been loaded.
 * @param {any} exported
 * @param {string} file
 */
function hookRest({ REST }, file) {
  const send = REST?.prototype.request;
  if (!send) return;
  const library = { REST, makeRequest: transport(file) };
  REST.prototype.request = function (/** @type {object} */ request) {
    return track(send.call(sender(this, request, library), request));
  };
}

module.exports = { hookRest };
