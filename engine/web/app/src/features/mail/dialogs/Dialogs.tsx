// The dialogs of the mail screen, which are loaded when the first one opens.

import { saveMailSettings, useMailSettings } from '@/features/compose';
import { ShareDialog } from '@/features/sharing/ShareDialog';
import { loadAllMessages, useT } from '@/i18n';
import { downloadUrl, fetchOrFail } from '@/jmap';
import { Alert, attempt, Button, Checkbox, Dialog, Loaded, Pre, Switch } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { lazy, useState } from 'react';
import { mark } from '../actions';
import { emailOf } from '../cache';
import { Dot } from '../Labels';
import { sourceLink } from '../message/Message';
import { SHORTCUTS } from '../shortcuts';
import { closeDialog, useView, type DialogRequest, type Target } from '../view';
import { FolderForm, FolderPicker } from './folders';
import { SavedSearchForm } from './SavedSearch';
import { SearchForm } from './SearchForm';
import { SnoozeDialog } from './Snooze';

// It shows parts of the message log, in the words of the filter's screens.
const Why = lazy(async () => (await Promise.all([import('./Why'), loadAllMessages()]))[0]);
const Redirect = lazy(
  async () => (await Promise.all([import('./Redirect'), loadAllMessages()]))[0],
);

const SOURCE_MAX_BYTES = 512 * 1024;

function LabelsDialog({ target }: { target: Target }) {
  const [t, { labels }] = [useT(), useView().settings];
  const [choices, setChoices] = useState<Record<string, boolean>>({});
  const choose = (keyword: string, isSet: boolean) => {
    setChoices((all) => ({ ...all, [keyword]: isSet }));
    return mark(target, keyword, isSet).catch((error: unknown) => {
      setChoices((all) => ({ ...all, [keyword]: !isSet }));
      throw error;
    });
  };
  return (
    <Dialog title={t('wm-labels')} onClose={closeDialog}>
      <div className="stack gap-s">
        {labels.map(({ name, color, ...label }, index) => {
          const keyword = label.keyword.toLowerCase();
          const isSet = choices[keyword] ?? target.known.some((one) => one.keywords[keyword]);
          return (
            <div key={keyword} className="row">
              <Checkbox
                label={name}
                value={isSet}
                autoFocus={index === 0}
                onChange={(on) => choose(keyword, on)}
              />
              <Dot color={color} />
            </div>
          );
        })}
        {labels.length === 0 && <p>{t('wm-no-labels')}</p>}
      </div>
      <div className="form-actions">
        <Button variant="primary" onPress={closeDialog}>
          {t('done')}
        </Button>
        <Button to="/webmail/settings">{t('wm-edit-labels')}</Button>
      </div>
    </Dialog>
  );
}

/** Reads only the beginning, since the attachments may be large. */
async function readSource(blobId: string) {
  const response = await fetchOrFail(downloadUrl({ blobId }), { maxBytes: SOURCE_MAX_BYTES });
  return (await response.blob()).slice(0, SOURCE_MAX_BYTES).text();
}

function Source({ emailId }: { emailId: string }) {
  const [t, email] = [useT(), emailOf(emailId)];
  const blobId = email?.blobId ?? '';
  const query = useQuery({
    queryKey: ['source', blobId],
    queryFn: () => readSource(blobId),
    staleTime: 'static',
    gcTime: 0,
  });
  return (
    <Dialog title={t('wm-source')} onClose={closeDialog} wide>
      <Button icon={Download} {...sourceLink(email ?? {})}>
        {t('download')}
      </Button>
      {(email?.size ?? 0) > SOURCE_MAX_BYTES && <Alert>{t('wm-truncated')}</Alert>}
      <Loaded query={query}>{(text) => <Pre>{text}</Pre>}</Loaded>
    </Dialog>
  );
}

function Shortcuts() {
  const [t, isOn] = [useT(), useMailSettings().shortcuts];
  const choose = (shortcuts: boolean) => void attempt(() => saveMailSettings({ shortcuts }));
  return (
    <Dialog title={t('wm-shortcuts')} onClose={closeDialog} wide>
      <p>{t('wm-keys-list')}</p>
      <dl className="wm-keys">
        {SHORTCUTS.map(([keys, name]) => (
          <div key={name}>
            <dt>{t(`wm-key-${name}`)}</dt>
            <dd>
              {keys.map((key) => (
                <kbd key={key}>
                  {key.length > 1
                    ? t(`wm-keycap-${key.toLowerCase()}`)
                    : key.replace(/[A-Z]/, '⇧ $&')}
                </kbd>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      <Switch label={t('wm-keys-on')} value={isOn} onChange={choose} />
    </Dialog>
  );
}

export default function Dialogs({ request }: { request: DialogRequest }) {
  switch (request.kind) {
    case 'move':
    case 'copy':
      return <FolderPicker kind={request.kind} target={request.target} />;
    case 'go':
      return <FolderPicker kind="go" />;
    case 'folder':
      return <FolderForm {...request} />;
    case 'share':
      return <ShareDialog subject={request.subject} title={request.title} onClose={closeDialog} />;
    case 'labels':
      return <LabelsDialog target={request.target} />;
    case 'snooze':
      return <SnoozeDialog target={request.target} />;
    case 'source':
      return <Source emailId={request.emailId} />;
    case 'redirect':
      return <Redirect emailId={request.emailId} />;
    case 'why':
      return <Why emailId={request.emailId} />;
    case 'saved-search':
      return <SavedSearchForm saved={request.saved} />;
    case 'search':
      return <SearchForm />;
    case 'shortcuts':
      return <Shortcuts />;
  }
}
