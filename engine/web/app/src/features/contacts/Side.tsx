import * as Dav from '@/dav/client';
import { CollectionMenu, Entry, NameDialog, Owner, Section } from '@/dav/Frame';
import { serialize } from '@/dav/lines';
import { nameOf, withOwner } from '@/dav/names';
import { compose } from '@/features/compose';
import { useT } from '@/i18n';
import { ActionMenu, Link } from '@/ui';
import {
  BookUser,
  Building2,
  History,
  Mail,
  Merge,
  Pencil,
  Plus,
  Tag,
  Trash2,
  UsersRound,
  type LucideIcon,
} from 'lucide-react';
import { useState, type ReactNode } from 'react';
import * as A from './actions';
import { addressesOf, type Books, type Group } from './model';
import { newGroup } from './vcard';

const ICONS: Partial<Record<string, LucideIcon>> = { collected: History, directory: Building2 };
type Naming = { title: string; name?: string; save: (name: string) => Promise<unknown> };

function Place(props: {
  id: string;
  current: string;
  icon: LucideIcon;
  name: string;
  /** The book that it is or lies in. */
  book?: Dav.Collection;
  children?: ReactNode;
}) {
  const { id } = props;
  return (
    <li>
      <Link
        to={id ? `/contacts?in=${encodeURIComponent(id)}` : '/contacts'}
        aria-current={id === props.current ? 'true' : undefined}
      >
        <props.icon aria-hidden />
        <Entry name={props.name}>
          <Owner collection={props.book} />
        </Entry>
      </Link>
      {props.children}
    </li>
  );
}

/** `current` is empty, `duplicates`, `book:ID` or `group:KEY`. */
export function Side({ data, current, home }: { data: Books; current: string; home: string }) {
  const t = useT();
  const [naming, setNaming] = useState<Naming>();
  const nameBook = (book?: Dav.Collection) =>
    setNaming({
      title: book ? nameOf(book) : t('contacts-new-book'),
      name: book && nameOf(book),
      save: (name) => Dav.saveCollection('addressbooks', { name }, book?.href),
    });
  const addGroup = () =>
    setNaming({
      title: t('contacts-new-group'),
      save: (name) => Dav.write(Dav.creation(home, serialize(newGroup(name)))),
    });
  const exports = (book: Dav.Collection) => {
    const contacts = () => data.contacts.filter((each) => each.book === book.id);
    const groups = data.groups.flatMap(({ card }) => (card?.book === book.id ? card : []));
    return [
      {
        label: t('contacts-export-vcard'),
        onAction: () => A.exportVcards(nameOf(book), [...contacts(), ...groups]),
      },
      { label: t('contacts-export-csv'), onAction: () => A.exportCsv(nameOf(book), contacts()) },
    ];
  };
  const groupActions = (group: Group) => [
    {
      label: t('contacts-write-group'),
      icon: Mail,
      onAction: () => compose({ mode: 'new', to: addressesOf(group.members) }),
    },
    {
      label: t('edit'),
      icon: Pencil,
      hidden: group.shared?.mayChange === false,
      onAction: () =>
        setNaming({
          title: group.name,
          name: group.name,
          save: (name) => A.renameGroup(group, name),
        }),
    },
    {
      label: t('delete'),
      icon: Trash2,
      danger: true,
      hidden: group.shared?.[group.card ? 'mayDelete' : 'mayChange'] === false,
      onAction: () => A.removeGroup(group),
    },
  ];
  const placeOf = (book: Dav.Collection) => (
    <Place
      key={book.id}
      id={`book:${book.id}`}
      current={current}
      icon={ICONS[book.id] ?? BookUser}
      name={nameOf(book)}
      book={book}
    >
      <CollectionMenu
        kind="address-book"
        collection={book}
        onEdit={() => nameBook(book)}
        exports={exports(book)}
      />
    </Place>
  );
  const shared = data.books.filter(({ owner }) => owner);
  return (
    <>
      <ul>
        <Place id="" current={current} icon={UsersRound} name={t('contacts-all')} />
        <Place id="duplicates" current={current} icon={Merge} name={t('contacts-duplicates')} />
      </ul>
      <Section
        title={t('contacts-books')}
        action={{ icon: Plus, label: t('contacts-new-book'), onPress: () => nameBook() }}
      >
        {data.books.filter(Dav.isOwn).map(placeOf)}
      </Section>
      {shared.length > 0 && <Section title={t('dav-shared')}>{shared.map(placeOf)}</Section>}
      <Section
        title={t('contacts-groups')}
        action={{ icon: Plus, label: t('contacts-new-group'), onPress: addGroup }}
      >
        {data.groups.map((group) => (
          <Place
            key={group.key}
            id={`group:${group.key}`}
            current={current}
            icon={Tag}
            name={group.name}
            book={group.shared}
          >
            <ActionMenu
              label={t('actions-for', { name: withOwner(group.name, group.shared) })}
              items={groupActions(group)}
            />
          </Place>
        ))}
      </Section>
      {naming && <NameDialog {...naming} onClose={() => setNaming(undefined)} />}
    </>
  );
}
