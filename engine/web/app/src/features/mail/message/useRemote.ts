// Decides whether the remote images of a message load without being asked for.
//
// Anybody can write a contact's address into From, so a rule that depends on the sender applies only
// to an address that can be believed. A message that is suspected never tells its sender that it was read.

import { useQuery } from '@tanstack/react-query';
import { useView } from '../view';

export interface Trust {
  /** The address of the only author, in lower case, if it can be believed. */
  sender?: string;
  /** Whether the message is spam, or has a warning. */
  isSuspect: boolean;
}

/** Undefined while the contacts are read, which happens only if the message `hasRemote` images. */
export function useLoadsRemote({ sender, isSuspect }: Trust, hasRemote: boolean) {
  const { remoteContent, remoteContentSenders } = useView().settings;
  const isListed = sender !== undefined && remoteContentSenders.includes(sender);
  const isAllowed = !isSuspect && (isListed || remoteContent === 'always');
  const enabled = hasRemote && !isAllowed && remoteContent === 'contacts' && sender !== undefined;
  const contact = useQuery({
    queryKey: ['dav', 'is-contact', sender],
    queryFn: async () => (await import('@/features/contacts/sender')).isContact(sender ?? ''),
    enabled,
    gcTime: 0,
  });
  if (!enabled) return isAllowed;
  return contact.isLoading ? undefined : Boolean(contact.data);
}
