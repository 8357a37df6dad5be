// A push service on loopback. It takes messages by HTTPS (RFC 8030), and passes them to Firefox in the
// WebSocket protocol of Mozilla's service.

// Debian packages: openssl

import { execFileSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';

/** RFC 6455 §1.3. */
const GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const TEXT_FRAME = 0x81;

interface Request {
  messageType?: string;
  uaid?: string;
  channelID?: string;
}

function send(socket: Duplex, message: object) {
  const text = Buffer.from(JSON.stringify(message));
  const length = text.length < 126 ? [text.length] : [126, text.length >> 8, text.length & 255];
  socket.write(Buffer.concat([Buffer.from([TEXT_FRAME, ...length]), text]));
}

/** Reads the messages of a client, which are masked, unfragmented and below 64 KiB. */
function receive(socket: Duplex, listener: (request: Request) => void) {
  let rest = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 6) {
      const isLong = (rest[1] & 127) === 126;
      const [start, length] = isLong ? [8, rest.readUInt16BE(2)] : [6, rest[1] & 127];
      if (rest.length < start + length) return;
      const mask = rest.subarray(start - 4, start);
      const text = rest.subarray(start, start + length).map((byte, at) => byte ^ mask[at % 4]);
      if (rest[0] === TEXT_FRAME) listener(JSON.parse(Buffer.from(text).toString()));
      rest = rest.subarray(start + length);
    }
  });
}

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function startPushService() {
  const folder = mkdtempSync(join(tmpdir(), 'push-'));
  const [key, ca] = [join(folder, 'key.pem'), join(folder, 'certificate.pem')];
  const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=push
    -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE`.split(/\s+/);
  execFileSync('openssl', [...options, '-keyout', key, '-out', ca], { stdio: 'ignore' });

  let browser: Duplex | undefined;
  const state = { isConnected: false, posted: 0, acknowledged: 0, channels: new Set<string>() };
  const secure = createSecureServer({ key: readFileSync(key), cert: readFileSync(ca) });
  secure.on('request', async (request, response) => {
    const data = Buffer.concat(await request.toArray()).toString('base64url');
    const channelID = request.url?.slice(1) ?? '';
    const isKnown = state.channels.has(channelID);
    state.posted++;
    if (browser && isKnown) {
      const headers = { encoding: request.headers['content-encoding'] };
      send(browser, {
        messageType: 'notification',
        channelID,
        version: randomUUID(),
        data,
        headers,
      });
    }
    response.writeHead(isKnown ? 201 : 410).end();
  });
  const origin = `https://${await listen(secure)}`;

  function answer(socket: Duplex, { messageType, uaid, channelID = '' }: Request) {
    if (messageType === 'hello') {
      send(socket, { messageType, status: 200, uaid: uaid || randomUUID(), use_webpush: true });
      state.isConnected = true;
    } else if (messageType === 'register') {
      state.channels.add(channelID);
      send(socket, { messageType, status: 200, channelID, pushEndpoint: `${origin}/${channelID}` });
    } else if (messageType === 'unregister') {
      state.channels.delete(channelID);
      send(socket, { messageType, status: 200, channelID });
    } else if (messageType === 'ack') {
      state.acknowledged++;
    }
  }

  const plain = createServer().on('upgrade', ({ headers }, socket) => {
    const accept = createHash('sha1')
      .update(headers['sec-websocket-key'] + GUID)
      .digest('base64');
    socket.on('error', () => undefined);
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
        `Sec-WebSocket-Protocol: push-notification\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
    );
    browser = socket;
    receive(socket, (request) => answer(socket, request));
  });

  const preferences = {
    'dom.push.serverURL': `ws://${await listen(plain)}/`,
    'dom.push.connection.enabled': true,
    'dom.push.testing.allowInsecureServerURL': true,
    'dom.push.testing.ignorePermission': true,
    'permissions.default.desktop-notification': 1,
    'alerts.useSystemBackend': false,
  };
  const stop = () => {
    browser?.destroy();
    plain.close();
    secure.close();
    rmSync(folder, { recursive: true });
  };
  return { state, preferences, stop, egress: { ca, allow_networks: ['127.0.0.1/32'] } };
}
