// Stands between the gateway connections of a discord.js client and the client itself. The gateway is the botnode node,
// which adds a mark to each event that says what this process is to do with it:
//
// "run" is the usual mode: the listeners are called, and the node is told when they have finished. "mute" only updates
// the cache, since the event is finished already. "hold" updates the cache and keeps the listeners' calls, since
// another process has the event and may die before it finishes. "feed" updates the cache and reaches only the listeners
// that wait for a user, in an old process after a deploy.
//
// The node's orders come in the same stream, as events of the type BOTNODE.
'use strict';

const { RunningEvent, quit } = require('./events.cjs');
const { dispatchMessage } = require('./fetched.cjs');
const { keep } = require('./held.cjs');
const link = require('./link.cjs');
const { emitWithLibrary, exposeEmitHook, withhold } = require('./listeners.cjs');
const { watchStart } = require('./loading.cjs');
const { isLike15 } = require('./names.cjs');
const { runPaced } = require('./pace.cjs');
const { Readiness } = require('./ready.cjs');
const { replay } = require('./replay.cjs');
const { watchExits } = require('./reruns.cjs');
const { feedWaits, watchCollectors, watchWaits } = require('./waits.cjs');
const { asRequest, outsideWork } = require('./work.cjs');

/**
 * The field that the node adds to an event. pos is the event's position, by which the node knows it. replay is set for
 * the muted events about messages from before this process.
 * @typedef {{ mode: 'run' | 'hold' | 'mute' | 'feed', pos: number, key: string, replay?: true }} Mark
 */
/**
 * An order of the node. The lists have the positions of events.
 * @typedef {object} Order
 * @property {boolean} [active] this process takes over, so a standby begins its work
 * @property {number[]} [run] held events that are to run now
 * @property {number[]} [drop] held events that another process has finished
 * @property {number[]} [confirm] events whose beginning is to be reported
 * @property {number[]} [pace] events for which the node wants to know when they have no work left
 */
/** @typedef {{ key: string, isAutocompletion: boolean, dispatch: () => void }} Run what it takes to run an event */

/** The type of an interaction. */
const AUTOCOMPLETION = 4;

/** @type {WeakMap<object, Feed>} by client */
const feeds = new WeakMap();

/** Receives the events of all shards of one client. */
class Feed {
  /** @type {Map<number, Run>} the held events, by position */
  #held = new Map();
  #client;
  #timeoutMs;
  /** @type {{ adapters?: Map<string, object> }} has the voice connections, by guild */
  #voice;
  /** @type {Set<number>} the events whose beginning is to be reported */
  #confirm = new Set();
  /** @type {Set<number>} the events for which the node wants to know when they have no work left */
  #pace = new Set();
  /** The program has destroyed the client. The events that still arrive are ignored, and run after the next login. */
  loggedOut = false;

  /**
   * @param {any} client
   * @param {import('./link.cjs').Welcome} welcome
   */
  constructor(client, welcome) {
    this.#client = client;
    this.#timeoutMs = welcome.timeout_ms;
    this.#voice = client.voice ?? {};
    this.readiness = new Readiness(client, welcome);
  }

  /**
   * Handles a packet from the gateway, before discord.js sees it.
   * @param {{ t: string, d: any }} packet
   * @param {() => void} dispatch gives the packet to discord.js
   */
  receive({ t: type, d: data }, dispatch) {
    if (type === 'READY') this.loggedOut = false;
    if (this.loggedOut) return;
    if (type === 'BOTNODE') return this.#obey(data);
    /** @type {Mark | undefined} */
    const mark = data?.botnode;
    if (!mark) return dispatch();
    delete data.botnode;
    const isAutocompletion = type === 'INTERACTION_CREATE' && data.type === AUTOCOMPLETION;
    if (mark.mode === 'run') {
      this.#run(mark.pos, { key: mark.key, isAutocompletion, dispatch });
    } else if (mark.mode === 'mute') {
      this.#mute(mark.replay ? () => replay(this.#client, data, dispatch) : dispatch);
    } else if (mark.mode === 'feed') {
      feedWaits(dispatch, this.#timeoutMs);
    } else {
      // A held interaction isn't given to discord.js until it runs. It may never be needed, and it would put objects
      // into the cache that are older than those of the next event.
      const later = type === 'INTERACTION_CREATE' ? dispatch : keep(withhold(dispatch));
      this.#held.set(mark.pos, { key: mark.key, isAutocompletion, dispatch: later });
    }
  }

  /**
   * Updates only the cache. The voice connections are hidden meanwhile, since discord.js calls them directly, and they
   * would take an event about an earlier process's connection for their own.
   * @param {() => void} dispatch
   */
  #mute(dispatch) {
    const { adapters } = this.#voice;
    this.#voice.adapters = new Map();
    withhold(dispatch);
    this.#voice.adapters = adapters;
  }

  /**
   * @param {number} position
   * @param {Run} run
   */
  #run(position, { key, isAutocompletion, dispatch }) {
    if (this.#confirm.delete(position)) link.send({ op: 'began', event: position });
    const event = new RunningEvent(position, key);
    event.isAutocompletion = isAutocompletion;
    if (this.#pace.delete(position)) event.run(() => runPaced(event, position, dispatch), this.#timeoutMs);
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
      if (held) this.#run(position, held);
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
    manager.destroyed ??= true; // 15 has no such field, and no second login
    return destroy.apply(manager, args);
  };
}

/**
 * Begins to watch the program's start, and does so again at each login. The program may begin to load its data before
 * it logs in.
 * @param {any} clients the prototype of Client
 */
function watchLogin(clients) {
  watchStart();
  const login = clients.login;
  clients.login = function (/** @type {unknown[]} */ ...args) {
    watchStart();
    // The login itself is no part of the start, or each packet from the gateway would count as loading.
    return outsideWork(() => login.apply(this, args));
  };
}

/**
 * Makes a request for members count as a request, although it goes through the gateway.
 * @param {any} members the prototype of GuildMemberManager
 */
function watchMemberRequests(members) {
  const fetch = members.fetch;
  members.fetch = function (/** @type {unknown[]} */ ...args) {
    return asRequest(() => fetch.apply(this, args));
  };
}

/**
 * Keeps a shard from closing its connection when a heartbeat is due and the answer to the last one is still unread,
 * as it is in a blocked or overloaded program. A worker has no session to resume, so it would be restarted. The check
 * isn't needed, since the process ends anyway when its link to the node does.
 * @param {any} shard a WebSocketShard of @discordjs/ws; undefined if it runs in another thread
 */
function ignoreLateHeartbeatAnswers(shard) {
  const heartbeat = shard?.constructor.prototype.heartbeat;
  const isRequested = true; // the library makes no check before a heartbeat that the gateway has requested
  if (heartbeat) shard.heartbeat = () => heartbeat.call(shard, isRequested);
}

/**
 * Makes the Feed of a client that is about to connect, and returns a function that gives it a packet.
 * @param {any} client
 * @param {any} connections the client's WebSocketManager of `@discordjs/ws`
 * @param {import('./link.cjs').Welcome} welcome
 * @returns {Feed['receive']}
 */
function attachFeed(client, connections, welcome) {
  // The node doesn't limit the rate of IDENTIFY, so discord.js needn't wait between shards. And the node answers an
  // IDENTIFY late if the cluster first has to reconnect with new intents, so there is no timeout.
  connections.options.buildIdentifyThrottler = () => ({ waitForIdentify: async () => {} });
  connections.options.readyTimeout = null;
  connections.on('hello', (/** @type {any} */ shard) => // 14 passes an object, and 15 the id
    ignoreLateHeartbeatAnswers(connections.strategy?.shards?.get(shard.shardId ?? shard)));
  exposeEmitHook(client);
  const feed = new Feed(client, welcome);
  feeds.set(client, feed);
  watchLogout(client.ws, feed);
  watchWaits(client);
  watchWaits(client.ws);
  return (packet, dispatch) =>
    feed.receive(packet, packet.t === 'MESSAGE_CREATE' ? () => dispatchMessage(client, packet.d, dispatch) : dispatch);
}

/**
 * In discord.js 14, `client.ws` makes the connections at the login, and listens to them.
 * @param {any} managers the prototype of WebSocketManager
 * @param {() => import('./link.cjs').Welcome} welcome
 */
function hookConnectionsOf14(managers, welcome) {
  const { attachEvents, triggerClientReady } = managers;
  managers.attachEvents = function () {
    attachEvents.call(this);
    const connections = this._ws;
    const receive = attachFeed(this.client, connections, welcome());
    const emit = connections.emit;
    connections.emit = (/** @type {string} */ name, /** @type {any[]} */ ...args) => {
      if (name !== 'dispatch') return emit.call(connections, name, ...args);
      receive(args[0].data, () => emit.call(connections, name, ...args));
      return true;
    };
  };
  managers.triggerClientReady = function () {
    feeds.get(this.client)?.readiness.libraryReady(() => triggerClientReady.call(this));
  };
}

/**
 * In discord.js 15, `client.ws` is the connections, and the client listens to them beside the program.
 * @param {any} clients the prototype of Client
 * @param {() => import('./link.cjs').Welcome} welcome
 */
function hookConnectionsOf15(clients, welcome) {
  const { _attachEvents: attachEvents, _triggerClientReady: triggerClientReady } = clients;
  /** @type {WeakMap<object, Set<number>>} by client, the shards that have had their READY */
  const readyShards = new WeakMap();
  clients._attachEvents = function () {
    attachEvents.call(this);
    readyShards.set(this, new Set());
    const { ws } = this;
    const { connect, emit } = ws;
    const [handlePacket] = ws.listeners('dispatch');
    /** @type {Feed['receive']} */
    let receive;
    /** @type {WeakSet<object>} a packet is emitted once more, for the program's listeners alone */
    const received = new WeakSet();
    ws.off('dispatch', handlePacket);
    ws.connect = (/** @type {unknown[]} */ ...args) => {
      receive ??= attachFeed(this, ws, welcome());
      return connect.apply(ws, args);
    };
    ws.emit = (/** @type {string} */ name, /** @type {any[]} */ ...args) => {
      if (name !== 'dispatch' || received.has(args[0])) return emit.call(ws, name, ...args);
      received.add(args[0]);
      if (args[0].t === 'READY') readyShards.get(this)?.add(args[1]);
      receive(args[0], () => emitWithLibrary(handlePacket, { emitter: ws, name, args }));
      return true;
    };
  };
  clients._triggerClientReady = function () {
    // A timer calls this even if a shard has yet to log in. From that shard's READY until the next call, discord.js
    // would put events into a queue, and call their listeners later, whatever their marks say.
    if (readyShards.get(this)?.size !== this.ws.getShardIds().length) return;
    feeds.get(this)?.readiness.libraryReady(() => triggerClientReady.call(this));
  };
}

/**
 * Puts a Feed between each client and its connections.
 * @param {any} library the exports of discord.js
 * @param {() => import('./link.cjs').Welcome} welcome returns the node's settings, once the link to it is open
 */
function hookGateway(library, welcome) {
  const { Client, Collector, GuildMemberManager, WebSocketManager } = library;
  watchExits();
  watchLogin(Client.prototype);
  watchCollectors(Collector.prototype);
  watchMemberRequests(GuildMemberManager.prototype);
  if (isLike15(library)) hookConnectionsOf15(Client.prototype, welcome);
  else hookConnectionsOf14(WebSocketManager.prototype, welcome);
}

module.exports = { hookGateway };
