// A DKIM key that is valid for every domain, so that a test can send authenticated mail.

import { generateKeyPairSync } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll } from 'vitest';

export const { privateKey, publicKey } = generateKeyPairSync('rsa', {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'spki', format: 'der' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
});

/** A name server whose only records are that DKIM key. */
const dns = createSocket('udp4', (query, { port, address }) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const count = Number(/_domainkey/i.test(question.toString('latin1')));
  const header = Buffer.from([query[0], query[1], 0x81, 0x80, 0, 1, 0, count, 0, 0, 0, 0]);
  const strings = `v=DKIM1; k=rsa; p=${publicKey.toString('base64')}`.match(/.{1,255}/g) ?? [];
  const data = [...strings].flatMap((text) => [text.length, ...Buffer.from(text)]);
  const txt = [0xc0, 12, 0, 16, 0, 1, 0, 0, 0, 60, data.length >> 8, data.length & 255, ...data];
  dns.send(Buffer.concat([header, question, Buffer.from(count ? txt : [])]), port, address);
});
await once(dns.bind(0, '127.0.0.1'), 'listening');
afterAll(() => void dns.close());

/** The settings of a filter that takes the tests for outside clients, and asks that name server. */
export const FILTER = {
  allow_clients: [],
  greylist: false,
  dns: [`127.0.0.1:${dns.address().port}`],
};
