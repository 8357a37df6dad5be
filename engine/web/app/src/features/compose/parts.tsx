// The header fields of a composer, and its list of attachments.

import { useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import { accountOf, downloadUrl, maySendFrom, sharedAccounts } from '@/jmap';
import { attempt, Button, IconButton } from '@/ui';
import { CircleAlert, FileText, X } from 'lucide-react';
import { useId, useState } from 'react';
import { formatAddress, isSame } from './addresses';
import { refusedRecipients } from './checks';
import type { Composition } from './composition';
import { changeSender, identities } from './desk';
import { RECIPIENT_FIELDS, type RecipientField } from './draft';
import { Recipients } from './Recipients';

/** The identities to choose from. An address that a shared account has is offered only as its. */
function useSenders(chosenId: string) {
  sharedAccounts.use();
  const usable = identities.use().filter(({ id }) => maySendFrom(accountOf(id)));
  const shared = usable.filter(({ id }) => accountOf(id));
  return usable.filter(
    (one) =>
      one.id === chosenId || accountOf(one.id) || !shared.some((other) => isSame(one, other)),
  );
}

export function Header(props: { composition: Composition; onSubjectDone: () => void }) {
  const { composition } = props;
  const [t, id, { account }] = [useT(), useId(), useAccess()];
  const { draft, problem } = composition.state.use();
  const own = useSenders(draft.identityId);
  // A field that has been shown stays, also when it is emptied.
  const [shown, setShown] = useState<RecipientField[]>(['to']);
  const [asked, setAsked] = useState<RecipientField>();
  const filled = RECIPIENT_FIELDS.filter((name) => draft[name].length > 0 || draft.typed[name]);
  if (filled.some((name) => !shown.includes(name))) setShown([...shown, ...filled]);
  const current = own.find((one) => one.id === draft.identityId);
  // A subaddress, or the sender in the draft of another program, need not be an identity.
  const isListed =
    current && isSame(current, draft.from) && current.name === (draft.from.name ?? '');
  const choose = (chosen: string) => {
    const next = own.find((one) => one.id === chosen);
    if (next) void attempt(() => changeSender(composition, account, next));
  };
  const extras = RECIPIENT_FIELDS.filter((name) => !shown.includes(name)).map((name) => (
    <Button
      key={name}
      variant="ghost"
      small
      onPress={() => (setShown([...shown, name]), setAsked(name))}
    >
      {t(`compose-${name}`)}
    </Button>
  ));
  return (
    <div className="composer-fields">
      <div className="composer-field">
        <label htmlFor={`${id}-from`}>{t('compose-from')}</label>
        <select
          id={`${id}-from`}
          value={isListed ? draft.identityId : ''}
          onChange={({ target }) => choose(target.value)}
        >
          {!isListed && <option value="">{formatAddress(draft.from)}</option>}
          {own.map(({ id: key, name, email }) => (
            <option key={key} value={key}>
              {name ? `${name} <${email}>` : email}
            </option>
          ))}
        </select>
      </div>
      {RECIPIENT_FIELDS.filter((name) => shown.includes(name)).map((name) => (
        <Recipients
          key={name}
          name={name}
          label={t(`compose-${name}`)}
          value={draft[name]}
          typed={draft.typed[name]}
          refused={refusedRecipients(problem?.error)}
          autoFocus={name === asked}
          onChange={(list, text) =>
            composition.edit({ [name]: list, typed: { ...composition.draft.typed, [name]: text } })
          }
        >
          {name === 'to' && extras}
        </Recipients>
      ))}
      <div className="composer-field">
        <label htmlFor={`${id}-subject`}>{t('compose-subject')}</label>
        <input
          id={`${id}-subject`}
          name="subject"
          autoComplete="off"
          value={draft.subject}
          onChange={({ target }) => composition.edit({ subject: target.value })}
          onKeyDown={(event) => {
            const isPlain = !event.ctrlKey && !event.metaKey && !event.nativeEvent.isComposing;
            if (event.key === 'Enter' && isPlain) (event.preventDefault(), props.onSubjectDone());
          }}
        />
      </div>
    </div>
  );
}

/** Lists the files, and those images of the text that have no content yet. */
export function Attachments(props: { composition: Composition; onRemoved: () => void }) {
  const { composition } = props;
  const [t, f] = [useT(), useFormat()];
  const { draft, uploads } = composition.state.use();
  const listed = draft.attachments.filter(({ cid, blobId }) => !cid || !blobId);
  if (listed.length === 0) return null;
  return (
    <ul className="composer-files" aria-label={t('compose-attachments')}>
      {listed.map(({ key, name, size, type, blobId }) => {
        const isLost = !blobId && !(key in uploads);
        return (
          <li key={key} className={isLost ? 'lost' : undefined}>
            {isLost ? <CircleAlert aria-hidden /> : <FileText aria-hidden />}
            {blobId ? (
              <a href={downloadUrl({ blobId, name, type })} download={name} title={name}>
                {name}
              </a>
            ) : (
              <span title={name}>{name}</span>
            )}
            <small>{isLost ? t('compose-not-attached') : f.size(size)}</small>
            <IconButton
              icon={X}
              label={t('remove-entry', { name })}
              onPress={() => (composition.detach(key), props.onRemoved())}
            />
            {key in uploads && (
              <progress value={uploads[key]} aria-label={t('compose-uploading', { name })} />
            )}
          </li>
        );
      })}
    </ul>
  );
}
