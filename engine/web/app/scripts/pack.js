// Runs after `vite build`. Adds a gzip and a Brotli copy of each asset, which the server sends as
// they are, writes the service worker, and fails if the first screen loads more script than its
// budget.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, gzipSync } from 'node:zlib';

const FIRST_SCREEN_MAX_BYTES = 200_000;
// A lower memLevel makes shorter blocks, each with its own codes. That suits a bundle of many modules.
const GZIP_OPTIONS = { level: 9, memLevel: 6 };

const dist = new URL('../dist/', import.meta.url);
const sizes = new Map();
for (const name of readdirSync(new URL('assets', dist)).filter(
  (file) => !/\.(gz|br)$/.test(file),
)) {
  const content = readFileSync(new URL(`assets/${name}`, dist));
  writeFileSync(new URL(`assets/${name}.br`, dist), brotliCompressSync(content));
  const packed = gzipSync(content, GZIP_OPTIONS);
  writeFileSync(new URL(`assets/${name}.gz`, dist), packed);
  sizes.set(`assets/${name}`, packed.length);
}

const assets = [...sizes.keys()].map((name) => `/${name}`).sort();
const worker = readFileSync(new URL('../src/worker.js', import.meta.url));
// The worker stores responses with their headers, so a change in the server's policies counts too.
const others = ['index.html', '../../src/lib.rs'].map((name) => readFileSync(new URL(name, dist)));
const id = createHash('sha256').update([assets, worker, others].join()).digest('hex').slice(0, 16);
writeFileSync(
  new URL('worker.js', dist),
  `const RELEASE = ${JSON.stringify({ id, assets })};\n\n${worker}`,
);

const manifest = JSON.parse(readFileSync(new URL('.vite/manifest.json', dist)));
rmSync(new URL('.vite', dist), { recursive: true });

const loaded = new Set();
function load(key) {
  if (loaded.has(key)) return;
  loaded.add(key);
  manifest[key].imports?.forEach(load);
}
// The sign-in, in the language with the longest messages.
const sizeOf = (key) => sizes.get(manifest[key].file);
const messages = Object.keys(manifest).filter((key) => /virtual:texts\/.*\/public$/.test(key));
['index.html', messages.sort((a, b) => sizeOf(b) - sizeOf(a))[0]].forEach(load);
Object.keys(manifest)
  .filter((key) => key.endsWith('/SignIn.tsx'))
  .forEach(load);
const total = [...loaded].reduce((sum, key) => sum + sizeOf(key), 0);
console.log(
  `The first screen loads ${total} bytes of compressed script, of ${FIRST_SCREEN_MAX_BYTES} allowed.`,
);
if (total > FIRST_SCREEN_MAX_BYTES) process.exit(1);
