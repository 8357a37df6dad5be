// The fields that take people: recipients, guests and colleagues. They complete from the contacts,
// the groups and the directory.

import * as A from '@/features/compose/addresses';
import { useT } from '@/i18n';
import type { Address } from '@/jmap';
import { AddressField, EntriesInput } from '@/ui';
import type { Completion, EntriesProps, FieldProps, Offer, Syntax } from '@/ui';
import { UsersRound } from 'lucide-react';
import { useEffect, useState } from 'react';
import { suggestRecipients, type Suggestion } from './recipients';

const hasAddress = (text: string) => A.parseAddresses(text).some(A.isValid);

const PEOPLE: Syntax<Address> = {
  read: A.parseAddresses,
  split(text) {
    // A comma before the address is part of a name.
    const isEnded = /(@.*,|;)$/.test(text) || (text.endsWith(' ') && hasAddress(text));
    return isEnded && !A.isUnfinished(text) ? [A.parseAddresses(text), ''] : [[], text];
  },
  paste: (text) => (hasAddress(text) ? A.parseAddresses(text) : undefined),
  write: A.formatAddress,
  addressOf: ({ email }) => email.toLowerCase(),
};

/** The suggestions for a text. Those for an earlier text are never offered for it. */
function usePeople(typed: string): Completion<Address> {
  const [t, text] = [useT(), typed.trim()];
  const [found, setFound] = useState({ text: '', list: [] as Suggestion[] });
  useEffect(() => {
    let isCurrent = true;
    if (text) void suggestRecipients(text).then((list) => isCurrent && setFound({ text, list }));
    return () => void (isCurrent = false);
  }, [text]);
  const toOffer = ({ key, kind, name, addresses }: Suggestion): Offer<Address> => {
    const isGroup = kind === 'group';
    const detail = isGroup ? t('compose-members', { count: addresses.length }) : addresses[0].email;
    const label = name || detail;
    const mark = (
      <span className="avatar" data-initial={isGroup ? undefined : [...label][0]} aria-hidden>
        {isGroup && <UsersRound />}
      </span>
    );
    return { value: key, label, note: label === detail ? '' : detail, mark, entries: addresses };
  };
  return {
    offers: text && found.text === text ? found.list.map(toOffer) : [],
    // A complete address is taken as it was typed, although a longer one may begin with it.
    isFirstChosen: !hasAddress(text),
  };
}

/** A list of people, each of whom keeps the name with which it was chosen or typed. */
export function PeopleInput(props: EntriesProps<Address>) {
  const show = (one: Address) => (!props.isInvalid?.(one) && one.name) || one.email;
  return (
    <EntriesInput
      {...{ ...props, show }}
      input={{ ...props.input, inputMode: 'email' }}
      syntax={PEOPLE}
      completion={usePeople(props.typed)}
    />
  );
}

/** The address of one person. */
export function PersonField(props: FieldProps<string>) {
  const { offers, isFirstChosen } = usePeople(props.value);
  const single = offers
    .filter(({ entries }) => entries.length === 1 && entries[0].email !== props.value)
    .map((offer) => ({ ...offer, entries: [offer.entries[0].email] }));
  return (
    <AddressField {...props} completion={{ offers: single, isFirstChosen }} required autoFocus />
  );
}
