// What a client gets from the gateway: events in their four modes, and the node's orders.
'use strict';

const { RunningEvent, quit } = require('./events.cjs');
const { keep } = require('./held.cjs');
const link = require('./link.cjs');
const { exposeEmitHook, withhold } = require('./listeners.cjs');
const { watchStart } = require('./loading.cjs');
const { runPaced } = require('./pace.cjs');
const { Readiness } = require('./ready.cjs');
const { watchExits } = require('./reruns.cjs');
const { feedWaits, watchCollectors, watchWaits } = require('./waits.cjs');
const { outsideWork } = require('./work.cjs');

/** @typedef {{ mode: 'run' | 'hold' | 'mute' | 'feed', pos: number, key: string }} Mark the field that the node adds */
/** @typedef {{ active?: boolean, run?: number[], drop?: number[], confirm?: number[], pace?: number[] }} Order */

/** @type {WeakMap<object, Feed>} by the WebSocketManagers of their clients */
const feeds = new WeakMap();

/** The events of one client, of all its shards. */
class Feed {
  /** @type {Map<number, { key: string, dispatch: () => void }>} */
  #held = new Map();
  #timeoutMs;
  /** @type {Set<number>} the events whose beginning the node wants to know */
  #confirm = new Set();
  /** @type {Set<number>} the events of which the node wants to know when they are idle */
  #pace = new Set();
  /** The program has destroyed the client. What still arrives is left to the next one. */
  loggedOut = false;

  /**
   * @param {any} client
   * @param {import('./link.cjs').Welcome} welcome
   */
  constructor(client, welcome) {
    this.#timeoutMs = welcome.timeout_ms;
    this.readiness = new Readiness(client, welcome);
  }

  /**
   * Takes a packet before the library does.
   * @param {{ t: string, d: any }} packet
   * @param {() => void} dispatch gives it to the library
   */
  receive({ t: type, d: data }, dispatch) {
    if (type === 'READY') this.loggedOut = false;
    if (this.loggedOut) return;
    if (type === 'BOTNODE') return this.#obey(data);
    /** @type {Mark | undefined} */
    const mark = data?.botnode;
    if (!mark) return dispatch();
    delete data.botnode;
    if (mark.mode === 'run') {
      this.#run(mark.pos, mark.key, dispatch);
    } else if (mark.mode === 'mute') {
      withhold(dispatch);
    } else if (mark.mode === 'feed') {
      feedWaits(dispatch, this.#timeoutMs);
    } else {
      // An interaction brings objects for the cache that are older than the next event's, and may never be needed.
      const later = type === 'INTERACTION_CREATE' ? dispatch : keep(withhold(dispatch));
      this.#held.set(mark.pos, { key: mark.key, dispatch: later });
    }
  }

  /**
   * @param {number} position
   * @param {string} key
   * @param {() => void} dispatch
   */
  #run(position, key, dispatch) {
    if (this.#confirm.delete(position)) link.send({ op: 'began', event: position });
    const event = new RunningEvent(position, key);
    if (this.#pace.delete(position)) event.run(() => runPaced(position, dispatch), this.#timeoutMs);
    else event.run(dispatch, this.#timeoutMs);
  }

  /** @param {Order} order */
  #obey({ active, run, drop, confirm, pace }) {
    for (const position of confirm ?? []) this.#confirm.add(position);
    for (const position of pace ?? []) this.#pace.add(position);
    if (active) this.readiness.activate();
    for (const position of drop ?? []) {
      this.#held.delete(position);
      this.#pace.delete(position);
    }
    for (const position of run ?? []) {
      const held = this.#held.get(position);
      this.#held.delete(position);
      if (held) this.#run(position, held.key, held.dispatch);
    }
  }
}

/**
 * Tells the node when the program destroys its client.
 * @param {any} manager the client's WebSocketManager
 * @param {Feed} feed
 */
function watchLogout(manager, feed) {
  const destroy = manager.destroy;
  manager.destroy = (/** @type {unknown[]} */ ...args) => {
    if (!manager.destroyed) {
      feed.loggedOut = true;
      quit();
      feed.readiness.loggedOut();
    }
    return destroy.apply(manager, args);
  };
}

/**
 * Watches the program's start from now on, since it may begin to load before it logs in.
 * @param {any} clients the prototype of Client
 */
function watchLogin(clients) {
  watchStart();
  const login = clients.login;
  clients.login = function (/** @type {unknown[]} */ ...args) {
    watchStart();
    return outsideWork(() => login.apply(this, args)); // or each packet of the gateway would count as loading
  };
}

/**
 * Puts a Feed between each client and its connections.
 * @param {any} library the exports of discord.js
 * @param {() => import('./link.cjs').Welcome} welcome is called after the link has been opened
 */
function hookGateway({ Client, Collector, WebSocketManager: { prototype } }, welcome) {
  const { attachEvents, triggerClientReady } = prototype;
  watchExits();
  watchLogin(Client.prototype);
  watchCollectors(Collector.prototype);

  prototype.attachEvents = function () {
    attachEvents.call(this);
    const connections = this._ws;
    // The node has no limit on IDENTIFY, and answers it late if the cluster has to follow new intents.
    connections.options.buildIdentifyThrottler = () => ({ waitForIdentify: async () => {} });
    connections.options.readyTimeout = null;
    exposeEmitHook(this.client);
    const feed = new Feed(this.client, welcome());
    feeds.set(this, feed);
    watchLogout(this, feed);
    watchWaits(this.client);
    watchWaits(this);
    const emit = connections.emit;
    connections.emit = (/** @type {string} */ name, /** @type {any[]} */ ...args) => {
      if (name !== 'dispatch') return emit.call(connections, name, ...args);
      feed.receive(args[0].data, () => emit.call(connections, name, ...args));
      return true;
    };
  };

  prototype.triggerClientReady = function () {
    feeds.get(this)?.readiness.libraryReady(() => triggerClientReady.call(this));
  };
}

module.exports = { hookGateway };
