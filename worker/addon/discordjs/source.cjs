// Reads the program's source around a call, to tell which loops enclose it and whether it waits for ever. With that,
// the add-on tells a program that is still loading from one that has gone on to an endless loop.
//
// The text comes from V8, since the file on the disk has other positions if ts-node or tsx has compiled it. The text
// isn't parsed. Counting brackets is enough to find loops, and code that confuses the count is taken to have no loop.
'use strict';

/** @typedef {import('./stacks.cjs').Frame} Frame */
/** @typedef {{ endless: boolean }} Loop */

/** Comments, strings and regular expressions, whose brackets and words mean nothing. */
const NO_CODE = new RegExp([
  /\/\/.*|\/\*[^]*?\*\//,
  /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/,
  /\/(?<=[(,=:!&|?] ?\/)(?:\\.|\[(?:\\.|[^\]\\\n])*]|[^/\\[\n])+\//,
].map((part) => part.source).join('|'), 'g');
/** The beginning of a loop, up to the bracket that opens its head. */
const LOOP = /(?<![\w$.])(?:while|for)\s*(?:await\s*)?\(/g;
/** The heads of loops that last as long as the process, without their spaces. */
const ENDLESS = [
  /^while\((?:true|1|!0)\)$/,
  /^for\([^;]*;;/,
  /^while\([\w.#]*(?:running|isReady\(\))\)$/i,
  /^while\(![\w.#]*(?:stop|closed|destroyed|aborted|shutting|shutdown)\w*\)$/i,
];
/**
 * The head of a loop over events.on, or over the changes in a database. A loop over a cursor ends, and doesn't match.
 */
const SUBSCRIPTION = /^forawait\(.*(?:ofon\(|\.on\(|\.watch\(|changeStream)/i;
/** Where a function or a switch begins. A `break` or a `return` in there doesn't leave the loop around it. */
const INNER_BLOCK = /=>\s*{|\b(?:function\b[^(]*|switch\s*)\([^{]*{/;
/** A promise whose executor takes no arguments, and so can neither resolve nor reject it. */
const NEVER_RESOLVED = /^new Promise\(\s*(?:\(\s*\)\s*=>|function\s*\(\s*\))/;

/** @type {Map<string, string>} the cached sources, by file, with spaces in place of what NO_CODE matches */
const texts = new Map();

/**
 * Returns the loops that enclose a frame's call within its own function, the innermost first.
 * @param {Frame} frame
 * @returns {Loop[]}
 */
function loopsAround(frame) {
  return findLoops(frame).map(({ head, body }) => {
    const hasNoEnd = ENDLESS.some((pattern) => pattern.test(head));
    return { endless: hasNoEnd && !hasExit(body) };
  });
}

/**
 * Reports whether a frame waits for the next item of a loop that never runs out of items.
 * @param {Frame} frame
 */
function awaitsSubscription(frame) {
  return findLoops(frame).some(({ head, inHead }) => inHead && SUBSCRIPTION.test(head));
}

/**
 * Reports whether a frame makes a promise that nothing can settle.
 * @param {Frame} frame
 */
function makesEndlessPromise({ file, offset }) {
  return NEVER_RESOLVED.test(textOf(file).slice(offset, offset + 50));
}

function forgetSources() {
  texts.clear();
}

/**
 * Returns the loops that enclose a frame's call, the innermost first. Each has the text of its head without spaces, the
 * text of its body, and whether the call is in the head.
 * @param {Frame} frame
 */
function findLoops({ file, offset, functionLine, functionColumn }) {
  const text = textOf(file);
  // begin is the offset at which the frame's function begins.
  const begin = text.split('\n', functionLine - 1).reduce((sum, line) => sum + line.length + 1, functionColumn - 1);
  const loops = [];
  for (const match of text.slice(begin, offset).matchAll(LOOP)) {
    const headBegin = begin + match.index;
    const headEnd = endOfPart(text, headBegin, ')');
    const end = endOfPart(text, headEnd, ';}');
    if (end <= offset) continue; // this loop ends before the call
    const head = text.slice(headBegin, headEnd).replace(/\s/g, '');
    loops.unshift({ head, body: text.slice(headEnd, end), inHead: offset < headEnd });
  }
  return loops;
}

/**
 * Returns the offset after the first of the characters in ends that is outside all brackets opened since begin. It
 * stops early at a bracket that closes an outer one, and returns begin if it finds neither.
 * @param {string} text
 * @param {number} begin
 * @param {string} ends
 */
function endOfPart(text, begin, ends) {
  let depth = 0;
  for (let at = begin; at < text.length; at++) {
    if ('({'.includes(text[at])) depth++;
    if (')}'.includes(text[at])) depth--;
    const isEnd = depth === 0 && ends.includes(text[at]);
    if (depth < 0 || isEnd) return at + 1;
  }
  return begin;
}

/**
 * Reports whether a loop's body has a `break` or a `return` that leaves the loop.
 * @param {string} body
 */
function hasExit(body) {
  let rest = body;
  for (let inner = INNER_BLOCK.exec(rest); inner; inner = INNER_BLOCK.exec(rest)) {
    const brace = inner.index + inner[0].length - 1;
    rest = rest.slice(0, inner.index) + rest.slice(endOfPart(rest, brace, '}'));
  }
  return /\b(?:break|return)\b/.test(rest);
}

/** @param {string} file */
function textOf(file) {
  if (!texts.has(file)) texts.set(file, readScript(file).replace(NO_CODE, (part) => part.replace(/[^\n]/g, ' ')));
  return texts.get(file) ?? '';
}

/**
 * Returns a file's source as V8 has it, or '' if there is no inspector. An inspector session within the same thread
 * opens no port, and answers synchronously.
 * @param {string} file
 */
function readScript(file) {
  let text = '';
  let session;
  try {
    const names = [file, require('node:url').pathToFileURL(file).href];
    let scriptId = '';
    session = new (require('node:inspector').Session)();
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => {
      if (names.includes(params.url)) scriptId = params.scriptId;
    });
    session.post('Debugger.enable');
    session.post('Debugger.getScriptSource', { scriptId }, (_, result) => {
      text = result?.scriptSource ?? '';
    });
  } catch {
    return '';
  } finally {
    session?.disconnect();
  }
  return text;
}

module.exports = { awaitsSubscription, forgetSources, loopsAround, makesEndlessPromise };
