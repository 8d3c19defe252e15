// What a client gets from the gateway: events in their three modes, the node's orders, and the library's start.
'use strict';

const { clearTimeout, setImmediate, setTimeout } = require('node:timers');
const { RunningEvent } = require('./events.cjs');
const { keep } = require('./held.cjs');
const link = require('./link.cjs');
const { withhold } = require('./listeners.cjs');

/** @typedef {{ mode: 'run' | 'hold' | 'mute', pos: number, key: string }} Mark the field that the node adds */
/** @typedef {{ active?: boolean, run?: number[], drop?: number[] }} Order */

/** The events in whose listeners programs start their own work. */
const START = new Set(['shardReady', 'ready', 'clientReady']);
/** How long a deploy waits for the program's ready listeners. Some never return. */
const BUSY_MS = 10_000;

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
    if (type === 'BOTNODE') return this.#obey(data);
    /** @type {Mark | undefined} */
    const mark = data?.botnode;
    if (!mark) return dispatch();
    delete data.botnode;
    if (mark.mode === 'run') {
      new RunningEvent(mark.pos, mark.key).run(dispatch, this.#timeoutMs);
    } else if (mark.mode === 'mute') {
      withhold(dispatch);
    } else {
      // An interaction brings objects for the cache that are older than the next event's, and may never be needed.
      const later = type === 'INTERACTION_CREATE' ? dispatch : keep(withhold(dispatch));
      this.#held.set(mark.pos, { key: mark.key, dispatch: later });
    }
  }

  /** @param {Order} order */
  #obey({ active, run, drop }) {
    if (active) this.#activate();
    for (const position of drop ?? []) this.#held.delete(position);
    for (const position of run ?? []) {
      const held = this.#held.get(position);
      this.#held.delete(position);
      if (held) new RunningEvent(position, held.key).run(held.dispatch, this.#timeoutMs);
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
  link.send({ op: 'ready', shards, busy: start.open });
  if (!start.open) return;
  const settled = () => {
    clearTimeout(timer);
    start.onFinish = () => {};
    link.send({ op: 'ready', shards });
  };
  const timer = setTimeout(settled, BUSY_MS).unref();
  start.onFinish = settled;
}

/**
 * Puts a Feed between each client and its connections.
 * @param {any} library the exports of discord.js
 * @param {() => import('./link.cjs').Welcome} welcome is called after the link has been opened
 */
function hookGateway({ WebSocketManager: { prototype } }, welcome) {
  const { attachEvents, triggerClientReady } = prototype;

  prototype.attachEvents = function () {
    attachEvents.call(this);
    const connections = this._ws;
    // The node has no limit on IDENTIFY, and answers it late if the cluster has to follow new intents.
    connections.options.buildIdentifyThrottler = () => ({ waitForIdentify: async () => {} });
    connections.options.readyTimeout = null;
    const feed = new Feed(this.client, welcome());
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
    setImmediate(reportReady, start, [...this.shards.keys()]); // by then it is closed, if its listeners have ended
  };
}

module.exports = { hookGateway };
