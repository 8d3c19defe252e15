// What a client gets from the gateway: events in their four modes, the node's orders, and the library's start.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { RunningEvent, quit } = require('./events.cjs');
const { checkPackages } = require('./hazards.cjs');
const { keep } = require('./held.cjs');
const { checkTimeouts } = require('./jobs.cjs');
const link = require('./link.cjs');
const { withhold } = require('./listeners.cjs');
const { watchExits } = require('./reruns.cjs');
const { NO_EVENT, feedWaits, watchWaits } = require('./waits.cjs');

/** @typedef {{ mode: 'run' | 'hold' | 'mute' | 'feed', pos: number, key: string }} Mark the field that the node adds */
/** @typedef {{ active?: boolean, run?: number[], drop?: number[], confirm?: number[] }} Order */

/** The events in whose listeners programs start their own work. */
const START = new Set(['shardReady', 'ready', 'clientReady']);
/** How long a deploy waits for the program's ready listeners. Some never return. */
const BUSY_MS = 10_000;
/** How often a client without listeners is checked for one. */
const POLL_MS = 50;

/** The events of one client, of all its shards. */
class Feed {
  /** @type {Map<number, { key: string, dispatch: () => void }>} */
  #held = new Map();
  /**
   * The calls that a standby has put off. It is undefined in any other copy, and once a standby is active.
   * @type {(() => void)[] | undefined}
   */
  #start;
  #timeoutMs;
  /** @type {Set<number>} the events whose beginning the node wants to know */
  #confirm = new Set();
  /** The program has destroyed the client. What still arrives is left to the next one. */
  loggedOut = false;

  /**
   * @param {any} client
   * @param {import('./link.cjs').Welcome} welcome
   */
  constructor(client, welcome) {
    this.#timeoutMs = welcome.timeout_ms;
    if (welcome.standby) this.#putOffStart(client);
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
    new RunningEvent(position, key).run(dispatch, this.#timeoutMs);
  }

  /** @param {Order} order */
  #obey({ active, run, drop, confirm }) {
    for (const position of confirm ?? []) this.#confirm.add(position);
    if (active) this.#activate();
    for (const position of drop ?? []) this.#held.delete(position);
    for (const position of run ?? []) {
      const held = this.#held.get(position);
      this.#held.delete(position);
      if (held) this.#run(position, held.key, held.dispatch);
    }
  }

  /** @param {any} client */
  #putOffStart(client) {
    this.#start = [];
    // Under ShardingManager the first listener is the library's. The next shard isn't started until it is called.
    const [tellManager] = client.shard ? client.listeners('shardReady') : [];
    if (tellManager) client.off('shardReady', tellManager);
    const emit = client.emit;
    client.emit = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
      if (name === 'shardReady') tellManager?.();
      if (!this.#start || !START.has(name)) return emit.call(client, name, ...args);
      this.#start.push(() => emit.call(client, name, ...args));
      return false;
    };
  }

  #activate() {
    const calls = this.#start ?? [];
    this.#start = undefined;
    for (const call of calls) {
      try {
        call();
      } catch (error) {
        Promise.reject(error); // unhandled as ever, but the rest of the order is carried out
      }
    }
  }
}

/**
 * Tells the node that the library is ready. While the program's listeners run, the copy is busy: it gets events, but
 * doesn't replace a living one, since those listeners may yet end the process.
 * @param {RunningEvent} start
 * @param {number[]} shards
 */
function reportReady(start, shards) {
  checkPackages();
  if (!start.open) checkTimeouts();
  link.send({ op: 'ready', shards, busy: start.open });
  if (!start.open) return;
  const settled = () => {
    clearTimeout(timer);
    start.onFinish = () => {};
    checkTimeouts();
    link.send({ op: 'ready', shards });
  };
  const timer = setTimeout(settled, BUSY_MS).unref();
  start.onFinish = settled;
}

/**
 * Calls ready when the client has a listener for events, or after BUSY_MS. A script that only logs in and out would
 * otherwise use up the events that wait for the bot.
 * @param {any} client
 * @param {() => void} ready
 */
function whenListening(client, ready, waited = 0) {
  if (client.ws.destroyed) return;
  const names = [...client.eventNames(), ...client.ws.eventNames()];
  if (waited >= BUSY_MS || names.some((name) => !NO_EVENT.test(String(name)))) ready();
  else setTimeout(whenListening, POLL_MS, client, ready, waited + POLL_MS).unref();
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
      // The library reports only its first login as ready.
      manager.client.on('shardReady', (/** @type {number} */ id) => link.send({ op: 'ready', shards: [id] }));
    }
    return destroy.apply(manager, args);
  };
}

/**
 * Puts a Feed between each client and its connections.
 * @param {any} library the exports of discord.js
 * @param {() => import('./link.cjs').Welcome} welcome is called after the link has been opened
 */
function hookGateway({ WebSocketManager: { prototype } }, welcome) {
  const { attachEvents, triggerClientReady } = prototype;
  watchExits();

  prototype.attachEvents = function () {
    attachEvents.call(this);
    const connections = this._ws;
    // The node has no limit on IDENTIFY, and answers it late if the cluster has to follow new intents.
    connections.options.buildIdentifyThrottler = () => ({ waitForIdentify: async () => {} });
    connections.options.readyTimeout = null;
    const feed = new Feed(this.client, welcome());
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
    const start = new RunningEvent();
    start.run(() => triggerClientReady.call(this));
    // By then it is closed, if its listeners have ended.
    setImmediate(whenListening, this.client, () => reportReady(start, [...this.shards.keys()]));
  };
}

module.exports = { hookGateway };
