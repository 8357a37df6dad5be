// The user's cards, kept in memory. After the first read only changes are fetched (RFC 6578).

import { ApiError, queryClient } from '@/api';
import { hasCode, escapeXml, listCollections, report, unlessWithdrawn, xml } from '@/dav/client';
import type { Collection } from '@/dav/client';
import { organize, toContact, type Books, type Contact } from './model';

const FRESH_MS = 30_000;
/** The most answers into which the server may split the changes of one book. */
const ROUNDS_MAX = 1000;
const PROPERTIES = '<D:prop><D:getetag/><A:address-data/></D:prop>';

interface Copy {
  tag: string;
  token: string;
  cards: Map<string, Contact>;
}

const copies = new Map<string, Copy>();
let last: { state: string; books: Books } | undefined;

function changesSince({ href, id }: Collection, token: string) {
  if (id === 'directory')
    return report(href, xml('A:addressbook-query', `${PROPERTIES}<A:filter/>`));
  const since = `<D:sync-token>${escapeXml(token)}</D:sync-token><D:sync-level>1</D:sync-level>`;
  return report(href, xml('D:sync-collection', since + PROPERTIES), '0');
}

async function synchronize(book: Collection, old?: Copy): Promise<Copy> {
  if (old?.tag && old.tag === book.tag) return old;
  const copy = {
    tag: book.tag,
    token: old?.token ?? '',
    cards: new Map(old?.token ? old.cards : []),
  };
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const { objects, failed, token } = await changesSince(book, copy.token);
    for (const { href, status } of failed) if (status === 404) copy.cards.delete(href);
    for (const stored of objects) {
      const contact = toContact(stored, book.id);
      if (contact) copy.cards.set(stored.href, contact);
    }
    copy.token = token;
    if (!token || !failed.some(({ status }) => status === 507)) return copy;
  }
  throw new ApiError(0, { code: 'too-many' });
}

async function readBooks(): Promise<Books> {
  const books = await listCollections('addressbooks');
  const state = JSON.stringify(books);
  if (last?.state === state) return last.books;
  const read = async (book: Collection) => {
    const copy = await synchronize(book, copies.get(book.href)).catch((error: unknown) => {
      if (hasCode(error, 'dav-reload')) return synchronize(book);
      throw error;
    });
    copies.set(book.href, copy);
    return [...copy.cards.values()];
  };
  const cards = await Promise.all(books.map((book) => unlessWithdrawn(book, read(book))));
  for (const href of copies.keys()) {
    if (!books.some((book) => book.href === href)) copies.delete(href);
  }
  last = {
    state,
    books: organize(
      books,
      cards.flatMap((some) => some ?? []),
    ),
  };
  return last.books;
}

export const booksQuery = {
  queryKey: ['dav', 'books'],
  queryFn: readBooks,
  staleTime: FRESH_MS,
  structuralSharing: false,
};

export const currentBooks = () => queryClient.fetchQuery({ ...booksQuery, staleTime: 0 });
