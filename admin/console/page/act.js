// Sends the commands of the console's buttons to the node.
import { say } from './dom.js'
import { request } from './api.js'

/**
 * act sends a command to the node, shows its outcome to the user, and reports whether it has succeeded.
 * @param {string} method
 * @param {string} to The path in the admin API.
 * @param {unknown} body
 * @param {string} done What the user is told after a success.
 */
export async function act(method, to, body, done) {
  try {
    await request(method, to, body)
    say(done)
    return true
  } catch (error) {
    const { message, hint } = /** @type {Error & { hint?: string }} */ (error)
    say(message + (hint ? `: ${hint}` : ''), true)
    return false
  }
}
