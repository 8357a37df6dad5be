// A relay host for the tests that send mail to other servers.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { afterAll } from 'vitest';

/**
 * Starts a relay host that refuses `gone@` and defers `busy@`. Returns the settings of the section
 * `relay`, and the messages that the host has accepted.
 */
export async function useRelay() {
  const relayed: string[] = [];
  const server = createServer((socket) => {
    let data: string[] | undefined;
    const reply = (text: string) => socket.write(`${text}\r\n`);
    socket.on('error', () => undefined);
    reply('220 relay.example.net');
    const lines = createInterface({ input: socket, crlfDelay: Infinity });
    lines.on('error', () => undefined);
    lines.on('line', (line) => {
      if (data && line !== '.') return void data.push(line);
      if (data) relayed.push(data.join('\n'));
      data = line === 'DATA' ? [] : undefined;
      if (line.includes('<gone@')) reply('550 5.1.1 User unknown');
      else if (line.includes('<busy@')) reply('452 4.2.2 Mailbox full');
      else reply(data ? '354 Go on' : line === 'QUIT' ? '221 Bye' : '250 2.0.0 Ok');
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  afterAll(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { relay: { host, tls: 'none' }, relayed };
}
