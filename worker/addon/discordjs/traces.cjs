// Reads stack traces: those in a text that the program prints, and the place in the source at which one begins.
'use strict';

const { existsSync, readFileSync } = require('node:fs');
const { dirname, isAbsolute, join, normalize, sep } = require('node:path');
const { fileURLToPath } = require('node:url');
const { stripVTControlCharacters } = require('node:util');

/** How many characters of a printed text are searched, and how many of its calls are read. */
const SEARCHED = 64 << 10;
const MAX_CALLS = 30;
/** How many places in the source are remembered. */
const MAX_PLACES = 1000;

/** A line of a stack: its function, if it names one, its file, its line and its column. */
const CALL = /^ +at (?:async )?(?:((?:new )?\S+(?: \[as \S+\])?) \()?((?:file:|\/|\w:\\).*?):(\d+):(\d+)/;
const FIRST_CALL = /\n +at \S/;
/** The name with which a stack begins. A logger's own "Error: " may come before it. */
const NAME = /\b(?!Error: \w*Error\b)(?:[A-Z]\w*)?(?:Error|Exception)(?: ?\[\w+\])?(?=: |$)/;
/** A string may be cut off. It matches all the same, or each quote in it would begin another search to the end. */
const JSON_STRING = /"(?:[^"\\]|\\[^])*(?:"|\\?$)/g;
/** What util.inspect puts between the lines of a string. */
const INSPECTED_NEWLINE = /\\n['"`] \+\n *['"`]/g;
const SCRIPT = /\.[cm]?[jt]sx?$/;
/** A stack begins where its error was made. This matches that expression, up to the end of its arguments. */
const MAKES_ERROR = /^(?:new |\w*Error\()[^)]{0,200}/;

/** The folders that have the program and its dependencies. */
const folders = [process.cwd(), dirname(process.argv[1] ?? '.')].map((folder) => join(folder, sep));
/** @type {Map<string, string>} the results of throwOf, by the stack's first line */
const throws = new Map();

/**
 * Returns what a line of a stack says, if it names a script of this program. A user may write something that looks like
 * a stack, and the program may print it, but the user doesn't know those paths.
 * @param {string} text
 */
function parseCall(text) {
  const [, name, place, line, column] = CALL.exec(text) ?? [];
  if (!place) return undefined;
  const file = normalize(place.startsWith('file:') ? fileURLToPath(place) : place);
  const isInProgram = isAbsolute(file) && SCRIPT.test(file) && folders.some((folder) => file.startsWith(folder));
  return isInProgram && existsSync(file) ? { name, file, line: Number(line), column: Number(column) } : undefined;
}

/**
 * Returns a line for the end of a stack, by which the node knows one `throw` whatever its text and its line's number
 * are. It returns '' if the error wasn't made by an expression such as `new Error(...)`.
 * @param {string} firstCall the stack's first line after the message
 */
function throwOf(firstCall) {
  let mark = throws.get(firstCall);
  if (mark !== undefined) return mark;
  mark = '';
  try {
    const call = parseCall(firstCall);
    const lines = call ? readFileSync(call.file, 'utf8').split('\n').slice(call.line - 1, call.line + 9) : [];
    const expression = call && MAKES_ERROR.exec(lines.join('').slice(call.column - 1))?.[0].replace(/\s/g, '');
    if (expression) mark = `\nthrow ${require('node:crypto').createHash('sha256').update(expression).digest('hex')}`;
  } catch {
    // The file can't be read, so the node goes by the error's text.
  }
  if (throws.size < MAX_PLACES) throws.set(firstCall, mark);
  return mark;
}

/**
 * Returns the first stack trace in a printed text, with the fields of describeError in events.cjs.
 * @param {string} printed plain text, JSON, or the output of util.inspect
 * @returns {{why: string, stack: string} | undefined}
 */
function traceIn(printed) {
  if (!printed.includes('  at ')) return undefined;
  const text = stripVTControlCharacters(printed.slice(0, SEARCHED)).replace(INSPECTED_NEWLINE, '\n');
  const strings = text.includes('\\n    at ') ? text.match(JSON_STRING) ?? [] : [];
  const escaped = strings.find((string) => string.includes('\\n    at ') && string.endsWith('"'));
  return plainTraceIn(text) ?? (escaped ? plainTraceIn(JSON.parse(escaped)) : undefined);
}

/** @param {string} text */
function plainTraceIn(text) {
  const callsAt = text.search(FIRST_CALL);
  if (callsAt < 0) return undefined;
  const above = text.slice(0, callsAt).split('\n');
  const heading = above.findIndex((line) => NAME.test(line)); // a later line may be a user's text in the message
  const lines = text.slice(callsAt + 1).split('\n', MAX_CALLS);
  const end = lines.findIndex((line) => !/^ +at /.test(line));
  const calls = lines.slice(0, end < 0 ? undefined : end).flatMap((line) => parseCall(line) ?? []);
  if (heading < 0 || calls.length === 0) return undefined; // console.trace and warnings print stacks too
  const message = above.slice(heading).join('\n').slice(above[heading].search(NAME));
  const stack = calls.map(({ name, file, line, column }) => {
    const place = `${file}:${line}:${column}`;
    return name ? `    at ${name} (${place})` : `    at ${place}`;
  });
  // Node.js has its own errors' codes in their stacks, but not in their names.
  return { why: message.replace(/^(\w+) \[ERR_\w+\]/, '$1'), stack: stack.join('\n') + throwOf(lines[0]) };
}

module.exports = { throwOf, traceIn };
