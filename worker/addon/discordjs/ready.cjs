// Tells the botnode node when a client has logged in, and when its program has loaded and can take events.
//
// A standby is a spare process that logs in and then waits to take over. It must not start the program's own work
// meanwhile. So this file puts off a standby's ready listeners until the node makes it active.
'use strict';

const { setImmediate, setTimeout } = require('node:timers');
const { findDrivers, stopWatchingDatabases } = require('./databases.cjs');
const { RunningEvent } = require('./events.cjs');
const { findCaches } = require('./findings.cjs');
const { checkTimeouts } = require('./jobs.cjs');
const link = require('./link.cjs');
const { joinStart, runStart, whenLoaded } = require('./loading.cjs');
const { noteClientReady } = require('./spreadchild.cjs');
const { NO_EVENT } = require('./waits.cjs');

/** The events in whose listeners programs start their own work. */
const START = new Set(['shardReady', 'ready', 'clientReady']);
/** How long the program may take to load, if the node names no time. */
const LOAD_TIMEOUT_MS = 10_000;
/** How long a client without listeners is waited for to add one, and how often that is checked. */
const LISTENER_TIMEOUT_MS = 10_000;
const POLL_MS = 50;
/** A shorter wait for the program to load isn't logged, nor is a reason that has lasted for less than a tenth of it. */
const LOGGED_WAIT_MS = 1000;

/**
 * Calls ready when the client has a listener for one of Discord's events, or after LISTENER_TIMEOUT_MS. Without this
 * wait, a script that only logs in and out would use up the events that are meant for the bot.
 * @param {any} client
 * @param {() => void} ready
 */
function whenListening(client, ready, waited = 0) {
  if (client.ws.destroyed) return;
  const names = [...client.eventNames(), ...client.ws.eventNames()];
  // A radio may have no listener, but its voice connection awaits Discord's answers.
  const listens = client.voice?.adapters?.size > 0 || names.some((name) => !NO_EVENT.test(String(name)));
  if (waited >= LISTENER_TIMEOUT_MS || listens) ready();
  else setTimeout(whenListening, POLL_MS, client, ready, waited + POLL_MS).unref();
}

/**
 * Tells the bot's owner what events have waited for, who would otherwise see a silence without a cause.
 * @param {Map<string, number>} reasons the milliseconds for each
 * @param {string} earlyEnd says what has ended the wait before the program had loaded, or ''
 */
function logWait(reasons, earlyEnd) {
  const total = [...reasons.values()].reduce((sum, ms) => sum + ms, 0);
  if (total < LOGGED_WAIT_MS) return;
  const seconds = (/** @type {number} */ ms) => `${(ms / 1000).toFixed(1)} s`;
  const main = [...reasons].filter(([, ms]) => ms >= total / 10).map(([what, ms]) => `${what} (${seconds(ms)})`);
  const end = earlyEnd && `; ${earlyEnd}`;
  link.say(`events waited ${seconds(total)} for the program to load: ${main.join(', ')}${end}`);
}

/** The start of one client. */
class Readiness {
  #client;
  #timeoutMs;
  /** The owner hasn't switched the wait for the program's loading off. */
  #eventsWait;
  /**
   * The calls of ready listeners that a standby has put off. It is undefined in a process that isn't a standby, and
   * once a standby has become active.
   * @type {(() => void)[] | undefined}
   */
  #putOff;
  /** @type {RunningEvent | undefined} is open while the ready listeners run */
  #listeners;
  #reportedStandby = false;
  /** Counts the logouts, so that a report that was due for an earlier login isn't sent. */
  #logouts = 0;

  /**
   * @param {any} client
   * @param {import('./link.cjs').Welcome} welcome
   */
  constructor(client, welcome) {
    this.#client = client;
    this.#timeoutMs = welcome.load_timeout_ms || LOAD_TIMEOUT_MS;
    this.#eventsWait = Boolean(welcome.load_timeout_ms);
    if (welcome.standby) this.#putOff = [];
    this.#hookEmit();
  }

  /**
   * Is called when discord.js has connected all shards.
   * @param {() => void} emitReady has discord.js call the ready listeners
   */
  libraryReady(emitReady) {
    this.#callListeners([emitReady]);
    noteClientReady();
    setImmediate(whenListening, this.#client, () => {
      if (this.#putOff) this.#reportStandby();
      else this.#reportLoading(this.#shards());
    });
  }

  /** Is called when this process takes over. It calls the listeners that a standby has put off. */
  activate() {
    const calls = this.#putOff;
    this.#putOff = undefined;
    if (!calls) return;
    stopWatchingDatabases();
    this.#callListeners(calls);
    // If the node has been told that this is a standby, it knows that the loading comes now, and only needs to hear of
    // its end. Otherwise libraryReady is still to send the first report.
    if (this.#reportedStandby) this.#whenLoaded(() => {}, () => this.#report({ shards: this.#shards() }));
  }

  /** Is called when the program has destroyed the client, which may then log in again. */
  loggedOut() {
    this.#logouts++;
    // discord.js emits `ready` only after its first login, so later logins are noticed by `shardReady`.
    this.#client.on('shardReady', (/** @type {number} */ id) => this.#reportLoading([id]));
  }

  /**
   * Hooks the client's events in START, so that their listeners run as a part of the start, or are put off in a
   * standby.
   */
  #hookEmit() {
    const client = this.#client;
    // Under a ShardingManager, the first listener of this event is that of discord.js, which tells the manager. It
    // can't be put off, since the manager starts the next shard only after that.
    const told = client.ws.getShardIds ? 'clientReady' : 'shardReady'; // in 15, and in 14
    const [tellManager] = this.#putOff && client.shard ? client.listeners(told) : [];
    if (tellManager) client.off(told, tellManager);
    const emit = client.emit;
    client.emit = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
      if (!START.has(name)) return emit.call(client, name, ...args);
      if (name === told) tellManager?.();
      const call = () => emit.call(client, name, ...args);
      if (!this.#putOff) return joinStart(call);
      this.#putOff.push(call);
      return false;
    };
  }

  /**
   * Makes calls that run ready listeners, as a part of the start.
   * @param {(() => void)[]} calls
   */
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
    const { ws } = this.#client;
    return ws.getShardIds?.() ?? [...ws.shards.keys()];
  }

  #reportStandby() {
    this.#reportedStandby = true;
    this.#report({ shards: this.#shards(), standby: true });
    // The loading that a standby has begun before its login is watched to its end, in case the standby becomes active
    // meanwhile.
    this.#whenLoaded(() => {}, () => {});
  }

  /**
   * Reports these shards as ready when the program has loaded. If that takes time, it first reports them as busy.
   * @param {number[]} shards
   */
  #reportLoading(shards) {
    this.#whenLoaded(() => this.#report({ shards, busy: true }), () => this.#report({ shards }));
  }

  /**
   * Calls loaded when the program has loaded, and before that onBusy if it hasn't yet. A logout cancels both.
   * @param {() => void} onBusy
   * @param {() => void} loaded
   */
  #whenLoaded(onBusy, loaded) {
    const logouts = this.#logouts;
    const options = {
      timeoutMs: this.#timeoutMs,
      isListening: () => Boolean(this.#listeners?.isRunning),
      onBusy: () => logouts === this.#logouts && onBusy(),
    };
    whenLoaded(options, (reasons, earlyEnd) => {
      if (logouts !== this.#logouts) return;
      if (this.#eventsWait && !this.#putOff) logWait(reasons, earlyEnd);
      loaded();
    });
  }

  /**
   * Sends the message "ready", after the reports of the databases, caches and jobs that the program has by now.
   * @param {{ shards: number[], busy?: boolean, standby?: boolean }} fields
   */
  #report(fields) {
    findCaches();
    findDrivers();
    if (!fields.standby) stopWatchingDatabases();
    if (!fields.busy) checkTimeouts();
    link.send({ op: 'ready', busy: false, ...fields });
  }
}

module.exports = { Readiness };
