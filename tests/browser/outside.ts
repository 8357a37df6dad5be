// An HTTPS server on the loopback, which stands for a site outside.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';

const MAKING = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=outside -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE`;

/** Runs it for the tests of this file. `egress` has the settings with which a node reaches it. */
export async function useOutside(answer: RequestListener) {
  const folder = mkdtempSync(join(tmpdir(), 'estafette-'));
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
  // Debian packages: openssl
  execFileSync('openssl', [...MAKING.split(' '), '-keyout', key, '-out', cert], {
    stdio: 'ignore',
  });
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterAll(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  return {
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    egress: { allow_networks: ['127.0.0.1/32'], ca: cert },
  };
}
