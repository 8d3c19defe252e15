// Tells the node when a client is ready and when its program has loaded, and puts off a standby's start.
'use strict';

const { setImmediate, setTimeout } = require('node:timers');
const { findDrivers, stopWatchingDatabases } = require('./databases.cjs');
const { RunningEvent } = require('./events.cjs');
const { findCaches } = require('./findings.cjs');
const { checkTimeouts } = require('./jobs.cjs');
const link = require('./link.cjs');
const { joinStart, runStart, whenLoaded } = require('./loading.cjs');
const { NO_EVENT } = require('./waits.cjs');

/** The events in whose listeners programs start their own work. */
const START = new Set(['shardReady', 'ready', 'clientReady']);
/** How long the start is watched if the node names no time. */
const LOAD_TIMEOUT_MS = 10_000;
/** How long a client without listeners is checked for one, and how often. */
const LISTENER_TIMEOUT_MS = 10_000;
const POLL_MS = 50;

/**
 * Calls ready when the client has a listener for events, or after LISTENER_TIMEOUT_MS. A script that only logs in and
 * out would otherwise use up the events that wait for the bot.
 * @param {any} client
 * @param {() => void} ready
 */
function whenListening(client, ready, waited = 0) {
  if (client.ws.destroyed) return;
  const names = [...client.eventNames(), ...client.ws.eventNames()];
  if (waited >= LISTENER_TIMEOUT_MS || names.some((name) => !NO_EVENT.test(String(name)))) ready();
  else setTimeout(whenListening, POLL_MS, client, ready, waited + POLL_MS).unref();
}

/** The start of one client. */
class Readiness {
  #client;
  #timeoutMs;
  /**
   * The calls that a standby has put off. It is undefined in any other copy, and once a standby is active.
   * @type {(() => void)[] | undefined}
   */
  #putOff;
  /** @type {RunningEvent | undefined} is open while the ready listeners run */
  #listeners;
  #reportedStandby = false;
  /** Counts the logouts. A report that was due for an earlier login isn't sent. */
  #logouts = 0;

  /**
   * @param {any} client
   * @param {import('./link.cjs').Welcome} welcome
   */
  constructor(client, welcome) {
    this.#client = client;
    this.#timeoutMs = welcome.load_timeout_ms || LOAD_TIMEOUT_MS;
    if (welcome.standby) this.#putOff = [];
    this.#hookEmit();
  }

  /** @param {() => void} emitReady has the library call the ready listeners */
  libraryReady(emitReady) {
    this.#callListeners([emitReady]);
    setImmediate(whenListening, this.#client, () => {
      if (this.#putOff) this.#reportStandby();
      else this.#reportLoading(this.#shards());
    });
  }

  /** Calls the listeners that a standby has put off. */
  activate() {
    const calls = this.#putOff;
    this.#putOff = undefined;
    if (!calls) return;
    stopWatchingDatabases();
    this.#callListeners(calls);
    // The node knows that a standby has yet to load. If it hasn't heard of one, the first report is still to come.
    if (this.#reportedStandby) this.#whenLoaded(() => {}, () => this.#report({ shards: this.#shards() }));
  }

  loggedOut() {
    this.#logouts++;
    // The library reports only its first login as ready.
    this.#client.on('shardReady', (/** @type {number} */ id) => this.#reportLoading([id]));
  }

  #hookEmit() {
    const client = this.#client;
    // Under ShardingManager the first listener is the library's. The next shard isn't started until it is called.
    const [tellManager] = this.#putOff && client.shard ? client.listeners('shardReady') : [];
    if (tellManager) client.off('shardReady', tellManager);
    const emit = client.emit;
    client.emit = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
      if (!START.has(name)) return emit.call(client, name, ...args);
      if (name === 'shardReady') tellManager?.();
      const call = () => emit.call(client, name, ...args);
      if (!this.#putOff) return joinStart(call);
      this.#putOff.push(call);
      return false;
    };
  }

  /** @param {(() => void)[]} calls */
  #callListeners(calls) {
    if (calls.length === 0) return; // a standby has become active before it was ready
    const listeners = new RunningEvent();
    this.#listeners = listeners;
    runStart(() => {
      for (const call of calls) listeners.run(call);
    });
  }

  /** @returns {number[]} */
  #shards() {
    return [...this.#client.ws.shards.keys()];
  }

  #reportStandby() {
    this.#reportedStandby = true;
    this.#report({ shards: this.#shards(), standby: true });
    // What it began before its login is watched to its end, in case it becomes active meanwhile.
    this.#whenLoaded(() => {}, () => {});
  }

  /** @param {number[]} shards */
  #reportLoading(shards) {
    this.#whenLoaded(() => this.#report({ shards, busy: true }), () => this.#report({ shards }));
  }

  /**
   * @param {() => void} onBusy
   * @param {() => void} loaded
   */
  #whenLoaded(onBusy, loaded) {
    const logouts = this.#logouts;
    const unlessLoggedOut = (/** @type {() => void} */ call) => () => {
      if (logouts === this.#logouts) call();
    };
    const isListening = () => Boolean(this.#listeners?.open);
    whenLoaded({ timeoutMs: this.#timeoutMs, isListening, onBusy: unlessLoggedOut(onBusy) }, unlessLoggedOut(loaded));
  }

  /** @param {{ shards: number[], busy?: boolean, standby?: boolean }} fields */
  #report(fields) {
    findCaches();
    findDrivers();
    if (!fields.standby) stopWatchingDatabases();
    if (!fields.busy) checkTimeouts();
    link.send({ op: 'ready', busy: false, ...fields });
  }
}

module.exports = { Readiness };
