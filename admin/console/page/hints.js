// Commands for the terminal, each with a button that copies it.
import { h, say, withCode } from './dom.js'

/** @param {string} text */
export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text)
  } catch { // plain HTTP has no clipboard API
    const area = document.createElement('textarea')
    area.value = text
    document.body.append(area)
    area.select()
    document.execCommand('copy')
    area.remove()
  }
  say('Copied')
}

/** @param {string} text */
export const command = (text) => h('span', { class: 'command' },
  h('code', {}, text),
  h('button', { class: 'copy', title: 'Copy the command', 'aria-label': `Copy ${text}`, onclick: () => copy(text) },
    'Copy'))

/** @param {string} text */
const quoted = (text) => (/^botnode (?!join$)/.test(text) ? command(text) : h('code', {}, text))

/**
 * hint renders the commands in a hint with a copy button. A hint that begins with the program's name is one command as
 * a whole.
 * @param {string} text
 */
export function hint(text) {
  if (/^botnode [^,;:()]*$/.test(text)) return command(text)
  return withCode(text, quoted)
}
