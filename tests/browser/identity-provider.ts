// Runs tests/clients/helpers/identity_provider.js, an oidc-provider on loopback, for the tests of
// one file.

// Debian packages: openssl

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll } from 'vitest';

const SCRIPT = fileURLToPath(new URL('../clients/helpers/identity_provider.js', import.meta.url));

export async function startIdentityProvider() {
  const folder = mkdtempSync(join(tmpdir(), 'oidc-'));
  // It ends when its standard input closes.
  const child = spawn(process.execPath, [SCRIPT, folder], { stdio: ['pipe', 'pipe', 'ignore'] });
  afterAll(() => {
    child.kill();
    rmSync(folder, { recursive: true });
  });
  const [line] = await once(child.stdout, 'data', { signal: AbortSignal.timeout(60_000) });
  return JSON.parse(String(line)) as { url: string; ca: string; secret: string };
}
