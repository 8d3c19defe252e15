// Keeps the listener calls of a held event: an event that another process is handling, and that has to run here if that
// process dies. discord.js changes its cached objects in place, and later events go on reaching it. So the calls'
// arguments are preserved as they were at the event.
'use strict';

/**
 * Returns a function that later gives back an argument as it is now: the object itself if it hasn't changed, and
 * otherwise a copy with its present fields.
 * @param {any} value
 * @returns {() => unknown}
 */
function preserve(value) {
  if (typeof value?._patch !== 'function') return () => value; // discord.js never updates this value
  const fields = Object.getOwnPropertyDescriptors(value);
  // A message looks its channel up in the cache, from which the channel may be deleted meanwhile.
  if (value.channel) fields.channel = { value: value.channel };
  return () => {
    const same = Object.entries(fields).every(([name, field]) => field.get || Object.is(field.value, value[name]));
    return same ? value : Object.create(Object.getPrototypeOf(value), fields);
  };
}

/**
 * Returns a function that makes the calls later, with their arguments as they are now.
 * @param {import('./listeners.cjs').Call[]} calls
 * @returns {() => void}
 */
function keep(calls) {
  const kept = calls.map(({ emitter, name, args }) => ({ emitter, name, args: args.map(preserve) }));
  return () => {
    for (const { emitter, name, args } of kept) emitter.emit(name, ...args.map((arg) => arg()));
  };
}

module.exports = { keep };
