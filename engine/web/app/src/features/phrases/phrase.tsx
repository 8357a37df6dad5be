// Translates the texts that the server stores in English: the observations of the filter's checks,
// the events of the message log, and the details of the DNS check.
//
// As with gettext, the English text is the key. The first message of en.ftl that matches gives the
// values. A value whose name begins with `part` must be a phrase itself; any other is quoted as it
// is. A text that matches nothing, such as that of an operator's own rule, stays in English.

import { translate, useLanguage, type Translate } from '@/i18n';
import { Fragment } from 'react';
import english from './en.ftl?raw';

/** These bound the work, since a text can quote names from a message. */
const TEXT_MAX = 400;
const DEPTH_MAX = 5;
const NUMBERS = ['score', 'threshold', 'percent'];

/** Each phrase with its literal pieces, between which the values stand. */
export const PHRASES = [...english.matchAll(/^(phrase-\S+) = (.*)$/gm)].map(([, id, text]) => {
  const names = [...text.matchAll(/\{ \$(\w+) \}/g)].map((match) => match[1]);
  const pieces = text.split(/\{ \$\w+ \}/);
  const escaped = pieces.map((piece) => piece.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return { id, names, pieces, pattern: new RegExp(`^${escaped.join('(.+?)')}$`) };
});

/** Returns the translation of a text, or undefined if it is no known phrase. */
export function phrase(text: string, t: Translate = translate, depth = 0): string | undefined {
  if (text.length > TEXT_MAX || depth > DEPTH_MAX) return undefined;
  for (const { id, names, pattern } of PHRASES) {
    const found = pattern.exec(text)?.slice(1);
    if (!found) continue;
    const values: Record<string, string | number> = {};
    const isComplete = names.every((name, index) => {
      const value = name.startsWith('part') ? phrase(found[index], t, depth + 1) : found[index];
      if (value === undefined) return false;
      values[name] = NUMBERS.includes(name) && Number.isFinite(+value) ? +value : value;
      return true;
    });
    if (isComplete) return t(id, values);
  }
  return undefined;
}

/** Shows a text of the server, whose clauses are separated by semicolons. */
export function Phrase({ text }: { text: string }) {
  if (useLanguage() === 'en') return <bdi>{text}</bdi>;
  return text.split('; ').map((clause, index) => {
    const known = phrase(clause);
    return (
      <Fragment key={index}>
        {index > 0 && '\u00a0; '}
        <bdi lang={known ? undefined : 'en'}>{known ?? clause}</bdi>
      </Fragment>
    );
  });
}
