// Sends the botnode node a copy of the lines that listeners print, for `botnode why`. The node reads the program's
// output too, but can't tell there which event a line belongs to.
'use strict';

const { format } = require('node:util');
const { noteWritten } = require('./caught.cjs');
const { current } = require('./events.cjs');
const link = require('./link.cjs');
const { outsideWork } = require('./work.cjs');

/** How many characters are copied for one event, and for all events in one second. */
const PER_EVENT = 8 << 10;
const PER_SECOND = 64 << 10;
/** Each write counts as this many characters more, so that short lines can't cause any number of messages. */
const WRITE_COST = 64;

/** @typedef {'stdout' | 'stderr'} Stream */
/**
 * What an event has printed.
 * @typedef {object} Output
 * @property {number} size in characters
 * @property {boolean} dropped some text was over a limit, and nothing is copied after it
 * @property {Record<Stream, string>} unfinished the text after each stream's last newline
 */

/** @type {WeakMap<object, Output>} by event */
const outputs = new WeakMap();
/** The node has asked for the lines. */
let wanted = false;
/** The current second: when it began, and how many characters were copied in it. */
let second = { beganAt: 0, size: 0 };

/**
 * Counts a write against the limits, and reports whether it is within them.
 * @param {Output} output
 * @param {number} size
 */
function admit(output, size) {
  const now = performance.now();
  if (now - second.beganAt >= 1000) second = { beganAt: now, size: 0 };
  const cost = size + WRITE_COST;
  if (output.size + size > PER_EVENT || second.size + cost > PER_SECOND) return false;
  output.size += size;
  second.size += cost;
  return true;
}

/**
 * Copies what was written to a stream, if an event has written it. Only whole lines are sent, since the node couldn't
 * hide a secret that is cut in two.
 * @param {Stream} stream
 * @param {string | Uint8Array} written
 */
function copy(stream, written) {
  const event = wanted ? current() : undefined;
  if (!event?.position) return;
  const output = outputs.get(event) ?? { size: 0, dropped: false, unfinished: { stdout: '', stderr: '' } };
  outputs.set(event, output);
  if (output.dropped) return;
  /** @param {object} fields */
  const send = (fields) => outsideWork(() => link.send({ op: 'printed', event: event.position, stream, ...fields }));
  if (!admit(output, written.length)) {
    output.dropped = true;
    send({ dropped: 1 });
    return;
  }
  const text = output.unfinished[stream] + (typeof written === 'string' ? written : Buffer.from(written).toString());
  const end = text.lastIndexOf('\n');
  output.unfinished[stream] = text.slice(end + 1);
  if (end >= 0) send({ text: text.slice(0, end) });
}

/**
 * @param {Stream} name
 * @param {NodeJS.WriteStream} stream
 */
function hookWrite(name, stream) {
  /**
   * @this {unknown}
   * @param {any[]} args
   */
  function write(...args) {
    const result = Object.getPrototypeOf(stream).write.apply(this, args); // hooks.cjs replaces that method at times
    copy(name, args[0]);
    noteWritten(args[0]);
    return result;
  }
  Object.defineProperty(stream, 'write', { value: write, writable: true, configurable: true });
}

/**
 * Hooks a stream when the program first uses it. To create the stream earlier would make its pipe non-blocking, also
 * for a logger that writes to the file descriptor itself.
 * @param {Stream} name
 */
function watchStream(name) {
  const create = Object.getOwnPropertyDescriptor(process, name)?.get;
  if (!create) return;
  let hooked = false;
  Object.defineProperty(process, name, {
    get() {
      const stream = create.call(process);
      if (!hooked) hookWrite(name, stream);
      hooked = true;
      return stream;
    },
  });
}

/** Hooks the console of Bun, which doesn't write through the streams. */
function watchConsoleOfBun() {
  /** @type {['log' | 'info' | 'debug' | 'warn' | 'error', Stream][]} */
  const methods = [['log', 'stdout'], ['info', 'stdout'], ['debug', 'stdout'], ['warn', 'stderr'], ['error', 'stderr']];
  for (const [name, stream] of methods) {
    console[name] = new Proxy(console[name], {
      apply(print, self, args) {
        Reflect.apply(print, self, args);
        try {
          if (wanted && current()?.position) copy(stream, `${format(...args)}\n`);
        } catch {
          // Bun can print some values that format refuses. The program's call must not fail for that.
        }
      },
    });
  }
}

/** Hooks the ways to print. Nothing is copied until copyOutput is called. */
function watchOutput() {
  if (process.versions.bun) return watchConsoleOfBun();
  watchStream('stdout');
  watchStream('stderr');
}

/** Begins to copy the lines that listeners print. */
function copyOutput() {
  wanted = true;
}

module.exports = { copyOutput, watchOutput };
