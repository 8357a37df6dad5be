// The import of contacts. For a CSV file, the user can correct the meaning of each column.

import type { Collection } from '@/dav/client';
import { ImportDialog, type Item } from '@/dav/Import';
import { serialize, type Component } from '@/dav/lines';
import { useT } from '@/i18n';
import { Checkbox, Select } from '@/ui';
import { useMemo, useState } from 'react';
import { currentBooks } from './books';
import * as C from './columns';
import { cardsOf, parseCsv } from './csv';
import { isPersonal, type Books } from './model';
import * as V from './vcard';

/** Further columns keep the meaning that was guessed. */
const SHOWN_COLUMNS_MAX = 200;
const SAMPLE_MAX_CHARS = 80;

const isVcard = (text: string) => /^BEGIN:VCARD/im.test(text);

/** A card is known by its UID, or by its name together with all its addresses and numbers. */
function itemsOf(cards: Component[], { contacts, groups }: Books): Item[] {
  const own = [...contacts, ...groups.flatMap(({ card }) => card ?? [])].filter(isPersonal);
  const reach = (card: Component) =>
    [...V.readList(card, 'emails'), ...V.readList(card, 'phones')].map(({ parts }) => parts[0]);
  const keysOf = (card: Component) => [
    V.uidOf(card),
    [V.displayName(card), ...reach(card).sort()].join('\n').toLowerCase(),
  ];
  const keys = new Set(own.flatMap(({ card }) => keysOf(card)));
  return cards.map((card) => ({
    name: V.displayName(card),
    detail: reach(card).join(', '),
    text: serialize(card),
    known: keysOf(card).some((key) => keys.has(key)),
  }));
}

function messageOf(field: C.Field) {
  if (C.ADDRESS_PARTS.includes(field)) return `contacts-part-${field}`;
  const isPlain = field in V.LISTS || ['birthday', 'note', 'groups'].includes(field);
  return isPlain ? `contacts-${field}` : `contacts-field-${field}`;
}

function Columns(props: { text: string; count: number; onChange: (cards: Component[]) => void }) {
  const [t, table] = [useT(), useMemo(() => parseCsv(props.text), [props.text])];
  const [mapping, setMapping] = useState(() => C.guessMapping(table));
  const change = (next: C.Mapping) => (setMapping(next), props.onChange(cardsOf(table, next)));
  const { columns, hasHeadings, isDayFirst } = mapping;
  const rows = table.slice(Number(hasHeadings));
  const options = ['skip' as const, ...C.FIELDS.filter((field) => field !== 'skip')].flatMap(
    (field) =>
      C.kindsOf(field).map((kind) => ({
        value: `${field}:${kind}`,
        label: t(messageOf(field)) + (kind && ` (${t(`contacts-kind-${kind}`).toLowerCase()})`),
      })),
  );
  const choose = (index: number, value: string) => {
    const [field, kind] = value.split(':') as [C.Field, string];
    change({ ...mapping, columns: columns.with(index, { field, kind }) });
  };
  const hasDates = columns.some(
    ({ field }, index) =>
      field === 'birthday' && rows.some((row) => C.SHORT_DATE.test(C.valueOf(row[index]))),
  );
  if (table.length === 0) return null;
  return (
    <>
      <p>{t('contacts-columns-help')}</p>
      <div className="contacts-columns" role="group" aria-label={t('contacts-columns')}>
        {columns.slice(0, SHOWN_COLUMNS_MAX).map(({ field, kind }, index) => {
          const sample = C.valueOf(rows.find((row) => C.valueOf(row[index]))?.[index]);
          return (
            sample && (
              <Select<string>
                key={index}
                label={
                  (hasHeadings && table[0][index]?.trim()) ||
                  t('contacts-column', { number: index + 1 })
                }
                help={sample.slice(0, SAMPLE_MAX_CHARS)}
                options={options}
                value={`${field}:${kind}`}
                onChange={(value) => choose(index, value)}
              />
            )
          );
        })}
      </div>
      <div className="stack gap-s">
        <Checkbox
          label={t('contacts-has-headings')}
          value={hasHeadings}
          onChange={(on) => change(C.guessMapping(table, on))}
        />
        {hasDates && (
          <Checkbox
            label={t('contacts-day-first')}
            value={isDayFirst}
            onChange={(on) => change({ ...mapping, isDayFirst: on })}
          />
        )}
      </div>
      {rows.length > props.count && (
        <p>{t('contacts-rows-skipped', { count: rows.length - props.count })}</p>
      )}
    </>
  );
}

export function ImportContacts(props: { collections: Collection[]; onClose: () => void }) {
  const [t, [books, setBooks]] = [useT(), useState<Books>()];
  const read = async (text: string) => {
    const current = await currentBooks();
    setBooks(current);
    return itemsOf(
      isVcard(text) ? V.parseCards(text).map(V.complete) : cardsOf(parseCsv(text)),
      current,
    );
  };
  return (
    <ImportDialog
      {...props}
      title={t('contacts-import')}
      help={t('contacts-import-help')}
      accept=".vcf,.vcard,.csv,.tsv,.txt"
      read={read}
      options={(text, items, replace) =>
        books &&
        !isVcard(text) && (
          <Columns
            text={text}
            count={items.length}
            onChange={(cards) => replace(itemsOf(cards, books))}
          />
        )
      }
    />
  );
}
