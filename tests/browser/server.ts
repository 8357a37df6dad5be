// Runs the server for a test, as one node or as a cluster, with the demo domain.

import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = process.env.ESTAFETTE_PROGRAM ?? 'estafette';
export const PAGES =
  process.env.ESTAFETTE_PAGES ??
  fileURLToPath(new URL('../../engine/web/app/dist', import.meta.url));
const LISTENERS =
  'smtp submission submissions lmtp imap imaps pop3 pop3s managesieve http https'.split(' ');
const WAIT_MS = 60_000;
/** Below the range from which the kernel assigns ephemeral ports. */
const FIXED_PORTS = [21_000, 31_000] as const;
const PORT_ATTEMPTS_MAX = 100;

export interface Login {
  username: string;
  password: string;
  address?: string;
}

export interface ServerOptions {
  nodes?: number;
  accounts?: number;
  /** False for a first start, without the demo. */
  demo?: boolean;
  /** Settings by section, such as `{ limits: { enabled: true } }`. */
  settings?: Record<string, Record<string, unknown>>;
  /** Further arguments of `estafette serve`, for the first node. */
  args?: string[];
  /** Another folder of built pages, which only a development build reads. */
  pages?: string;
}

interface Ready {
  listeners: Record<string, string>;
  admin?: { user: string; password: string };
  demo: { domain: string; accounts: Required<Login>[] };
  [more: string]: unknown;
}

function toml(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(toml).join(', ')}]`;
  if (typeof value !== 'object' || !value) return JSON.stringify(value);
  const pairs = Object.entries(value).map(([key, inner]) => `${key} = ${toml(inner)}`);
  return `{${pairs.join(', ')}}`;
}

/** Repeats `check` until it returns something true, and returns that. */
export async function waitFor<T>(
  what: string,
  check: () => T | Promise<T>,
): Promise<NonNullable<T>> {
  for (const end = Date.now() + WAIT_MS; Date.now() < end; await sleep(100)) {
    const result = await check();
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${what}`);
}

/**
 * Returns a port that stays free until it is used. The kernel does not assign it, and other test
 * processes cannot bind the abstract Unix socket that is named after it.
 */
export async function freePort(host: string) {
  for (let attempt = 0; attempt < PORT_ATTEMPTS_MAX; attempt++) {
    const port = randomInt(...FIXED_PORTS);
    try {
      const reservation = createServer().listen(`\0estafette-test-port-${port}`).unref();
      await once(reservation, 'listening');
      const listener = createServer().listen(port, host);
      await once(listener, 'listening');
      await once(listener.close(), 'close');
      return port;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    }
  }
  throw new Error(`no free port on ${host}`);
}

export class Node {
  readonly folder = fs.mkdtempSync(join(tmpdir(), 'estafette-'));
  readonly data = join(this.folder, 'data');
  readonly config = join(this.folder, 'estafette.toml');
  ready!: Ready;
  private pages = PAGES;
  private process?: ChildProcess;

  async configure(number: number, { nodes = 1, settings = {}, pages = PAGES }: ServerOptions) {
    this.pages = pages;
    const host = `127.0.0.${number}`;
    const sections: NonNullable<ServerOptions['settings']> = {
      listen: Object.fromEntries(LISTENERS.map((name) => [name, ['127.0.0.1:0']])),
      cluster: {
        listen: `${host}:${await freePort(host)}`,
        ...(nodes > 1 && { zone: `zone${number}` }),
      },
      login: { argon2_memory: '64KiB', argon2_passes: 1, announce_changes: false },
      limits: { enabled: false },
      delivery: { direct: false },
    };
    for (const [name, values] of Object.entries(settings))
      sections[name] = { ...sections[name], ...values };
    const lines = Object.entries(sections).flatMap(([name, values]) => [
      `[${name}]`,
      ...Object.entries(values).map(([key, value]) => `${key} = ${toml(value)}`),
    ]);
    fs.writeFileSync(this.config, `${lines.join('\n')}\n`);
  }

  async start(args: string[] = []) {
    const readyFile = join(this.folder, 'ready.json');
    fs.rmSync(readyFile, { force: true });
    const log = fs.openSync(join(this.folder, 'log'), 'a');
    const files = ['--data', this.data, '--config', this.config, '--ready-file', readyFile];
    const env = { ...process.env, ESTAFETTE_PAGES: this.pages };
    const child = spawn(PROGRAM, ['serve', ...files, ...args], {
      stdio: ['ignore', log, log],
      env,
    });
    this.process = child;
    process.once('exit', () => child.kill('SIGKILL'));
    await waitFor('the server', () => {
      if (!this.runs) throw new Error(`the server ended:\n${this.log()}`);
      return fs.existsSync(readyFile);
    });
    this.ready = JSON.parse(fs.readFileSync(readyFile, 'utf8')) as Ready;
  }

  get runs() {
    return this.process?.exitCode === null && this.process.signalCode === null;
  }

  get url() {
    return `https://localhost:${this.port('https')}`;
  }

  port = (listener: string) => Number(this.ready.listeners[listener].split(':').at(-1));
  log = () => (this.process ? fs.readFileSync(join(this.folder, 'log'), 'utf8') : '');

  async kill() {
    if (this.runs && this.process?.kill('SIGKILL')) await once(this.process, 'exit');
  }

  /** Runs a command of the CLI, and returns its output. */
  async cli(...args: string[]) {
    return (await promisify(execFile)(PROGRAM, [...args, '--data', this.data])).stdout.trim();
  }

  /** Calls the API on the control socket, with all rights. Throws unless the call succeeds. */
  api<T = Record<string, unknown>>(method: string, path: string, body?: unknown): Promise<T> {
    const text = body === undefined ? '' : JSON.stringify(body);
    const headers = text
      ? { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) }
      : {};
    const options = {
      socketPath: join(this.data, 'control.sock'),
      method,
      path: `/api/v1${path}`,
      headers,
      agent: false,
    };
    return new Promise((resolve, reject) => {
      const call = request(options, async (response) => {
        const answer = Buffer.concat(await response.toArray()).toString();
        if ((response.statusCode ?? 500) < 300) resolve(JSON.parse(answer || 'null') as T);
        else reject(new Error(`${method} ${path}: ${response.statusCode} ${answer}`));
      });
      call.on('error', reject).end(text);
    });
  }
}

interface ClusterStatus {
  groups: { leader: number | null; members: { voter: boolean; lag: number | null }[] }[];
}

/** Starts the nodes, adding each to `nodes` first so that the caller can always stop them. */
export async function startNodes(nodes: Node[], options: ServerOptions) {
  const count = options.nodes ?? 1;
  for (let number = 1; number <= count; number++) {
    const node = new Node();
    nodes.push(node);
    await node.configure(number, options);
    if (number > 1) {
      const token = await nodes[0].cli('cluster', number === 2 ? 'init' : 'token');
      await node.cli('cluster', 'join', token, '--config', node.config);
    }
    const demo =
      options.demo === false ? [] : ['--demo', '--demo-accounts', `${options.accounts ?? 3}`];
    await node.start(number === 1 ? [...demo, ...(options.args ?? [])] : []);
  }
  if (count === 1) return;
  await waitFor('all replicas', async () => {
    const { groups } = await nodes[0].api<ClusterStatus>('GET', '/cluster');
    return groups.every(
      ({ members }) =>
        members.filter((m) => m.voter && m.lag !== null).length >= Math.min(3, count),
    );
  });
}
