import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { CLIENT, FakeNode, message } from './node.js';

/** Listens, as a successor does. It fails if the port is taken. */
async function take(port) {
  const server = createServer().unref();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return server;
}

function get(port, path) {
  const socket = connect(port, '127.0.0.1');
  socket.write(`GET ${path} HTTP/1.1\r\nHost: bot\r\n\r\n`);
  return socket;
}

/** Runs a program with a server. evaluate runs code in an event. */
async function run(t) {
  const node = await FakeNode.run(t, { 'bot.js': `${CLIENT}
    let slow = true;
    const server = require('node:http').createServer({ keepAliveTimeout: 0 }, async (request, response) => {
      console.log(request.url);
      while (slow && request.url === '/slow') await new Promise((resolve) => setTimeout(resolve, 1));
      response.end('served');
    });
    for (const name of ['listening', 'close', 'error']) server.on(name, () => console.log(name));
    client.on('messageCreate', (m) => eval(m.content));
  ` });
  await node.received('ready');
  let n = 0;
  const evaluate = (code) => {
    node.event('run', ++n, 'MESSAGE_CREATE', message(n, code));
    return node.finished(n);
  };
  const probe = await take(0);
  const { port } = probe.address();
  probe.close();
  return { node, port, evaluate, listen: () => evaluate(`server.listen(${port}, '127.0.0.1')`) };
}

test('a pause frees the port unnoticed, and ends connections after their requests', { timeout: 60_000 }, async (t) => {
  const { node, port, evaluate, listen } = await run(t);
  await listen();
  const idle = get(port, '/idle');
  await once(idle, 'data');
  const idleClosed = once(idle, 'close');
  const slow = text(get(port, '/slow'));
  await node.printed('/slow');

  await node.pause();
  const successor = await take(port);
  await idleClosed;
  await evaluate('slow = false');
  assert.match(await slow, /Connection: close.*served/s);
  await evaluate('console.log(server.listening, server.address().port)');
  await node.printed(`true ${port}`);

  node.order('resume');
  const warning = await node.until(() => node.lines.find((line) => line.includes("can't reopen")));
  successor.close();
  await evaluate('new Promise((resolve) => setInterval(() => server._handle.fd && resolve(), 5))');
  const again = get(port, '/again');
  assert.match(String(await once(again, 'data')), /keep-alive/);
  again.destroy();
  await node.printed('/again');
  assert.deepEqual(node.lines, ['listening', '/idle', '/slow', `true ${port}`, warning, '/again']);
});

test('a port that is asked for during a pause opens after it, and one that is closed stays so', async (t) => {
  const { node, port, evaluate, listen } = await run(t);
  await node.pause();
  await listen();
  (await take(port)).close();
  node.order('resume');
  await node.printed('listening');
  await assert.rejects(take(port), { code: 'EADDRINUSE' });

  await node.pause();
  await evaluate('server.close()');
  node.order('resume');
  await node.printed('close');
  await node.sync();
  (await take(port)).close();
});
