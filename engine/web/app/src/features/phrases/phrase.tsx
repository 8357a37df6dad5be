// Shows the texts that the server sends as codes and values: the observations of the filter's
// checks, the events of the message log, and the details of the DNS check.

import type { Schemas } from '@/api';
import { translate, useT, type Translate } from '@/i18n';

/** The values that are formatted as numbers of the language. */
const NUMBERS = ['score', 'threshold', 'percent'];

/** Puts a phrase into words. A literal, such as the text of an operator's rule, stays as it is. */
export function phrase(of: Schemas['Phrase'], t: Translate = translate): string {
  if (typeof of === 'string') return of;
  const id = `phrase-${of.code}`;
  if ('parts' in of) {
    // Fluent limits the length of a value, so the parts do not pass through it.
    const separator = t(id, { part: '', part2: '' });
    return of.parts.map((part) => phrase(part, t)).join(separator);
  }
  const values = Object.entries(of.values).map(([name, value]) => {
    const text = phrase(value, t);
    return [name, NUMBERS.includes(name) && Number.isFinite(+text) ? +text : text];
  });
  return t(id, Object.fromEntries(values));
}

export function Phrase({ of }: { of: Schemas['Phrase'] }) {
  return <bdi>{phrase(of, useT())}</bdi>;
}
