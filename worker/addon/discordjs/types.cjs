// The types that several files of the add-on share. Only the type checker reads this file.
'use strict';

/**
 * A timer of the program: a Timeout of Node.js, or a plain object that stands for the timer of a promise.
 * @typedef {object} Timer
 * @property {boolean} _destroyed is true once the timer has ended or was cleared
 */

module.exports = {};
