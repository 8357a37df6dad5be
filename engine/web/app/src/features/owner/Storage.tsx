import { useGet } from '@/api';
import { useAccount, useIsOnlyMember } from '@/app';
import { ExportCard } from '@/features/import/cards';
import { DavImportCard } from '@/features/import/DavImport';
import { FileImportCard } from '@/features/import/FileImport';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Button,
  Card,
  confirm,
  DataTable,
  Empty,
  Loaded,
  Meter,
  Page,
  Row,
  toast,
} from '@/ui';
import { Trash2 } from 'lucide-react';
import {
  emptyMail,
  folderName,
  foldersOf,
  Messages,
  StorageMeter,
  useParamsOfAccount,
  type Mailbox,
} from './shared';

export default function Storage() {
  const isOnlyMember = useIsOnlyMember();
  const [t, f, params] = [useT(), useFormat(), useParamsOfAccount()];
  const mailboxes = useGet('/accounts/{account}/mailboxes', { params });
  const largest = useGet('/accounts/{account}/storage/largest', { params });
  const empty = <Empty title={t('own-storage-none')}>{t('own-storage-none-help')}</Empty>;
  return (
    <Page title={t('own-storage')} help={t('own-storage-help')}>
      <Loaded query={mailboxes}>
        {({ items, used_bytes, quota_bytes, messages, max_messages }) => (
          <>
            <Card>
              <StorageMeter used={used_bytes} quota={quota_bytes} />
              {max_messages != null && messages >= max_messages / 2 && (
                <Meter label={t('own-messages')} value={messages} max={max_messages} />
              )}
              <Row>
                <EmptyButton target="trash" name="Trash" folders={items} />
                <EmptyButton target="junk" name="Junk" folders={items} />
              </Row>
            </Card>
            <Card flush title={t('own-folders')}>
              <DataTable
                label={t('own-folders')}
                rows={foldersOf(items)}
                rowKey={(folder) => folder.name}
                defaultSort={{ sort: 'size', order: 'desc' }}
                columns={[
                  {
                    id: 'name',
                    header: t('own-folder'),
                    sortable: true,
                    value: ({ name }) => folderName(name),
                    cell: ({ name }) => folderName(name),
                  },
                  {
                    id: 'messages',
                    header: t('own-messages'),
                    align: 'end',
                    sortable: true,
                    value: (folder) => folder.messages,
                    cell: (folder) => f.number(folder.messages),
                  },
                  {
                    id: 'size',
                    header: t('size'),
                    align: 'end',
                    sortable: true,
                    value: (folder) => folder.bytes,
                    cell: (folder) => f.size(folder.bytes),
                  },
                ]}
                empty={empty}
              />
            </Card>
          </>
        )}
      </Loaded>
      <Card flush title={t('own-largest')} description={t('own-largest-help')}>
        <Loaded query={largest}>
          {({ items, complete }) => (
            <>
              {!complete && <Alert>{t('own-largest-incomplete')}</Alert>}
              {items.length > 0 ? <Messages label={t('own-largest')} rows={items} folder /> : empty}
            </>
          )}
        </Loaded>
      </Card>
      {!isOnlyMember && (
        <>
          <FileImportCard />
          <DavImportCard />
          <ExportCard />
        </>
      )}
    </Page>
  );
}

function EmptyButton({
  target,
  name,
  folders,
}: {
  target: 'trash' | 'junk';
  name: string;
  folders: Mailbox[];
}) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const folder =
    folders.find((one) => one.special_use === `\\${name}`) ??
    folders.find((one) => one.name === name);
  const [count, size, title] = [
    folder?.messages ?? 0,
    f.size(folder?.bytes ?? 0),
    t(`own-empty-${target}`),
  ];
  const empty = async () => {
    const body = `${t('own-empty-help', { count, size })} ${t('own-restorable')}`;
    if (await confirm({ title, body, action: t('delete'), danger: true })) {
      toast(t('own-emptied', { count: await emptyMail(account, { target }) }));
    }
  };
  return (
    <Button icon={Trash2} disabled={count === 0} onPress={empty}>
      {title} ({size})
    </Button>
  );
}
