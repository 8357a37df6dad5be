// A list of grants, each with its level and the button that revokes it.

import { useFormat, useT } from '@/i18n';
import { Badge, IconButton, Row, Select, Table, toast, type Column } from '@/ui';
import { BookUser, CalendarDays, Folder, Mails, X } from 'lucide-react';
import { grant, keyOf, revoke, subjectOf, useGranteeName, type Grant } from './grants';
import { lettersOf, levelOf, LEVELS, levelsOf, type Subject } from './rights';
import './sharing.css';

const ICONS = { mail: Mails, folder: Folder, calendar: CalendarDays, 'address-book': BookUser };

interface Props {
  account: string;
  rows: Grant[];
  /** False for a viewer who may only revoke. */
  mayGrant: boolean;
  /** Is given if the rows have different subjects. */
  nameOf?: (subject: Subject) => string;
}

function Access(props: { account: string; row: Grant; name: string; mayGrant: boolean }) {
  const [t, f, { account, row, name }] = [useT(), useFormat(), props];
  const { kind, grantee, rights } = row;
  const [level, isMail] = [levelOf(kind, rights), kind === 'mail' || kind === 'folder'];
  const allowed = lettersOf(kind, rights).map((letter) =>
    isMail ? t(`share-right-${letter}`) : t(`share-item-right-${letter}`),
  );
  // Mail programs and the command line can grant any letters.
  const custom = {
    value: '',
    label: t('share-custom', { rights }),
    help: allowed.length > 0 ? t('share-allows', { list: f.list(allowed) }) : t('share-no-effect'),
  };
  const options = levelsOf(kind).map((one) => ({
    value: LEVELS[one],
    label: t(`share-level-${one}`),
  }));
  const choose = async (chosen: string) => {
    if (!chosen) return;
    await grant(account, subjectOf(row), grantee, chosen);
    toast(t('saved'), { undo: () => grant(account, subjectOf(row), grantee, rights) });
  };
  return (
    <Select
      label={t('share-access-of', { name })}
      hideLabel
      disabled={!props.mayGrant || Boolean(row.inactive && row.inactive !== 'declined')}
      value={level ? LEVELS[level] : custom.value}
      options={level ? options : [custom, ...options]}
      onChange={choose}
    />
  );
}

export function GrantTable({ account, rows, mayGrant, nameOf }: Props) {
  const [t, granteeName] = [useT(), useGranteeName(account)];
  const rowName = (row: Grant) =>
    granteeName(row.grantee) + (nameOf ? ` (${nameOf(subjectOf(row))})` : '');
  const remove = async (row: Grant) => {
    await revoke(account, subjectOf(row), row.grantee);
    const undo = () => grant(account, subjectOf(row), row.grantee, row.rights);
    toast(t('share-revoked', { name: rowName(row) }), mayGrant ? { undo } : {});
  };
  const what: Column<Grant> = {
    id: 'subject',
    header: t('share-what'),
    cell: (row) => {
      const [Icon, kind] = [ICONS[row.kind], t(`share-kind-${row.kind}`)];
      return (
        <span className="share-subject" title={kind}>
          <Icon role="img" aria-label={kind} />
          <bdi>{nameOf?.(subjectOf(row))}</bdi>
        </span>
      );
    },
  };
  return (
    <Table<Grant>
      label={t('share-list')}
      rows={rows}
      rowKey={(row) => `${row.grantee} ${keyOf(subjectOf(row))}`}
      columns={[
        ...(nameOf ? [what] : []),
        {
          id: 'grantee',
          header: t('share-who'),
          cell: (row) => (
            <Row>
              {granteeName(row.grantee)}
              {row.inactive && <Badge tone="warning">{t(`share-inactive-${row.inactive}`)}</Badge>}
            </Row>
          ),
        },
        {
          id: 'rights',
          header: t('share-access'),
          cell: (row) => <Access {...{ account, row, mayGrant }} name={rowName(row)} />,
        },
      ]}
      rowButton={(row) => (
        <IconButton
          icon={X}
          label={t('remove-entry', { name: rowName(row) })}
          onPress={() => remove(row)}
        />
      )}
    />
  );
}
