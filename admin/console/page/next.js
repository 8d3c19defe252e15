// @ts-nocheck: older than the checks of tools/lint-js
// Switches to another node's console when the page's node has died.
import { session } from './api.js'
import { address, here } from './route.js'

// The worker may probe other nodes, which the page's own policy forbids. It is loaded now, while the node is alive.
const policy = window.trustedTypes?.createPolicy('probe', { createScriptURL: (url) => (url === '/console/probe.js' ? url : '') })
const url = '/console/probe.js'
const worker = new Worker(policy ? policy.createScriptURL(url) : url)

const loopback = (host) => host === 'localhost' || host === '[::1]' || host.startsWith('127.')
const anywhere = (host) => host === '' || host === '0.0.0.0' || host === '[::]'

function split(addr) {
  const at = addr.lastIndexOf(':')
  return [addr.slice(0, at), addr.slice(at + 1)]
}

// onlyAtItsMachine reports whether a node's console is at the loopback address of another machine. In the browser,
// that address would lead to whatever runs on the user's own.
const onlyAtItsMachine = (n) => loopback(split(n.http_addr)[0]) && !loopback(split(n.cluster_addr)[0])

// peers lists where the other nodes' consoles are, those of living nodes first.
export function peers(st) {
  return st.nodes.filter((n) => n.id !== st.id && n.http_addr && !onlyAtItsMachine(n))
    .sort((a, b) => b.alive - a.alive)
    .map((n) => {
      let [host, port] = split(n.http_addr)
      // For a wildcard address, use the host at which other nodes reach the node.
      if (anywhere(host)) host = split(n.cluster_addr)[0]
      // Keep the loopback name that the user came by.
      if (loopback(host) && loopback(location.hostname)) host = location.hostname
      return { id: n.id, url: `${location.protocol}//${host}:${port}` }
    })
}

// find returns the first peer that responds, or null.
export function find(list) {
  return new Promise((answer) => {
    worker.onmessage = (e) => answer(e.data)
    worker.postMessage(list)
    setTimeout(answer, 2500, null)
  })
}

// go opens the console of another node, at the same page and with the same login.
export function go(peer, from) {
  location.replace(`${peer.url}/${here({ from, pass: session.pass })}`)
}

// came returns the parameters that another node's page put in the URL, and removes them.
export function came() {
  const { from, pass } = address().params
  if (from || pass) history.replaceState(null, '', here({ from: null, pass: null }))
  return { from, pass }
}
