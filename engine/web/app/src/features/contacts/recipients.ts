// What the composer asks of the contacts. Writing mail must work without them, so nothing throws.

import { queryClient } from '@/api';
import { commit, creation } from '@/dav/client';
import { serialize } from '@/dav/lines';
import { booksQuery, currentBooks } from './books';
import { hasEmail, suggest, type Suggestion } from './model';
import { cardFor } from './vcard';

export type { Suggestion };

/** The most recipients of one message that are recorded. */
const RECORDED_MAX = 50;

export const preloadRecipients = () => void queryClient.prefetchQuery(booksQuery);

/** Completes a name or an address from the contacts, groups, directory and collected recipients. */
export async function suggestRecipients(text: string, limit = 8): Promise<Suggestion[]> {
  try {
    const query = { ...booksQuery, revalidateIfStale: true };
    return suggest(await queryClient.ensureQueryData(query), text, limit);
  } catch {
    return [];
  }
}

/** Adds the addresses that are in no address book to the collected recipients. */
export async function recordRecipients(list: { name?: string | null; email: string }[]) {
  try {
    const { books, contacts } = await currentBooks();
    const collected = books.find(({ id }) => id === 'collected');
    const unknown = [...new Map(list.map((each) => [each.email.toLowerCase(), each])).values()]
      .filter(({ email }) => !contacts.some((contact) => hasEmail(contact, email)))
      .slice(0, RECORDED_MAX);
    if (!collected || unknown.length === 0) return;
    await commit(unknown.map((each) => creation(collected.href, serialize(cardFor(each)))));
  } catch {
    // The addresses are recorded with the next message to them.
  }
}
