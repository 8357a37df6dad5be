import { translate } from '@/i18n';
import { isBirthdays, sharerOf, type Collection } from './client';

/** The names that the server gives its collections, in English. */
const SERVER_NAMES: Record<string, string> = {
  Contacts: 'book',
  Calendar: 'calendar',
  Birthdays: 'birthdays',
  'Collected recipients': 'collected',
};

/** Whether every account has the collection. */
export const isBuiltIn = (collection: Collection) =>
  isBirthdays(collection) ||
  ['default', 'collected', 'directory'].includes(
    collection.id.slice(sharerOf(collection.id).length),
  );

export function nameOf(collection: Collection) {
  const key = collection.id === 'directory' ? 'directory' : SERVER_NAMES[collection.name];
  return key && isBuiltIn(collection) ? translate(`dav-name-${key}`) : collection.name;
}

/** A name, followed by the owner if it is that of something shared. */
export const withOwner = (name: string, collection?: Collection) =>
  collection?.owner?.[0] ? `${name} (${collection.owner[0]})` : name;

export const labelOf = (collection: Collection) => withOwner(nameOf(collection), collection);

/** The options of a `Select`. */
export const optionsOf = (collections: Collection[]) =>
  collections.map((each) => ({ value: each.href, label: labelOf(each) }));
