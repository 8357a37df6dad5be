import { collectionOf } from '@/dav/client';
import { labelOf } from '@/dav/names';
import { compose } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { ref, request, type Email, type GetResponse } from '@/jmap';
import { ActionMenu, Button, Link, Loaded } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Download, Mail, Minus, Pencil, Plus, Trash2, UserPlus } from 'lucide-react';
import type { ReactNode } from 'react';
import * as A from './actions';
import { Avatar } from './Avatar';
import { kindName } from './Editor';
import { addressesOf, isPersonal, type Books, type Contact } from './model';
import { addSender } from './sender';
import * as V from './vcard';

const RECENT_MAX = 5;
const ADDRESSES_SEARCHED = 4;

async function recentMail(emails: string[]) {
  const conditions = emails
    .slice(0, ADDRESSES_SEARCHED)
    .flatMap((one) => [{ from: one }, { to: one }, { cc: one }, { bcc: one }]);
  const sort = [{ property: 'receivedAt', isAscending: false }];
  const results = await request([
    ['Email/query', { filter: { operator: 'OR', conditions }, sort, limit: RECENT_MAX }],
    ['Email/get', { '#ids': ref(0, 'Email/query', '/ids'), properties: ['subject', 'receivedAt'] }],
  ]);
  return results
    .get<GetResponse<Email>>(1)
    .list.sort((a, b) => b.receivedAt.localeCompare(a.receivedAt));
}

function RecentMail({ emails }: { emails: string[] }) {
  const [t, f] = [useT(), useFormat()];
  const query = useQuery({ queryKey: ['recent-mail', emails], queryFn: () => recentMail(emails) });
  return (
    <div className="contact-mail">
      <h3>{t('contacts-recent')}</h3>
      <Loaded query={query}>
        {(list) =>
          list.length === 0 ? (
            <p className="muted">{t('contacts-no-mail')}</p>
          ) : (
            list.map(({ id, subject, receivedAt }) => (
              <Link key={id} to={`/webmail?email=${id}`}>
                <span className="pim-line">{subject || t('mail-no-subject')}</span>
                <span className="muted">{f.date(receivedAt)}</span>
              </Link>
            ))
          )
        }
      </Loaded>
    </div>
  );
}

function valueOf(list: V.List, parts: string[], name: string): ReactNode {
  const [value, city, region, code, country] = parts;
  if (list === 'addresses')
    return [value, `${code} ${city}`.trim(), region, country].filter(Boolean).join('\n');
  if (list === 'phones') return <a href={`tel:${value.replace(/[^\d+]/g, '')}`}>{value}</a>;
  if (list === 'links')
    return /^https?:\/\//i.test(value) ? (
      <a href={value} target="_blank" rel="noreferrer">
        {value}
      </a>
    ) : (
      value
    );
  const write = () => compose({ mode: 'new', to: [{ name, email: value }] });
  return (
    <a href={`mailto:${value}`} onClick={(event) => (event.preventDefault(), write())}>
      {value}
    </a>
  );
}

function Properties({
  contact,
  fields,
  more,
}: {
  contact: Contact;
  fields: V.Fields;
  more: [string, string][];
}) {
  const [t, f] = [useT(), useFormat()];
  const { birthday } = fields;
  const noYear = () =>
    new Date(`2000${birthday.slice(1)}`).toLocaleDateString(f.locale, {
      day: 'numeric',
      month: 'long',
      timeZone: 'UTC',
    });
  const rows: [string, ReactNode, string?][] = [
    ...V.entries(V.LISTS).flatMap(([list]) =>
      fields[list].map(({ kind, parts }): [string, ReactNode, string] => [
        t(`contacts-${list}`),
        valueOf(list, parts, contact.name),
        kind,
      ]),
    ),
    [t('contacts-field-nickname'), fields.nickname],
    [t('contacts-birthday'), birthday && (birthday.startsWith('-') ? noYear() : f.date(birthday))],
    [t('contacts-note'), fields.note],
    ...more,
  ];
  return (
    <dl className="contact-properties">
      {rows
        .filter(([, value]) => value)
        .map(([label, value, kind], index) => (
          <div key={index}>
            <dt>{label}</dt>
            <dd>
              {value}
              {kind && <span className="muted"> · {kindName(t, kind)}</span>}
            </dd>
          </div>
        ))}
    </dl>
  );
}

export function Details({
  contact,
  data,
  onEdit,
}: {
  contact: Contact;
  data: Books;
  onEdit: () => void;
}) {
  const t = useT();
  const fields = V.readFields(contact.card);
  const book = data.books.find(({ id }) => id === contact.book);
  const joined = data.groups.filter(({ members }) => members.includes(contact));
  const memberships = data.groups
    .filter(({ shared }) => shared?.id === (book?.owner && book.id))
    // Other programs look for the members of a group in the group's own book.
    .filter(
      (group) =>
        !group.card ||
        joined.includes(group) ||
        collectionOf(group.card.href) === collectionOf(contact.href),
    )
    .map((group) => {
      const isMember = joined.includes(group);
      const label = t(isMember ? 'contacts-leave' : 'contacts-join', { name: group.name });
      return {
        label,
        icon: isMember ? Minus : Plus,
        onAction: () => A.setMember(group, contact, !isMember),
      };
    });
  const [address] = addressesOf([contact]);
  return (
    <>
      <div className="contact-head">
        <Avatar name={contact.name} photo={fields.photo} large />
        <div>
          <h2>{contact.name}</h2>
          <p className="muted">{[fields.title, fields.organization].filter(Boolean).join(', ')}</p>
        </div>
      </div>
      <div className="row">
        {address && (
          <Button icon={Mail} onPress={() => compose({ mode: 'new', to: [address] })}>
            {t('contacts-write')}
          </Button>
        )}
        {book?.mayChange && (
          <Button icon={Pencil} onPress={onEdit}>
            {t('edit')}
          </Button>
        )}
        {address && !isPersonal(contact) && (
          <Button icon={UserPlus} onPress={() => addSender(address)}>
            {t('contacts-keep')}
          </Button>
        )}
        {book?.mayChange && <ActionMenu text={t('contacts-groups')} items={memberships} />}
        <ActionMenu
          label={t('actions-for', { name: contact.name })}
          items={[
            {
              label: t('contacts-export-vcard'),
              icon: Download,
              onAction: () => A.exportVcards(contact.name, [contact]),
            },
            {
              label: t('delete'),
              icon: Trash2,
              danger: true,
              hidden: !book?.mayDelete,
              onAction: () => A.remove(contact, data.groups),
            },
          ]}
        />
      </div>
      <Properties
        contact={contact}
        fields={fields}
        more={[
          [t('contacts-groups'), joined.map(({ name }) => name).join(', ')],
          [t('contacts-book'), book ? labelOf(book) : ''],
        ]}
      />
      {address && <RecentMail emails={contact.emails} />}
    </>
  );
}
