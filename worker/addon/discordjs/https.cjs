// Hooks node:https, so that the bot's own requests to Discord go to the botnode node. axios, node-fetch, got and
// superagent are built on it. node:http is hooked too, since those packages use it to reach Discord through a proxy.
'use strict';

const http = require('node:http');
const https = require('node:https');
const { setImmediate } = require('node:timers');
const { urlToHttpOptions } = require('node:url');
const { url: nodeUrl } = require('./environment.cjs');
const { track } = require('./events.cjs');
const { discordUrl, forNode, pathAtNode, readHeaders } = require('./redirect.cjs');
const { isPrivate } = require('./tokens.cjs');

const plainRequest = http.request;
const { hostname: host, port } = new URL(nodeUrl);
/** The agent for requests to the node. It replaces the program's own agent, which speaks TLS or leads to a proxy. */
const agent = new http.Agent();

/**
 * Returns the arguments of https.request as one object of options.
 * @param {any[]} args
 */
function readOptions([first, second]) {
  if (typeof first !== 'string' && !(first instanceof URL)) return { ...first };
  return { ...urlToHttpOptions(new URL(first)), ...second };
}

/**
 * Keeps the current event from being reported as finished until a request has its response. It wraps emit, since adding
 * a listener would change how Node.js treats the response.
 * @param {any} request
 */
function follow(request) {
  const emit = request.emit;
  track(() => new Promise((resolve) => {
    request.emit = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
      if (name === 'response' || name === 'close') resolve(undefined);
      return emit.call(request, name, ...args);
    };
  }));
  return request;
}

/**
 * Returns an agent for a request that has no Authorization header yet, and may still get one through setHeader. That
 * header decides whether the request goes to the node or to Discord. So the agent puts off the connection until the
 * headers are written, or until the program waits for the socket.
 * @param {any} own the program's agent, which leads to Discord
 * @param {URL} url
 */
function waitingAgent(own, url) {
  const addRequest = (/** @type {any} */ request, /** @type {object} */ options) => {
    const connect = () => {
      if (request.agent !== waiting) return; // the request is connected already
      const redirected = !request.headersSent && pathAtNode(url, request.getHeader('authorization')?.toString());
      if (redirected) {
        for (const [name, value] of Object.entries(forNode({}))) request.setHeader(name, value);
        follow(request);
      }
      request.agent = redirected ? agent : own;
      request.agent.addRequest(request, redirected ? { host, port } : options);
    };
    const writeHeaders = request._implicitHeader;
    request._implicitHeader = () => {
      connect();
      if (request.agent === own && isPrivate(request.getHeader('authorization'))) request.removeHeader('authorization');
      writeHeaders.call(request);
    };
    setImmediate(() => {
      try {
        if (request.headersSent || request.destroyed || request.listenerCount('socket') > 0) connect();
      } catch {
        // The token has been refused. It is refused again when the program writes, where it can catch the error.
      }
    });
  };
  const waiting = Object.create(own, { addRequest: { value: addRequest } });
  return waiting;
}

/**
 * Makes a request that is addressed to one of Discord's hosts, with the changes that it needs. Returns undefined if the
 * request needs none, so that the caller makes it as usual.
 * @param {Function} send the original function `request`
 * @param {unknown} globalAgent
 * @param {any[]} args
 * @returns {http.ClientRequest | undefined}
 */
function redirect(send, globalAgent, args) {
  const options = readOptions(args);
  const address = `https://${options.hostname ?? options.host}${options.path ?? ''}`;
  const url = discordUrl(options.path) ?? discordUrl(address); // a proxy gets the whole address as the path
  if (!url) return undefined;
  const callback = args.find((arg) => typeof arg === 'function');
  const { headers, authorization } = readHeaders(options.headers);
  const path = pathAtNode(url, authorization);
  if (path) {
    const { method, signal, timeout } = options;
    const changed = { host, port, path, agent, method, signal, timeout, headers: forNode(headers) };
    return follow(plainRequest(changed, callback));
  }
  if (isPrivate(authorization)) return send({ ...options, headers }, callback); // without that header
  if (authorization || options.createConnection) return undefined;
  return send({ ...options, agent: waitingAgent(options.agent || globalAgent, url) }, callback);
}

function hookHttps() {
  for (const owner of /** @type {any[]} */ ([http, https])) {
    const { request, get } = owner;
    owner.request = (/** @type {any[]} */ ...args) => redirect(request, owner.globalAgent, args) ?? request(...args);
    owner.get = (/** @type {any[]} */ ...args) => redirect(request, owner.globalAgent, args)?.end() ?? get(...args);
  }
}

module.exports = { hookHttps };
