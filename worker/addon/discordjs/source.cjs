// Reads the program's code around a call: which loops enclose it, and whether it waits for ever.
//
// The text is V8's, since the file on the disk has other positions if ts-node or tsx has compiled it. It isn't parsed:
// brackets are enough for loops, and code that confuses them only counts as having no loop.
'use strict';

/** @typedef {import('./stacks.cjs').Frame} Frame */
/** @typedef {{ endless: boolean }} Loop */

/** Comments, strings and regular expressions, whose brackets and words mean nothing. */
const NO_CODE = new RegExp([
  /\/\/.*|\/\*[^]*?\*\//,
  /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/,
  /\/(?<=[(,=:!&|?] ?\/)(?:\\.|\[(?:\\.|[^\]\\\n])*]|[^/\\[\n])+\//,
].map((part) => part.source).join('|'), 'g');
const LOOP = /(?<![\w$.])(?:while|for)\s*(?:await\s*)?\(/g;
/** The heads of loops that last as long as the process, without their spaces. */
const ENDLESS = [
  /^while\((?:true|1|!0)\)$/,
  /^for\([^;]*;;/,
  /^while\([\w.#]*(?:running|isReady\(\))\)$/i,
  /^while\(![\w.#]*(?:stop|closed|destroyed|aborted|shutting|shutdown)\w*\)$/i,
];
/** The head of a loop over events.on, or over the changes in a database. A cursor is a load, and doesn't match. */
const SUBSCRIPTION = /^forawait\(.*(?:ofon\(|\.on\(|\.watch\(|changeStream)/i;
/** Where a function or a switch begins. A `break` or a `return` in there doesn't leave the loop around it. */
const INNER_BLOCK = /=>\s*{|\b(?:function\b[^(]*|switch\s*)\([^{]*{/;
const NEVER_RESOLVED = /^new Promise\(\s*(?:\(\s*\)\s*=>|function\s*\(\s*\))/;

/** @type {Map<string, string>} by the names of the files. NO_CODE is replaced with spaces. */
const texts = new Map();

/**
 * Returns the loops around a frame's place in its own function, the innermost first.
 * @param {Frame} frame
 * @returns {Loop[]}
 */
function loopsAround(frame) {
  return findLoops(frame).map(({ head, body }) => {
    const hasNoEnd = ENDLESS.some((pattern) => pattern.test(head));
    return { endless: hasNoEnd && !hasExit(body) };
  });
}

/** @param {Frame} frame reports whether it waits for the next item of a loop that never runs out of them */
function awaitsSubscription(frame) {
  return findLoops(frame).some(({ head, inHead }) => inHead && SUBSCRIPTION.test(head));
}

/** @param {Frame} frame reports whether it makes a promise that nothing can settle */
function makesEndlessPromise({ file, offset }) {
  return NEVER_RESOLVED.test(textOf(file).slice(offset, offset + 50));
}

function forgetSources() {
  texts.clear();
}

/** @param {Frame} frame */
function findLoops({ file, offset, functionLine, functionColumn }) {
  const text = textOf(file);
  const begin = text.split('\n', functionLine - 1).reduce((sum, line) => sum + line.length + 1, functionColumn - 1);
  const loops = [];
  for (const match of text.slice(begin, offset).matchAll(LOOP)) {
    const headBegin = begin + match.index;
    const headEnd = endOfPart(text, headBegin, ')');
    const end = endOfPart(text, headEnd, ';}');
    if (end <= offset) continue;
    const head = text.slice(headBegin, headEnd).replace(/\s/g, '');
    loops.unshift({ head, body: text.slice(headEnd, end), inHead: offset < headEnd });
  }
  return loops;
}

/**
 * Returns the offset after the first of some characters that leaves no bracket open.
 * @param {string} text
 * @param {number} begin
 * @param {string} ends
 */
function endOfPart(text, begin, ends) {
  let depth = 0;
  for (let at = begin; at < text.length; at++) {
    if ('({'.includes(text[at])) depth++;
    if (')}'.includes(text[at])) depth--;
    if (depth < 0 || (depth === 0 && ends.includes(text[at]))) return at + 1;
  }
  return begin;
}

/** @param {string} body a loop's */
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
 * Returns nothing where there is no inspector. One of the same thread opens no port, and answers at once.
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
