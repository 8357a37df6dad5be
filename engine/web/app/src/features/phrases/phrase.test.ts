import type { Schemas } from '@/api';
import type { Translate } from '@/i18n';
import { FluentBundle, FluentResource } from '@fluent/bundle';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import english from './en.ftl?raw';
import french from './fr.ftl?raw';
import { phrase } from './phrase';

const ENGINE = join(import.meta.dirname, '../../../../..');
const FOLDERS = ['admin', 'cluster', 'hosting', 'mail', 'main', 'servers', 'state', 'types'];

const bundle = new FluentBundle('fr', { useIsolating: false });
bundle.addResource(new FluentResource(french));
const t: Translate = (id, values) => bundle.formatPattern(bundle.getMessage(id)!.value!, values);
const coded = (code: string, values: Record<string, Schemas['Phrase']> = {}) => ({ code, values });

test.each<[string, Schemas['Phrase']]>([
  [
    'échec de DMARC pour a.example (p=reject)',
    coded('dmarc-fail', { domain: 'a.example', policy: 'reject' }),
  ],
  [
    'échec de SPF : a.example n’autorise pas ce serveur (score de 7,5, seuil de 7)',
    coded('reason', {
      part: coded('spf-fail', { domain: 'a.example' }),
      score: '7.5',
      threshold: '7',
    }),
  ],
  [
    'dans une image, le texte mentionne la perte de poids [WEIGHT_LOSS : 1,5]',
    coded('rule', {
      part: coded('in-image', { part: coded('rule-WEIGHT_LOSS') }),
      rule: 'WEIGHT_LOSS',
      score: '1.5',
    }),
  ],
  [
    'rangé dans Bills and rejected et transféré à a@b.example par les règles du compte',
    coded('sieve', {
      part: {
        code: 'and',
        parts: [
          coded('filed', { name: 'Bills and rejected' }),
          coded('redirected', { address: 'a@b.example' }),
        ],
      },
    }),
  ],
  [
    'a rule of the operator [OWN : 1]',
    coded('rule', { part: 'a rule of the operator', rule: 'OWN', score: '1' }),
  ],
])('%s', (expected, of) => expect(phrase(of, t).replaceAll('\u00a0', ' ')).toBe(expected));

/** Returns the names of the values of a call of `phrase!`, from the text that follows its code. */
function namesIn(rest: string) {
  const names = [];
  let depth = 0;
  for (const [token, name] of rest.matchAll(/"[^"]*"|[()]|(\w+) =\s/g)) {
    depth += Number(token === '(') - Number(token === ')');
    if (depth < 0) break;
    if (name && depth === 0) names.push(name);
  }
  return names.sort();
}

test('each phrase of the server has a message with the same variables', () => {
  const source = FOLDERS.flatMap((folder) =>
    readdirSync(join(ENGINE, folder), { recursive: true })
      .filter((file) => String(file).endsWith('.rs'))
      .map((file) => readFileSync(join(ENGINE, folder, String(file)), 'utf8')),
  ).join('\n');
  const calls = [...source.matchAll(/phrase!\(\s*"([^"]+)"/g)];
  expect(calls.length).toBeGreaterThan(100);
  for (const { 0: start, 1: code, index } of calls) {
    const message = new RegExp(`^phrase-${code} = .*`, 'm').exec(english)?.[0];
    const variables = message && [...message.matchAll(/\{ \$(\w+) \}/g)].map(([, name]) => name);
    expect(namesIn(source.slice(index + start.length)), code).toEqual(
      variables && variables.sort(),
    );
  }
}, 60_000);
