// Keeps the calls of a held event. The library changes its objects in place, and later events go on reaching it.
'use strict';

/**
 * Returns a function that gives an argument as it is now: the object itself, or a copy if it has changed since.
 * @param {any} value
 * @returns {() => unknown}
 */
function preserve(value) {
  if (typeof value?._patch !== 'function') return () => value;
  const fields = Object.getOwnPropertyDescriptors(value);
  // A message looks its channel up in the cache, from which it may be deleted.
  if (value.channel) fields.channel = { value: value.channel };
  return () => {
    const same = Object.entries(fields).every(([name, field]) => field.get || Object.is(field.value, value[name]));
    return same ? value : Object.create(Object.getPrototypeOf(value), fields);
  };
}

/**
 * Returns a function that makes the calls.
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
