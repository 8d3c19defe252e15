// @ts-nocheck: older than the checks of tools/lint-js
// Finds the first of the given addresses at which a node responds. The responses themselves are
// opaque to this worker.
onmessage = async ({ data: peers }) => {
  const tries = peers.map(async (peer) => {
    await fetch(`${peer.url}/livez`, { mode: 'no-cors', credentials: 'omit', cache: 'no-store', signal: AbortSignal.timeout(2000) })
    return peer
  })
  postMessage(await Promise.any(tries).catch(() => null))
}
