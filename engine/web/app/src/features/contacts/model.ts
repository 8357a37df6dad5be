// Contacts and groups, as the list, the search and the completion of recipients need them.

import { fold } from '@/i18n';
import { sharerOf, type Collection, type Stored } from '@/dav/client';
import { textOf, type Component } from '@/dav/lines';
import * as V from './vcard';

export interface Contact extends Stored {
  card: Component;
  /** The `id` of the address book. */
  book: string;
  uid: string;
  name: string;
  emails: string[];
  /** All that a search looks through, after `fold`. */
  words: string;
}

/**
 * A card that lists its members, or else a category that its members name. A group lies either in
 * the user's books or in one shared book, so a change to it never needs the rights on another.
 */
export interface Group {
  key: string;
  name: string;
  card?: Contact;
  /** The shared book that it lies in. */
  shared?: Collection;
  members: Contact[];
}

export interface Books {
  books: Collection[];
  /** Sorted by name. */
  contacts: Contact[];
  groups: Group[];
}

const SEARCHED = ['FN', 'N', 'NICKNAME', 'ORG', 'TITLE', 'EMAIL', 'TEL', 'ADR', 'NOTE'];
/** Categories that Google adds to the cards that it exports. */
const SYSTEM_CATEGORIES = ['myContacts', 'starred'];
const collator = new Intl.Collator(undefined, { sensitivity: 'base', numeric: true });
const byName = (a: { name: string }, b: { name: string }) => collator.compare(a.name, b.name);

export function toContact(stored: Stored, book: string): Contact | undefined {
  const [card] = V.parseCards(stored.text);
  if (!card) return undefined;
  const values = card.lines
    .filter(({ name }) => SEARCHED.includes(name))
    .map(({ name, value }) => (name === 'TEL' ? value.replace(/[^\d+]/g, '') : value));
  return {
    ...{ ...stored, card, book, uid: V.uidOf(card), name: V.displayName(card) },
    emails: V.readList(card, 'emails').map(({ parts }) => parts[0]),
    words: fold(values.join(' ')),
  };
}

/** Whether a contact is in one of the user's own books. */
export const isPersonal = ({ book }: Contact) =>
  book !== 'collected' && book !== 'directory' && !sharerOf(book);
export const hasEmail = ({ emails }: Contact, email: string) =>
  emails.some((own) => own.toLowerCase() === email.toLowerCase());

const contactsAmong = (cards: Contact[]) =>
  cards.filter(({ card }) => !V.isGroup(card)).sort(byName);

function groupsAmong(cards: Contact[]): Group[] {
  const contacts = contactsAmong(cards);
  const byUid = new Map(contacts.map((contact) => [contact.uid, contact]));
  const member = (uid: string) =>
    byUid.get(uid) ??
    (uid.startsWith('mailto:') ? contacts.find((each) => hasEmail(each, uid.slice(7))) : undefined);
  const groups: Group[] = cards
    .filter(({ card }) => V.isGroup(card))
    .map((card) => {
      const members = [...new Set(V.membersOf(card.card).flatMap((uid) => member(uid) ?? []))];
      return { key: card.uid, name: card.name, card, members: members.sort(byName) };
    });
  const categories = new Map<string, Group>();
  for (const contact of contacts) {
    for (const name of new Set(V.categoriesOf(contact.card))) {
      if (SYSTEM_CATEGORIES.includes(name)) continue;
      const group = categories.get(name) ?? { key: `category:${name}`, name, members: [] };
      categories.set(name, group);
      group.members.push(contact);
    }
  }
  return [...groups, ...categories.values()].sort(byName);
}

export function organize(books: Collection[], cards: Contact[]): Books {
  const inShared = (shared: Collection) =>
    groupsAmong(cards.filter(({ book }) => book === shared.id)).map((group) => ({
      ...{ ...group, shared },
      key: `${shared.id}/${group.key}`,
    }));
  const own = groupsAmong(cards.filter(({ book }) => !sharerOf(book)));
  const groups = [...own, ...books.filter(({ owner }) => owner).flatMap(inShared)];
  return { books, contacts: contactsAmong(cards), groups };
}

export function search(contacts: Contact[], text: string) {
  const terms = fold(text).split(/\s+/);
  return contacts.filter(({ words }) => terms.every((term) => words.includes(term)));
}

/** The sets of the user's own contacts that share an address or a name. */
export function duplicates(contacts: Contact[]): Contact[][] {
  const sets = new Map<string, Contact[]>();
  const keysOf = ({ name, emails }: Contact) => [name, ...emails].filter(Boolean).map(fold);
  for (const contact of contacts.filter(isPersonal)) {
    const joined = [...new Set(keysOf(contact).flatMap((key) => sets.get(key) ?? [])), contact];
    for (const key of joined.flatMap(keysOf)) sets.set(key, joined);
  }
  return [...new Set(sets.values())].filter((set) => set.length > 1);
}

export interface Suggestion {
  key: string;
  kind: 'contact' | 'group' | 'collected' | 'directory';
  name: string;
  /** Those of a group's members, or else one. */
  addresses: { name: string | null; email: string }[];
}

const RANKS = { contact: 0, group: 0, directory: 1, collected: 2 };

export const addressOf = ({ name }: Contact, email: string) => ({
  name: name && name !== email ? name : null,
  email,
});

export const addressesOf = (contacts: Contact[]) =>
  contacts.flatMap((contact) => contact.emails.slice(0, 1).map((one) => addressOf(contact, one)));

/** The recipients with a word that begins with each word of `text`. No address comes twice. */
export function suggest({ contacts, groups }: Books, text: string, limit: number): Suggestion[] {
  const terms = fold(text).split(/\s+/).filter(Boolean);
  if (terms.length === 0) return [];
  const matches = (...texts: string[]) => {
    const whole = fold(texts.join(' '));
    const words = [...whole.split(' '), ...whole.split(/[^\p{L}\p{N}]+/u), ...whole.split('@')];
    return terms.every((term) => words.some((word) => word.startsWith(term)));
  };
  const found: Suggestion[] = groups
    .filter(({ name }) => matches(name))
    .map(({ key, name, members }) => ({
      key,
      name,
      kind: 'group',
      addresses: addressesOf(members),
    }));
  for (const contact of search(contacts, text)) {
    const { name, book, card } = contact;
    const kind = book === 'collected' || book === 'directory' ? book : 'contact';
    for (const email of contact.emails) {
      if (!matches(name, email, textOf(card, 'NICKNAME'))) continue;
      found.push({ key: email.toLowerCase(), kind, name, addresses: [addressOf(contact, email)] });
    }
  }
  const seen = new Set<string>();
  return found
    .sort((a, b) => RANKS[a.kind] - RANKS[b.kind])
    .filter(({ key, addresses }) => addresses.length > 0 && !seen.has(key) && seen.add(key))
    .slice(0, limit);
}
