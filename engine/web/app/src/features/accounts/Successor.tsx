// The part of the deletion dialog that shows what leads to the accounts, and offers a successor.

import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { AddressField } from '@/ui';
import { useState } from 'react';

/** The most references that are listed. */
const SHOWN = 12;

export function References({ references }: { references: Schemas['AccountReference'][] }) {
  const t = useT();
  const lines = [
    ...new Set(references.map(({ kind, name }) => t(`accounts-reference-${kind}`, { name }))),
  ];
  return (
    <>
      <p>{t('accounts-references')}</p>
      <ul>
        {lines.slice(0, SHOWN).map((line) => (
          <li key={line}>{line}</li>
        ))}
        {lines.length > SHOWN && <li>{t('accounts-more', { count: lines.length - SHOWN })}</li>}
      </ul>
    </>
  );
}

interface Props {
  /** The addresses of the accounts that are deleted. */
  leaving: string[];
  /** Receives the address of the successor, or an empty text. */
  onChange: (address: string) => void;
}

export function Successor({ leaving, onChange }: Props) {
  const t = useT();
  const [chosen, setChosen] = useState('');
  return (
    <AddressField
      name="successor"
      label={t('accounts-successor')}
      help={t('accounts-successor-help')}
      placeholder={t('accounts-successor-none')}
      offer="accounts"
      except={leaving}
      value={chosen}
      onChange={(address) => {
        setChosen(address);
        onChange(address.trim());
      }}
    />
  );
}
