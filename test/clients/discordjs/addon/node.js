// A node as far as the add-on can tell, and programs that are run against it.
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { WebSocketServer } from 'ws';

export const APPLICATION = '100000000000000001';
export const KEY = `${btoa(APPLICATION)}.client.${'k'.repeat(43)}`;
export const GUILD = '100000000000000002';
export const CHANNEL = '100000000000000003';
export const USER = { id: '100000000000000004', username: 'ann' };

const ADDON = fileURLToPath(new URL('../../../../worker/addon/discordjs/addon.cjs', import.meta.url));
// ADDON_MODULES names the node_modules of another version of discord.js.
const MODULES = process.env.ADDON_MODULES ?? fileURLToPath(new URL('../node_modules', import.meta.url));

/** The start of most programs. */
export const CLIENT = `
  const { Client, REST, WebhookClient } = require('discord.js');
  const client = new Client({ intents: 33283 });
  client.on('typingStart', () => {}); // a client without listeners is taken for a set-up script
  client.login('a token from a file');
`;

export function message(n, content) {
  return { id: `20000000000000000${n}`, channel_id: CHANNEL, guild_id: GUILD, author: USER, content, type: 0 };
}

export class FakeNode {
  /** What has come over the links. */
  messages = [];
  /** The requests but those for the gateway's address. They wait until the test answers them. */
  requests = [];
  identifies = [];
  /** If it is set, each request is answered after so long. */
  answerAfterMs;
  /** The program's lines of output. */
  lines = [];
  links = [];
  closed = [];
  #changes = new EventEmitter();
  #gateway;
  #sequence = 0;

  /** Runs a program, the first of files. It is killed when the test ends. */
  static async run(t, files, welcome = {}) {
    const node = new FakeNode();
    const server = createServer((request, response) => node.#serve(request, response));
    const gateways = new WebSocketServer({ noServer: true });
    server.on('upgrade', (request, socket, head) => {
      socket.on('error', () => {});
      if (request.url === '/botnode/addon') node.#link(socket, welcome);
      else gateways.handleUpgrade(request, socket, head, (gateway) => node.#greet(gateway));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    node.url = `http://127.0.0.1:${server.address().port}`;
    t.after(() => server.close().closeAllConnections());
    node.#spawn(t, files);
    return node;
  }

  /** Waits until condition returns something, and returns that. */
  async until(condition) {
    const signal = AbortSignal.timeout(60_000);
    while (!condition()) {
      await once(this.#changes, 'change', { signal }).catch(() => {
        throw new Error(`still not ${condition}\n${this.lines.join('\n')}\n${JSON.stringify(this.messages)}`);
      });
    }
    return condition();
  }

  printed(line) {
    return this.until(() => this.lines.includes(line));
  }

  received(op) {
    return this.until(() => this.messages.find((m) => m.op === op));
  }

  /** Waits until the program says that it has loaded. */
  loaded() {
    return this.until(() => this.messages.find((m) => m.op === 'ready' && !m.busy && !m.standby));
  }

  finished(position) {
    return this.until(() => this.done.includes(position));
  }

  request(n) {
    return this.until(() => this.requests[n]);
  }

  get done() {
    return this.messages.flatMap((m) => (m.op === 'idle' ? [] : m.events ?? []));
  }

  get idle() {
    return this.messages.flatMap((m) => (m.op === 'idle' ? m.events : []));
  }

  count(field) {
    return this.messages.reduce((sum, m) => sum + (m[field] ?? 0), 0);
  }

  /** Sends a message of a deploy on the first link. */
  order(op) {
    this.links[0].write(`${JSON.stringify({ op })}\n`);
  }

  async pause() {
    const from = this.messages.length;
    this.order('pause');
    await this.until(() => this.messages.slice(from).some((m) => m.op === 'paused'));
  }

  /** Waits until these are the last numbers that a lingering program has sent. */
  open(waits, timers) {
    return this.until(() => {
      const last = this.messages.findLast((m) => m.op === 'open');
      return last?.waits === waits && last.timers === timers;
    });
  }

  /** Sends a dispatch on the newest gateway connection. */
  dispatch(t, d) {
    this.#gateway.send(JSON.stringify({ op: 0, t, s: ++this.#sequence, d }));
  }

  event(mode, pos, t, d) {
    this.dispatch(t, { ...d, botnode: ['mute', 'feed'].includes(mode) ? { mode } : { mode, pos, key: `key-${pos}` } });
  }

  /** Returns when the program has handled and reported all that was sent, by an event that nothing listens to. */
  async sync() {
    const position = 1000 + this.#sequence;
    this.event('run', position, 'UNKNOWN', {});
    await this.finished(position);
  }

  #add(list, item) {
    list.push(item);
    this.#changes.emit('change');
  }

  #spawn(t, files) {
    const dir = mkdtempSync(join(tmpdir(), 'addon-'));
    symlinkSync(MODULES, join(dir, 'node_modules'));
    for (const [name, source] of Object.entries(files)) {
      mkdirSync(dirname(join(dir, name)), { recursive: true });
      writeFileSync(join(dir, name), source);
    }
    const env = {
      NODE_OPTIONS: `--no-warnings --require ${JSON.stringify(ADDON)}`,
      BOTNODE_WORKER_URL: this.url,
      BOTNODE_WORKER_KEY: KEY,
    };
    this.program = spawn(process.execPath, [Object.keys(files)[0]], { cwd: dir, env, detached: true });
    this.ended = once(this.program, 'close');
    for (const input of [this.program.stdout, this.program.stderr]) {
      createInterface({ input }).on('line', (line) => this.#add(this.lines, line));
    }
    t.after(async () => {
      if (!this.program.stdout.closed) process.kill(-this.program.pid, 'SIGKILL');
      await this.ended;
      rmSync(dir, { recursive: true });
    });
  }

  #link(socket, welcome) {
    this.links.push(socket);
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: botnode\r\n\r\n');
    socket.on('end', () => socket.end());
    socket.on('close', () => this.#add(this.closed, socket));
    const lines = createInterface({ input: socket }).on('error', () => {});
    lines.on('line', (line) => {
      const m = JSON.parse(line);
      const answer = { op: 'welcome', timeout_ms: 600_000, process: m.process, ...welcome };
      if (m.op === 'hello') socket.write(`${JSON.stringify(answer)}\n`);
      this.#add(this.messages, m);
    });
  }

  #greet(gateway) {
    gateway.send(JSON.stringify({ op: 10, d: { heartbeat_interval: 600_000 } }));
    gateway.on('message', (data) => {
      const { op, d } = JSON.parse(data);
      if (op !== 2) return;
      this.#gateway = gateway;
      this.#add(this.identifies, { ...d, links: this.links.length, at: performance.now() });
      const user = { id: APPLICATION, username: 'bot' };
      const guilds = d.shard[0] === 0 ? [{ id: GUILD, unavailable: true }] : [];
      this.dispatch('READY', { user, application: { id: APPLICATION }, session_id: 's', guilds });
      const channels = [{ id: CHANNEL, type: 0, name: 'general' }];
      if (guilds.length > 0) this.dispatch('GUILD_CREATE', { id: GUILD, channels, roles: [], members: [] });
    });
  }

  async #serve(request, response) {
    const answer = (status = 200, body = message(9, 'an answer'), more = {}) => {
      response.writeHead(status, { 'Content-Type': 'application/json', ...more }).end(JSON.stringify(body));
    };
    const { url, headers } = request;
    if (url === '/api/v10/gateway/bot' && headers.authorization === `Bot ${KEY}`) {
      const limit = { total: 1000, remaining: 1000, reset_after: 60_000, max_concurrency: 1 };
      answer(200, { url: this.url.replace('http', 'ws'), shards: 2, session_start_limit: limit });
      return;
    }
    if (url === '/botnode/addon') {
      this.#add(this.messages, JSON.parse(await text(request)));
      answer();
      return;
    }
    const { authorization, 'botnode-event': event, 'botnode-timeout': timeout } = headers;
    this.#add(this.requests, { url, authorization, event, timeout, body: await text(request), answer });
    if (this.answerAfterMs !== undefined) setTimeout(answer, this.answerAfterMs);
  }
}
