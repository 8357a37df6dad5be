import type { Translate } from '@/i18n';
import { FluentBundle, FluentResource } from '@fluent/bundle';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import french from './fr.ftl?raw';
import { phrase, PHRASES } from './phrase';

const ENGINE = join(import.meta.dirname, '../../../../..');
const CRATES =
  'antispam api delivery dnscheck filter inbound mailstore net queue ../protocols/dkim';
const read = (path: string) => readFileSync(join(ENGINE, path), 'utf8');

const bundle = new FluentBundle('fr', { useIsolating: false });
bundle.addResource(new FluentResource(french));
const t: Translate = (id, values) => bundle.formatPattern(bundle.getMessage(id)!.value!, values);
const inFrench = (text: string) => phrase(text, t)?.replaceAll('\u00a0', ' ');

test.each([
  ['DMARC failed for a.example (p=reject)', 'échec de DMARC pour a.example (p=reject)'],
  [
    'SPF failed: a.example does not authorize this client (score 7.5, threshold 7)',
    'échec de SPF : a.example n’autorise pas ce serveur (score de 7,5, seuil de 7)',
  ],
  [
    'in an image, the text mentions weight loss [WEIGHT_LOSS: 1.5]',
    'dans une image, le texte mentionne la perte de poids [WEIGHT_LOSS : 1,5]',
  ],
  [
    'an attachment has a misleading double extension: a.pdf.exe [DOUBLE_EXTENSION: 3]',
    'une pièce jointe a une double extension trompeuse : a.pdf.exe [DOUBLE_EXTENSION : 3]',
  ],
  [
    '40 recipients received the image a.png, 2 users reported it as spam, and the sender is authenticated',
    '40 destinataires ont reçu l’image a.png, 2 utilisateurs ont fait un signalement de spam, et l’expéditeur est authentifié',
  ],
  [
    "filed into Bills and redirected to a@b.example by the account's Sieve script",
    'rangé dans Bills et transféré à a@b.example par les règles du compte',
  ],
  ['a rule of the operator: text [OWN: 1]', undefined],
])('%s', (text, expected) => expect(inFrench(text)).toBe(expected));

test('the server still writes each phrase', () => {
  const source = CRATES.split(' ')
    .flatMap((crate) =>
      readdirSync(join(ENGINE, crate, 'src'), { recursive: true })
        .filter((file) => /\.(rs|toml)$/.test(String(file)))
        .map((file) => read(`${crate}/src/${file}`)),
    )
    .join('\n');
  // The server may join two phrases with a comma that belongs to neither.
  const pieces = PHRASES.flatMap(({ pieces }) => pieces.map((piece) => piece.replace(/, $/, '')));
  expect(pieces.length).toBeGreaterThan(200);
  expect(pieces.filter((piece) => !source.includes(piece))).toEqual([]);
}, 60_000);

test('each scoring rule that the server ships has a phrase', () => {
  const texts = [
    ...read('filter/src/rules/rules.toml').matchAll(/^description = "(.*)"$/gm),
    // A rule without a score is never shown.
    ...read('filter/src/builtin_rules.rs').matchAll(/rule\("\w+", (?!0\.0)[-\d.]+, "(.*?)", \|/g),
    ...read('filter/src/phishing/checks.rs').matchAll(/"[A-Z_]+"\s+"(.*)",/g),
  ].map((match) => match[1]);
  expect(texts.length).toBeGreaterThan(120);
  expect(texts.filter((text) => !inFrench(text))).toEqual([]);
});
