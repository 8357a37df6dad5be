import { queryClient } from '@/api';
import { commit, creation, update } from '@/dav/client';
import { serialize } from '@/dav/lines';
import { loadAllMessages, translate } from '@/i18n';
import { toast } from '@/ui';
import { booksQuery, currentBooks } from './books';
import { hasEmail, isPersonal } from './model';
import { cardFor } from './vcard';

/** Whether an address is in an address book. One that was merely written to does not count. */
export async function isContact(email: string) {
  const { contacts } = await queryClient.fetchQuery(booksQuery);
  return contacts.some((contact) => contact.book !== 'collected' && hasEmail(contact, email));
}

/** Adds a correspondent to the default address book, in place of a collected entry. */
export async function addSender(sender: { name?: string | null; email: string }) {
  const [{ books, contacts }] = await Promise.all([currentBooks(), loadAllMessages()]);
  const known = contacts.filter((contact) => hasEmail(contact, sender.email));
  const own = known.find(isPersonal);
  if (own) return toast(translate('contacts-known', { name: own.name }), { tone: 'info' });
  const collected = known.find(({ book }) => book === 'collected');
  const isNamed = collected && collected.name !== collected.emails[0];
  const keep = creation(books[0].href, isNamed ? collected.text : serialize(cardFor(sender)));
  const undo = await commit([keep, ...(collected ? [update(collected)] : [])]);
  toast(translate('contacts-added', { name: sender.name || sender.email }), { undo });
}
