// Sends the commands of the console's buttons to the node, and tells the user what has come of them.
import { say } from './dom.js'
import { request } from './api.js'
/** @import { Status } from './types.js' */

/**
 * What has come of a command that the cluster has accepted. `bad` marks a failure.
 * @typedef {{ text: string, bad?: boolean }} Outcome
 * @typedef {(status: Status) => Outcome | false | undefined} Watcher returns nothing while the command is under way
 */

/** @type {Watcher | undefined} */
let watcher

/**
 * act sends a command to the node, shows its outcome to the user, and reports whether it has succeeded.
 * @param {string} method
 * @param {string} to The path in the admin API.
 * @param {unknown} body
 * @param {string} done What the user is told after a success.
 * @param {Watcher} [watch] For a command that goes on after the node's answer. `done` then says that it has begun.
 */
export async function act(method, to, body, done, watch) {
  try {
    await request(method, to, body)
    watcher = watch
    say(done)
    return true
  } catch (error) {
    say(/** @type {Error} */ (error).message, true)
    return false
  }
}

/**
 * tellOutcome is called after each poll, and says what has come of the last command as soon as that is known.
 * @param {Status} status
 */
export function tellOutcome(status) {
  const outcome = watcher?.(status)
  if (!outcome) return
  watcher = undefined
  say(outcome.text, outcome.bad)
}
