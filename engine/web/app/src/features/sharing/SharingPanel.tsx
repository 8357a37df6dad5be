// All grants of an account, for its owner and for administrators.

import { useGet } from '@/api';
import { administers, isOwner, useAccess, useParams } from '@/app';
import { isOwn as isOwnCollection, listCollections } from '@/dav/client';
import { nameOf as collectionName } from '@/dav/names';
import { folderName, useFolderOptions } from '@/features/owner/shared';
import { useT } from '@/i18n';
import { Button, Card, Dialog, Empty, Loaded, Select } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Plus, Users } from 'lucide-react';
import { useState } from 'react';
import { GrantForm } from './GrantForm';
import { keyOf, useGrants } from './grants';
import { GrantTable } from './GrantTable';
import type { Subject } from './rights';

interface Named {
  subject: Subject;
  name: string;
}

const HOMES = { calendar: 'calendars', 'address-book': 'addressbooks' } as const;

async function readCollections(kind: keyof typeof HOMES): Promise<Named[]> {
  return (await listCollections(HOMES[kind]))
    .filter((one) => isOwnCollection(one) && one.mayChange)
    .map((one) => ({
      subject: { kind, name: decodeURIComponent(one.id) },
      name: collectionName(one),
    }));
}

/** Only the owner can list the collections. Others know those that every account has. */
function useCollections(isOwn: boolean): Named[] {
  const t = useT();
  const { data } = useQuery({
    queryKey: ['dav', 'shareable'],
    queryFn: () => Promise.all([readCollections('calendar'), readCollections('address-book')]),
    enabled: isOwn,
  });
  if (isOwn && data) return data.flat();
  return [
    { subject: { kind: 'calendar', name: 'default' }, name: t('dav-name-calendar') },
    { subject: { kind: 'address-book', name: 'default' }, name: t('dav-name-book') },
  ];
}

function AddDialog(props: { account: string; collections: Named[]; onClose: () => void }) {
  const [t, { account, collections, onClose }] = [useT(), props];
  const folders = useFolderOptions().map(({ value, label }): Named => ({
    subject: { kind: 'folder', name: value },
    name: label,
  }));
  const whole: Named = { subject: { kind: 'mail' }, name: t('share-whole') };
  const [all, [key, setKey]] = [[whole, ...folders, ...collections], useState('mail')];
  const chosen = all.find(({ subject }) => keyOf(subject) === key);
  // A choice that has vanished must not turn into the whole mailbox.
  const [{ subject }, options] = [
    chosen ?? folders[0],
    all.map(({ subject: one, name }) => ({
      value: keyOf(one),
      label: name,
      group: one.kind === 'mail' ? undefined : t(`share-group-${one.kind}`),
    })),
  ];
  return (
    <Dialog title={t('share-add')} onClose={onClose}>
      <GrantForm
        {...{ account, subject }}
        onDone={onClose}
        actions={<Button onPress={onClose}>{t('cancel')}</Button>}
      >
        <Select
          label={t('share-what')}
          help={t(`share-about-${subject.kind}`)}
          value={keyOf(subject)}
          onChange={setKey}
          options={options}
        />
      </GrantForm>
    </Dialog>
  );
}

export function SharingPanel({ account }: { account: string }) {
  const [t, access, params] = [useT(), useAccess(), useParams()];
  const [isAdding, setAdding] = useState(false);
  const isOwn = isOwner(access, { account });
  const [query, collections] = [useGrants(account), useCollections(isOwn)];
  const domain = useGet('/accounts/{account}', { params: { path: { account } } }).data?.domain;
  const mayGrant = isOwn || administers(access, { domain: domain ?? params.domain });
  const nameOf = (subject: Subject) => {
    if (subject.kind === 'mail') return t('share-whole');
    if (subject.kind === 'folder') return folderName(subject.name);
    return collections.find((one) => keyOf(one.subject) === keyOf(subject))?.name ?? subject.name;
  };
  const add = mayGrant && (
    <Button variant="primary" icon={Plus} onPress={() => setAdding(true)}>
      {t('share-add')}
    </Button>
  );
  return (
    <Card flush title={t('share-list')} description={t('share-list-help')} actions={add}>
      <Loaded query={query}>
        {({ items }) =>
          items.length > 0 ? (
            <GrantTable {...{ account, mayGrant, nameOf }} rows={items} />
          ) : (
            <Empty icon={Users} title={t('share-empty')}>
              {t('share-empty-help')}
            </Empty>
          )
        }
      </Loaded>
      {isAdding && <AddDialog {...{ account, collections }} onClose={() => setAdding(false)} />}
    </Card>
  );
}
