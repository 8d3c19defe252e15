// @ts-nocheck: older than the checks of tools/lint-js
// The page is rebuilt every second, and only the differences are applied to the document, which
// preserves focus, selection and open details. Text is never parsed as markup.

const drawn = new Set(['svg', 'path', 'line', 'rect', 'text', 'title', 'g'])

// Control characters, bidirectional marks and invisible characters would reorder or hide the text
// around them. Tabs and newlines stay, and so do the joiners that emoji and some scripts need.
const unseen = /(?![\t\n\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu

// visible writes such characters as JSON would escape them.
const visible = (text) => String(text).replace(unseen, (c) =>
  c.split('').map((unit) => '\\u' + unit.charCodeAt(0).toString(16).padStart(4, '0')).join(''))

// h makes an element. Properties that begin with "on" are functions, "key" tells elements of a
// list apart, and the others are attributes; false and null leave one out.
export function h(tag, props, ...children) {
  const el = drawn.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag)
  for (const [name, value] of Object.entries(props ?? {})) {
    if (name.startsWith('on') || name === 'key') el[name] = value
    else if (value === true) el.setAttribute(name, '')
    else if (value !== false && value != null) el.setAttribute(name, name === 'title' ? visible(value) : value)
  }
  el.append(...nodes(children))
  return el
}

const nodes = (children) => children.flat(Infinity).filter((c) => c != null && c !== false)
  .map((c) => (c instanceof Node ? c : document.createTextNode(visible(c))))

const handlers = ['onclick', 'onsubmit', 'oninput', 'onchange', 'onkeydown']

// show updates an element's children to match the given ones.
export function show(parent, ...children) {
  const keyed = new Map([...parent.childNodes].filter((n) => n.key != null).map((n) => [n.key, n]))
  let old = parent.firstChild
  for (const next of nodes(children)) {
    const match = next.key != null ? keyed.get(next.key) : old && old.key == null && old.nodeName === next.nodeName ? old : null
    if (!match) {
      parent.insertBefore(next, old)
      continue
    }
    if (match === old) old = old.nextSibling
    else parent.insertBefore(match, old)
    change(match, next)
  }
  while (old) {
    const gone = old
    old = old.nextSibling
    gone.remove()
  }
}

function change(old, next) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data
    return
  }
  for (const { name } of [...old.attributes]) {
    // What the reader has opened or closed stays so.
    if (!next.hasAttribute(name) && name !== 'open') old.removeAttribute(name)
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value && name !== 'open') old.setAttribute(name, value)
  }
  for (const name of handlers) old[name] = next[name]
  if (old.nodeName !== 'INPUT') show(old, ...next.childNodes)
}

// dialog shows a box over the page, and returns it.
export function dialog(...children) {
  const box = document.getElementById('dialog')
  // The box itself gets the focus, so that a key that is still down presses none of its buttons.
  show(box, h('div', { key: Date.now(), tabindex: -1 }, children))
  // A click beside the box closes it.
  box.onclick = (e) => e.target === box && box.close()
  if (!box.open) box.showModal()
  box.firstChild.focus()
  return box
}

// ask asks for confirmation before an irreversible action.
export function ask(question, detail, yes) {
  return new Promise((answer) => {
    const box = dialog(
      h('h2', {}, question), h('p', {}, detail),
      h('p', { class: 'buttons' },
        h('button', { class: 'main', onclick: () => (answer(true), box.close()) }, yes),
        h('button', { onclick: () => box.close() }, 'Cancel')))
    box.onclose = () => box.open || answer(false) // the close of the question before may be reported late
  })
}

// withCode shows as code what a message has between backticks.
export const withCode = (text, code = (part) => h('code', {}, part)) =>
  text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? code(part) : part))

let quiet
// say shows the outcome of the user's action.
export function say(text, bad) {
  const el = document.getElementById('said')
  el.className = bad ? 'bad shown' : 'shown'
  show(el, withCode(text))
  clearTimeout(quiet)
  quiet = setTimeout(() => (el.className = ''), bad ? 8000 : 3000)
}
