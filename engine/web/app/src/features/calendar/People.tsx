// The fields that take addresses, with completion from the contacts and the directory.

import '@/dav/frame.css';
import { suggestRecipients } from '@/features/contacts/recipients';
import { useT } from '@/i18n';
import { Button, ListField, TextField, type FieldProps } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Plus } from 'lucide-react';

const SUGGESTIONS_MAX = 4;

function Suggestions(props: {
  typed: string;
  isWanted: (emails: string[]) => boolean;
  onPick: (emails: string[]) => void;
}) {
  const { typed } = props;
  const { data = [] } = useQuery({
    queryKey: ['guests', typed],
    queryFn: () => suggestRecipients(typed, SUGGESTIONS_MAX),
    enabled: typed !== '',
  });
  return data.map(({ key, name, addresses }) => {
    const emails = addresses.map(({ email }) => email);
    return (
      props.isWanted(emails) && (
        <Button key={key} small icon={Plus} onPress={() => props.onPick(emails)}>
          <span className="pim-line">
            {name} {emails.length === 1 && <span className="muted">{emails[0]}</span>}
          </span>
        </Button>
      )
    );
  });
}

export function GuestsField(props: Omit<FieldProps<string[]>, 'label'>) {
  const [t, guests] = [useT(), props.value];
  return (
    <div className="stack gap-s">
      <ListField
        {...props}
        offer="none"
        label={t('calendar-guests')}
        help={t('calendar-guests-help')}
      />
      <Suggestions
        typed={guests.at(-1) ?? ''}
        isWanted={(emails) => emails.some((email) => !guests.includes(email))}
        onPick={(emails) => props.onChange([...new Set([...guests.slice(0, -1), ...emails])])}
      />
    </div>
  );
}

export function PersonField(props: FieldProps<string>) {
  return (
    <div className="stack gap-s">
      <TextField {...props} type="email" autoComplete="off" required autoFocus />
      <Suggestions
        typed={props.value}
        isWanted={(emails) => emails.length === 1 && emails[0] !== props.value}
        onPick={([email]) => props.onChange(email)}
      />
    </div>
  );
}
