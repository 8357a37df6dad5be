// Fails unless every npm package that can reach the bundle has a permissive licence. Tools, which
// are not distributed, may also have one whose conditions apply only to their own files.

import { readFileSync } from 'node:fs';

const PERMISSIVE = [
  '0BSD',
  'Apache-2.0',
  'BSD-2-Clause',
  'BSD-3-Clause',
  'ISC',
  'MIT',
  'MIT-0',
  'Unlicense',
];
const FOR_TOOLS = ['MPL-2.0', 'Python-2.0'];

const lock = JSON.parse(readFileSync(new URL('../../../../package-lock.json', import.meta.url)));
for (const [name, { license = 'no licence', dev }] of Object.entries(lock.packages)) {
  const allowed = dev ? [...PERMISSIVE, ...FOR_TOOLS] : PERMISSIVE;
  const choices = license.replace(/^\((.*)\)$/, '$1').split(' OR ');
  if (!choices.some((choice) => allowed.includes(choice))) {
    console.error(`${name}: ${license} is not allowed`);
    process.exitCode = 1;
  }
}
