// What several of the owner's screens need.

import { api, batch, call, useGet, type Schemas } from '@/api';
import { path, useAccess, useAccount, useIsOnlyMember, useIsOwner } from '@/app';
import { translate, useFormat, useT } from '@/i18n';
import { Alert, Button, Link, Meter, Muted, Table, Time } from '@/ui';

export type Account = Schemas['AccountDetails'];
export type Mailbox = Schemas['Mailbox'];

/** The name of the auto-reply that the out-of-office form edits. */
export const VACATION = 'vacation';

/** The path parameters of the account whose screen this is. */
export const useParamsOfAccount = () => ({ path: { account: useAccount() } });

export const useDetails = () => useGet('/accounts/{account}', { params: useParamsOfAccount() });

/** What the viewer may do. Permissions restrict only the owner, and the members of a team. */
export function useMay() {
  const [access, isOwner, isOnlyMember] = [useAccess(), useIsOwner(), useIsOnlyMember()];
  const own = (isOwner || isOnlyMember) && !access.operator ? access.permissions : undefined;
  return {
    switchServices: own?.switch_services ?? true,
    changeFilter: own?.change_filter ?? true,
    forwardOutside: own?.forward_outside ?? true,
    passMailOn: !isOnlyMember,
    aliases: own?.aliases ?? Infinity,
  };
}

export const setServices = (account: string, body: Schemas['ServicesUpdate']) =>
  call(api.PATCH('/accounts/{account}/services', { params: { path: { account } }, body }));

/** Deletes mail in as many requests as it takes, and returns the number of messages. */
export async function emptyMail(account: string, body: Schemas['EmptyMailboxes']) {
  let deleted = 0;
  await batch(async () => {
    for (let more = true; more;) {
      const part = await call(
        api.POST('/accounts/{account}/storage/empty', { params: { path: { account } }, body }),
      );
      deleted += part.deleted;
      more = part.more;
    }
  });
  return deleted;
}

/** Says that the settings on a screen have no effect, and offers to switch their service on. */
export function ServiceOff({ service }: { service: 'forward' | 'auto_reply' }) {
  const [t, account, may, { data }] = [useT(), useAccount(), useMay(), useDetails()];
  if (!data || data.services[service]) return null;
  const action = may.switchServices && (
    <Button small onPress={() => setServices(account, { [service]: true })}>
      {t('own-switch-on')}
    </Button>
  );
  return (
    <Alert tone="warning" action={action}>
      {t(`own-service-${service}-off`)} {!may.switchServices && t('own-forbidden')}
    </Alert>
  );
}

export function StorageMeter({
  used,
  quota,
  link,
}: {
  used: number;
  quota: number | null;
  link?: boolean;
}) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const text = quota ? t('used-of', { used: f.size(used), total: f.size(quota) }) : f.size(used);
  return (
    <>
      <Meter label={t('own-storage-used')} value={used} max={quota} text={text} />
      {quota !== null && used >= quota * 0.9 && (
        <Alert tone="warning">{t('own-storage-nearly-full')}</Alert>
      )}
      {link && <Link to={path`/accounts/${account}/storage`}>{t('own-storage-link')}</Link>}
    </>
  );
}

const STANDARD_FOLDERS = ['INBOX', 'Drafts', 'Sent', 'Archive', 'Junk', 'Trash'];
/** The folders that the webmail creates, and shows under a translated name. */
const WEBMAIL_FOLDERS = ['Snoozed', 'Templates'];
/** The server's own mailboxes and their labels. They take up space, but rules cannot use them. */
const HIDDEN_FOLDERS = new Map([
  ['#quarantine', 'quarantine-title'],
  ['#files', 'own-folder-files'],
]);

/** A folder's name, translated if it is one that the server or the webmail creates. */
export function folderName(name: string) {
  const label = HIDDEN_FOLDERS.get(name);
  if (label) return translate(label);
  const isKnown = STANDARD_FOLDERS.includes(name) || WEBMAIL_FOLDERS.includes(name);
  return isKnown ? translate(`own-folder-${name.toLowerCase()}`) : name;
}

/** The folders that can hold messages, the standard ones first. */
export function foldersOf(list: Mailbox[]) {
  const rank = ({ name }: Mailbox) =>
    STANDARD_FOLDERS.includes(name) ? STANDARD_FOLDERS.indexOf(name) : STANDARD_FOLDERS.length;
  return list.filter((folder) => folder.selectable).sort((a, b) => rank(a) - rank(b));
}

/** The options for choosing a folder. An account that has had no mail has the standard ones. */
export function useFolderOptions() {
  const { data } = useGet('/accounts/{account}/mailboxes', { params: useParamsOfAccount() });
  const names = foldersOf(data?.items ?? [])
    .map(({ name }) => name)
    .filter((name) => !HIDDEN_FOLDERS.has(name));
  return (names.length > 0 ? names : ['INBOX']).map((value) => ({
    value,
    label: folderName(value),
  }));
}

type Message = Schemas['MessageSummary'];

export function Messages({
  label,
  rows,
  folder,
}: {
  label: string;
  rows: Message[];
  folder?: boolean;
}) {
  const [t, f] = [useT(), useFormat()];
  return (
    <Table
      label={label}
      rows={rows}
      rowKey={(row) => `${row.uid} ${row.mailbox}`}
      columns={[
        {
          id: 'subject',
          header: t('own-field-subject'),
          cell: (row) => row.subject || <Muted>{t('own-no-subject')}</Muted>,
        },
        { id: 'from', header: t('own-field-sender'), cell: (row) => row.from },
        ...(folder
          ? [
              {
                id: 'folder',
                header: t('own-folder'),
                cell: (row: Message) => folderName(row.mailbox),
              },
            ]
          : []),
        { id: 'date', header: t('date'), cell: (row) => <Time value={new Date(row.time_ms)} /> },
        { id: 'size', header: t('size'), align: 'end', cell: (row) => f.size(row.size) },
      ]}
    />
  );
}

/** Warns of the forwards, members, copies and rules whose destination receives no mail. */
export function DeadDestinations() {
  const [t, names] = [useT(), useDetails().data?.dead_destinations ?? []];
  if (names.length === 0) return null;
  return <Alert tone="warning">{t('own-dead-destinations', { names: names.join(', ') })}</Alert>;
}
