// Hooks node:https, on which axios, node-fetch, got and superagent are built, and node:http, by which they may ask a
// proxy.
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
/** It replaces the program's own, which speaks TLS or leads to a proxy. */
const agent = new http.Agent();

/**
 * Returns the arguments of request as one object.
 * @param {any[]} args
 */
function readOptions([first, second]) {
  if (typeof first !== 'string' && !(first instanceof URL)) return { ...first };
  return { ...urlToHttpOptions(new URL(first)), ...second };
}

/**
 * Keeps the current event open until a request has its answer. A listener would change how Node.js treats that.
 * @param {any} request
 */
function follow(request) {
  const emit = request.emit;
  track(new Promise((resolve) => {
    request.emit = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
      if (name === 'response' || name === 'close') resolve(undefined);
      return emit.call(request, name, ...args);
    };
  }));
  return request;
}

/**
 * Returns an agent that waits with the connection, since a request may get its Authorization by setHeader.
 * @param {any} own the agent that leads to Discord
 * @param {URL} url
 */
function waitingAgent(own, url) {
  const addRequest = (/** @type {any} */ request, /** @type {object} */ options) => {
    const connect = () => {
      if (request.agent !== waiting) return;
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
        // The token is refused again when the program writes, where it can catch that.
      }
    });
  };
  const waiting = Object.create(own, { addRequest: { value: addRequest } });
  return waiting;
}

/**
 * Makes a request to Discord's hosts, and returns undefined for any that needs no change.
 * @param {Function} send the original request
 * @param {unknown} globalAgent
 * @param {any[]} args
 * @returns {http.ClientRequest | undefined}
 */
function redirect(send, globalAgent, args) {
  const options = readOptions(args);
  const address = `https://${options.hostname ?? options.host}${options.path ?? ''}`;
  const url = discordUrl(options.path) ?? discordUrl(address); // a proxy is asked for a whole address
  if (!url) return undefined;
  const callback = args.find((arg) => typeof arg === 'function');
  const { headers, authorization } = readHeaders(options.headers);
  const path = pathAtNode(url, authorization);
  if (path) {
    const { method, signal, timeout } = options;
    const changed = { host, port, path, agent, method, signal, timeout, headers: forNode(headers) };
    return follow(plainRequest(changed, callback));
  }
  if (isPrivate(authorization)) return send({ ...options, headers }, callback);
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
