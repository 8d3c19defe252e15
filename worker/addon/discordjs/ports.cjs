// Reports the fixed ports on which the program listens to the botnode node, and closes them during a pause. The node
// pauses this process before the bot's next process starts beside it, which needs the same ports. If that process
// fails, the ports are opened again. The program notices neither the closing nor the reopening.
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
/** The last step of listen, which binds the socket. Node.js keeps this private name for the packages that wrap it. */
const bind = servers._listen2;

/** @type {Map<net.Server, Port>} */
const ports = new Map();
let paused = false;

/**
 * Takes the place of a server's handle while its socket is closed. With it the server still says that it listens, and
 * doesn't emit `close` after its last request.
 */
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
  /** Binds the server's socket, with the arguments of the last listen. */
  #bind = () => {};
  /** The program has been told that the server listens. */
  #announced = false;
  /**
   * How many of the server's next events `listening` and `error` come from a reopening, and are hidden from the
   * program.
   */
  #hidden = 0;
  /** @type {Set<import('node:http').ServerResponse>} the responses that are under way */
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

  /**
   * Handles the program's own call of listen. During a pause, the port is opened only when the pause is over.
   * @param {any[]} args the address, the port, and further arguments of _listen2
   */
  listen(args) {
    this.#bind = AsyncResource.bind(() => bind.apply(this.#server, args));
    this.#announced = false;
    this.#server._handle = new Placeholder({ address: args[0] ?? '::', port: args[1] });
    this.open();
  }

  /**
   * Opens the port, unless the process is paused. If a reopening fails, it keeps trying; again is true for those tries.
   */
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
    if (server._handle) return; // the port is open
    server._handle = placeholder;
    if (!again) say(`can't reopen port ${server.address().port} after the failed deploy; trying until it is free`);
    setTimeout(() => this.open(true), RETRY_MS).unref();
  }

  /** Closes the listening socket and the idle connections. Requests that are under way are finished. */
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
   * Follows an HTTP request, so that during a pause it finishes as the last request of its connection.
   * @param {any} request
   * @param {any} response
   */
  #follow(request, response) {
    if (!response?.once) return; // the server doesn't speak HTTP
    const emit = request.emit;
    request.emit = (/** @type {unknown[]} */ ...args) => runAs('input', () => emit.apply(request, args));
    if (paused) response.shouldKeepAlive = false;
    this.#responses.add(response);
    response.once('close', () => {
      this.#responses.delete(response);
      if (paused) this.#server.closeIdleConnections?.(); // the response may have promised keep-alive before the pause
    });
  }
}

/**
 * Reports a fixed port as soon as the program asks for it. If the port is taken, the program may catch the error, and
 * the port would never be seen open.
 * @param {unknown} address
 */
function reportAddress(address) {
  const fixed = typeof address !== 'object' && Number(address) > 0;
  if (!fixed || !bind) return;
  // In a worker of node:cluster, the primary process holds the port.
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
    if (this._handle || !(args[1] > 0)) return bind.apply(this, args); // not a new socket on a fixed port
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
