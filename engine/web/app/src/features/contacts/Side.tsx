import * as Dav from '@/dav/client';
import { CollectionMenu, NameDialog, Section } from '@/dav/Frame';
import { serialize } from '@/dav/lines';
import { nameOf } from '@/dav/names';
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
        <span>{props.name}</span>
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
      onAction: () =>
        setNaming({
          title: group.name,
          name: group.name,
          save: (name) => A.renameGroup(group, name),
        }),
    },
    { label: t('delete'), icon: Trash2, danger: true, onAction: () => A.removeGroup(group) },
  ];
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
        {data.books.map((book) => (
          <Place
            key={book.id}
            id={`book:${book.id}`}
            current={current}
            icon={ICONS[book.id] ?? BookUser}
            name={nameOf(book)}
          >
            <CollectionMenu
              collection={book}
              onEdit={() => nameBook(book)}
              exports={exports(book)}
            />
          </Place>
        ))}
      </Section>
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
          >
            <ActionMenu
              label={t('actions-for', { name: group.name })}
              items={groupActions(group)}
            />
          </Place>
        ))}
      </Section>
      {naming && <NameDialog {...naming} onClose={() => setNaming(undefined)} />}
    </>
  );
}
