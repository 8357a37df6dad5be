// A row of the composer that takes recipients.

import { PeopleInput } from '@/features/contacts/People';
import type { Address } from '@/jmap';
import { useId, type KeyboardEvent, type ReactNode } from 'react';
import { isValid } from './addresses';

interface RecipientsProps {
  name: string;
  label: string;
  value: Address[];
  typed: string;
  /** The addresses that the server has refused, in lower case. */
  refused: string[];
  autoFocus?: boolean;
  onChange: (value: Address[], typed: string) => void;
  children?: ReactNode;
}

function onKeyDown(event: KeyboardEvent<HTMLInputElement>) {
  // Enter must not send the message.
  if (event.key === 'Enter') event.preventDefault();
  if (event.key !== 'Tab' || event.shiftKey) return;
  // Text that follows is meant for the next field. Shift+Tab reaches the buttons in between.
  const row = event.currentTarget.closest('.composer-field');
  const next = row?.nextElementSibling?.querySelector('input');
  if (!next) return;
  event.preventDefault();
  next.focus();
}

export function Recipients(props: RecipientsProps) {
  const { name, value, typed, refused, autoFocus, onChange } = props;
  const id = useId();
  return (
    <div className="composer-field">
      <label htmlFor={id}>{props.label}</label>
      <PeopleInput
        {...{ value, typed, onChange }}
        className="recipients"
        input={{ id, name, autoFocus, onKeyDown }}
        isInvalid={(one) => !isValid(one) || refused.includes(one.email.toLowerCase())}
        skipsButtons
      />
      {props.children}
    </div>
  );
}
