import { translate } from '@/i18n';
import type { Collection } from './client';

/** The names that the server gives its collections, in English. */
const SERVER_NAMES: Record<string, string> = {
  Contacts: 'book',
  Calendar: 'calendar',
  'Collected recipients': 'collected',
};

export const isBuiltIn = ({ id }: Collection) => ['default', 'collected', 'directory'].includes(id);

export function nameOf(collection: Collection) {
  const key = collection.id === 'directory' ? 'directory' : SERVER_NAMES[collection.name];
  return key && isBuiltIn(collection) ? translate(`dav-name-${key}`) : collection.name;
}
