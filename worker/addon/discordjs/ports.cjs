// Reports the program's fixed ports, and gives them up during a pause without its noticing.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const net = require('node:net');
const { setTimeout } = require('node:timers');
const { runAs } = require('./events.cjs');
const { reportPortHazard } = require('./hazards.cjs');
const { say } = require('./link.cjs');

/** The wait before a port that is still taken is tried again. */
const RETRY_MS = 250;

const servers = /** @type {any} */ (net.Server.prototype);
/** The last step of listen, which Node.js keeps for those who wrap it. */
const bind = servers._listen2;

/** @type {Map<net.Server, Port>} */
const ports = new Map();
let paused = false;

/** Stands for a closed socket. With it a server says that it listens, and emits no close after its last request. */
class Placeholder {
  /** @param {object} address */
  constructor(address) {
    this.getsockname = (/** @type {object} */ out) => void Object.assign(out, address);
  }

  close() {}
  ref() {}
  unref() {}
}

/** A server with a fixed port. */
class Port {
  #server;
  #bind = () => {};
  /** The program has been told that the server listens. */
  #announced = false;
  /** How many of the next events `listening` and `error` stem from reopening. */
  #hidden = 0;
  /** @type {Set<import('node:http').ServerResponse>} */
  #responses = new Set();

  /** @param {any} server */
  constructor(server) {
    this.#server = server;
    const emit = server.emit;
    server.emit = (/** @type {string} */ name, /** @type {any[]} */ ...args) => {
      const call = () => emit.call(server, name, ...args);
      if (name === 'close' && !server.listening) ports.delete(server);
      if (name === 'request') this.#follow(args[0], args[1]);
      if (name !== 'listening' && name !== 'error') return runAs('input', call);
      if (this.#hidden === 0) return call();
      this.#hidden--;
      return true;
    };
  }

  /** @param {any[]} args the address, the port, and more */
  listen(args) {
    this.#bind = AsyncResource.bind(() => bind.apply(this.#server, args));
    this.#announced = false;
    this.#server._handle = new Placeholder({ address: args[0] ?? '::', port: args[1] });
    this.open();
  }

  open(again = false) {
    const server = this.#server;
    const placeholder = server._handle;
    if (paused || !(placeholder instanceof Placeholder)) return;
    server._handle = null;
    this.#bind();
    if (!this.#announced) {
      this.#announced = true;
      return;
    }
    this.#hidden++;
    if (server._handle) return;
    server._handle = placeholder;
    if (!again) say(`can't reopen port ${server.address().port} after the failed deploy; trying until it is free`);
    setTimeout(() => this.open(true), RETRY_MS).unref();
  }

  close() {
    const server = this.#server;
    if (!server._handle) return;
    const placeholder = new Placeholder(server.address());
    server._handle.close();
    server._handle = placeholder;
    for (const response of this.#responses) response.shouldKeepAlive = false;
    server.closeIdleConnections?.();
  }

  /**
   * Lets a request finish during a pause, as the last of its connection.
   * @param {any} request
   * @param {any} response
   */
  #follow(request, response) {
    if (!response?.once) return; // not HTTP
    const emit = request.emit;
    request.emit = (/** @type {unknown[]} */ ...args) => runAs('input', () => emit.apply(request, args));
    if (paused) response.shouldKeepAlive = false;
    this.#responses.add(response);
    response.once('close', () => {
      this.#responses.delete(response);
      if (paused) this.#server.closeIdleConnections?.(); // its headers may have left before the pause
    });
  }
}

/**
 * Reports a fixed port when it is asked for, since the program may catch the error.
 * @param {unknown} address
 */
function reportAddress(address) {
  const fixed = typeof address !== 'object' && Number(address) > 0;
  if (!fixed || !bind) return;
  // The port of a cluster's worker is held by its primary.
  if (!(/** @type {any} */ (require('node:cluster')).isWorker)) reportPortHazard(address);
}

function watchPorts() {
  const listen = servers.listen;
  servers.listen = function (/** @type {any[]} */ ...args) {
    reportAddress(args[0]?.port ?? args[0]);
    return listen.apply(this, args);
  };
  if (!bind) return;
  servers._listen2 = function (/** @type {any[]} */ ...args) {
    if (this._handle || !(args[1] > 0)) return bind.apply(this, args);
    const port = ports.get(this) ?? new Port(this);
    ports.set(this, port);
    return port.listen(args);
  };
}

function pausePorts() {
  paused = true;
  for (const port of ports.values()) port.close();
}

function resumePorts() {
  paused = false;
  for (const port of ports.values()) port.open();
}

module.exports = { pausePorts, resumePorts, watchPorts };
