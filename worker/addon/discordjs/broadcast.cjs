// Makes the requests of code that broadcastEval runs in another process belong to the event whose listener has asked
// for it. If that event runs again after a crash, the node then recognises those requests as repeats.
//
// The event travels as a comment in the code's text, so it passes any manager unchanged.
'use strict';

const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const { repeatAfterLoss } = require('./channel.cjs');
const { RunningEvent, current, runAs } = require('./events.cjs');
const { watchManager } = require('./spreadchild.cjs');

/** Matches the comment. It has the event's key, which ends with its position, and a name for the event's run. */
const COMMENT = /^\(?\/\*botnode (\w+-(\d+)) ([\w-]+)\*\//;

/** @type {WeakMap<RunningEvent, string>} */
const runNames = new WeakMap();

/**
 * Returns a script, which is a function or a text, with a comment that names an event.
 * @param {unknown} script
 * @param {RunningEvent | undefined} event
 * @param {number} repeats a repeat counts as another run, whose requests are those of the first run once more
 */
function withComment(script, event, repeats) {
  if (!event?.key || !event.open) return script;
  if (!runNames.has(event)) runNames.set(event, randomUUID());
  const text = `/*botnode ${event.key} ${runNames.get(event)}-${repeats}*/${script}`;
  if (typeof script === 'function') return Object.assign(() => {}, { toString: () => text });
  return script && typeof script === 'string' ? text : script;
}

/**
 * Hooks the methods by which a child asks its manager for something from all children.
 * @param {any} prototype that of ShardClientUtil or of ClusterClient
 * @param {boolean} fetchesByEval its fetchClientValues calls its broadcastEval
 */
function hookBroadcasts(prototype, fetchesByEval) {
  const { broadcastEval, fetchClientValues } = prototype ?? {};
  if (!broadcastEval) return;
  prototype.broadcastEval = function (/** @type {unknown} */ script, /** @type {any} */ options) {
    if (options?._type) return broadcastEval.call(this, script, options); // the manager itself is to run the script
    const event = current();
    const answers = repeatAfterLoss(watchManager, async (repeats) =>
      broadcastEval.call(this, withComment(script, event, repeats), options));
    if (!event?.position || !event.open) return answers;
    // It counts as a listener, whose time is limited: the libraries wait for ever for a child that has died.
    event.retain('listeners');
    return answers.finally(() => event.release('listeners'));
  };
  if (fetchesByEval) return;
  prototype.fetchClientValues = function (/** @type {unknown[]} */ ...args) {
    return repeatAfterLoss(watchManager, () => fetchClientValues.apply(this, args));
  };
}

/**
 * Hooks the method that runs a script in a child.
 * @param {any} library the exports of discord.js
 */
function hookEval({ Client: { prototype }, Events }) {
  const evaluate = prototype._eval;
  if (!evaluate) return;
  prototype._eval = function (/** @type {unknown} */ script) {
    const [, key, position, run] = COMMENT.exec(String(script)) ?? [];
    if (!key) return evaluate.call(this, script);
    const event = new RunningEvent(undefined, key);
    event.onBehalf = `${position};for=${run}`;
    const call = () => runAs(event, () => evaluate.call(this, script));
    // Events that have waited for a start would otherwise ask the other children before those have their guilds.
    return this.readyTimestamp ? call() : once(this, Events.ClientReady).then(call);
  };
}

module.exports = { hookBroadcasts, hookEval };
