// @ts-nocheck: older than the checks of tools/lint-js
// Finds the first of the given addresses at which a node responds. The responses themselves are
// opaque to this worker.
onmessage = async ({ data: doors }) => {
  const tries = doors.map(async (door) => {
    await fetch(`${door.url}/livez`, { mode: 'no-cors', credentials: 'omit', cache: 'no-store', signal: AbortSignal.timeout(2000) })
    return door
  })
  postMessage(await Promise.any(tries).catch(() => null))
}
