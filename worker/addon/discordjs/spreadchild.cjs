// Gives the child of a spread manager what a forked process has: process.send, and the event "message". The botnode
// node has started this process, perhaps on another machine than the manager's. The child outlives its manager, and
// goes on with the next one.
'use strict';

const { EventEmitter } = require('node:events');
const { Channel, Outbox, saysReady } = require('./channel.cjs');

const emitter = /** @type {EventEmitter} */ (process);

/** @type {EventEmitter | undefined} emits "lost" when the manager has gone. It is undefined in any other process. */
let managerLosses;
/** @type {() => void} */
let onClientReady = () => {};

/**
 * Reports whether a message is a request of the library that reads the client.
 * @param {any} message
 */
function readsClient(message) {
  return Boolean(message?._fetchProp) || (Boolean(message?._eval) && !('_result' in message || '_error' in message));
}

function connectToManager() {
  const channel = new Channel();
  const outbox = new Outbox(channel);
  const losses = new EventEmitter().setMaxListeners(0);
  managerLosses = losses;
  /** @type {unknown[]} the messages that wait for a listener, or for the client's guilds */
  let unread = [];
  let isClientReady = false;
  /** @type {unknown} is repeated for each new manager */
  let readyMessage;
  /** @type {number | undefined} the manager that has ended this process. Its word may come before it is the peer. */
  let dismissedBy;
  let callsFail = false;

  // The successor of this process starts only when the events here are finished, so those must not wait for it.
  const failHopelessCalls = () => {
    if (dismissedBy === outbox.peer) losses.emit('lost', new Error('the manager is ending this process'));
    if (callsFail) losses.emit('lost', new Error('the bot is stopping, and one of its other processes is gone'));
  };
  const deliver = () => {
    if (emitter.listenerCount('message') === 0) return;
    const mustWait = (/** @type {unknown} */ message) => !isClientReady && readsClient(message);
    const due = unread.filter((message) => !mustWait(message));
    unread = unread.filter(mustWait);
    for (const message of due) process.nextTick(() => emitter.emit('message', message));
  };
  onClientReady = () => {
    isClientReady = true;
    channel.keepAlive(false); // the program may expect to end when it has destroyed its client
    deliver();
  };
  emitter.on('newListener', (name) => {
    if (name === 'message') process.nextTick(deliver);
  });
  channel.on('envelope', (sender, /** @type {import('./channel.cjs').Envelope} */ { message, dismissed }) => {
    if (dismissed) {
      dismissedBy = sender;
      failHopelessCalls();
      return;
    }
    unread.push(message);
    deliver();
  });
  channel.on('peers', (/** @type {import('./channel.cjs').Peer[]} */ [manager], /** @type {boolean} */ mustFail) => {
    callsFail = mustFail;
    const earlier = outbox.peer;
    outbox.peer = manager?.copy ?? 0;
    if (outbox.peer && outbox.peer !== earlier && readyMessage) {
      channel.send(outbox.peer, JSON.stringify({ message: readyMessage }));
    }
    outbox.flush();
    failHopelessCalls();
    if (earlier && earlier !== outbox.peer) losses.emit('lost');
  });
  process.on('exit', (code) => {
    if (outbox.peer) channel.send(outbox.peer, JSON.stringify({ exit: Number(code) }));
  });

  const send = (/** @type {unknown} */ message, /** @type {unknown[]} */ ...more) => {
    process.nextTick(failHopelessCalls);
    if (!saysReady(message)) return outbox.send(message, more);
    readyMessage = message;
    // Without a manager the message is left out of the outbox, since the next manager gets it anyway.
    return (outbox.peer ? outbox : new Outbox(channel)).send(message, more);
  };
  Object.assign(process, { send, connected: true, disconnect() {} });
}

/** Is called when the process's discord.js client has all its guilds. */
function noteClientReady() {
  onClientReady();
}

/** Returns what emits "lost" when the manager has gone, or undefined unless this is the child of a spread manager. */
function watchManager() {
  return managerLosses;
}

module.exports = { connectToManager, noteClientReady, watchManager };
