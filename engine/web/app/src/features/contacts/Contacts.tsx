// The contacts screen. The book or group, the search and the open contact are in the URL.

import { useSearchParams } from '@/app';
import { placesFor } from '@/dav/client';
import { Frame } from '@/dav/Frame';
import { useT } from '@/i18n';
import { Button, Empty, LoadError, Page, SearchBox, Skeleton } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { ArrowLeft, Merge, Plus, Upload, UsersRound } from 'lucide-react';
import { useMemo, useState, type ReactNode } from 'react';
import { merge } from './actions';
import { Avatar } from './Avatar';
import { booksQuery } from './books';
import './contacts.css';
import { Details } from './Details';
import { Editor } from './Editor';
import { ImportContacts } from './Import';
import { duplicates, isPersonal, search, type Books, type Contact } from './model';
import { Side } from './Side';
import * as V from './vcard';

const POLL_MS = 20_000;
const PAGE = 200;

function within({ contacts, groups }: Books, place: string, text: string) {
  if (place.startsWith('book:')) return contacts.filter(({ book }) => place === `book:${book}`);
  const group = groups.find(({ key }) => place === `group:${key}`);
  return group?.members ?? (text ? contacts : contacts.filter(isPersonal));
}

interface ListProps {
  /** The contacts, or else sets of duplicates, for which `onMerge` is given. */
  sets: Contact[][];
  current?: Contact;
  onOpen: (contact: Contact) => void;
  onMerge?: (set: Contact[]) => unknown;
}

function List({ sets, current, onOpen, onMerge }: ListProps) {
  const t = useT();
  const [limit, setLimit] = useState(PAGE);
  return (
    <ul>
      {sets.slice(0, limit).map((set) => (
        <li key={set[0].href} className={onMerge && 'contact-set'}>
          {set.map((contact) => (
            <button
              key={contact.href}
              type="button"
              className="contact-row"
              aria-current={contact === current || undefined}
              onClick={() => onOpen(contact)}
            >
              <Avatar name={contact.name} photo={V.readPhoto(contact.card)} />
              <span>
                <strong className="pim-line">{contact.name || t('contacts-unnamed')}</strong>
                <span className="pim-line muted">
                  {contact.emails.find((email) => email !== contact.name)}
                </span>
              </span>
            </button>
          ))}
          {onMerge && (
            <Button small icon={Merge} onPress={() => onMerge(set)}>
              {t('contacts-merge')}
            </Button>
          )}
        </li>
      ))}
      {sets.length > limit && (
        <li className="contact-set">
          <Button onPress={() => setLimit(limit + PAGE)}>{t('contacts-more')}</Button>
        </li>
      )}
    </ul>
  );
}

const idOf = (href: string) => href.split('/').slice(-2).join('/');

function Screen({ data, problem }: { data: Books; problem: ReactNode }) {
  const t = useT();
  const [{ in: place = '', q: text = '', card = '' }, change] = useSearchParams();
  const [shown, show] = useState<{ contact?: Contact } | 'import'>();
  const merges = place === 'duplicates';
  const sets = useMemo(() => {
    const found = search(within(data, place, text), text);
    return merges ? duplicates(found) : found.map((contact) => [contact]);
  }, [data, place, text, merges]);
  const current = data.contacts.find(({ href }) => idOf(href) === card);
  const isOpen = ({ id }: { id: string }) => Number(place === `book:${id}`);
  const books = data.books.filter(({ mayAdd }) => mayAdd).sort((a, b) => isOpen(b) - isOpen(a));
  const onClose = () => show(undefined);
  const side = (
    <>
      <Button variant="primary" icon={Plus} onPress={() => show({})}>
        {t('contacts-new')}
      </Button>
      <Side data={data} current={place} home={books[0].href} />
      <Button variant="ghost" icon={Upload} onPress={() => show('import')}>
        {t('contacts-import')}
      </Button>
    </>
  );
  const bar = (
    <>
      <div className="contact-search">
        <SearchBox
          label={t('contacts-search')}
          value={text}
          onChange={(q) => change({ q, card: '' }, Boolean(text))}
        />
      </div>
      <span className="pim-narrow">
        <Button variant="primary" icon={Plus} label={t('contacts-new')} onPress={() => show({})} />
      </span>
    </>
  );
  return (
    <Frame title={t('contacts-title')} side={side} bar={bar}>
      {problem}
      <div className={`contact-panes${current ? ' reading' : ''}`}>
        <div className="contact-list">
          {sets.length === 0 && (
            <Empty
              icon={UsersRound}
              title={t(text ? 'no-match' : merges ? 'contacts-no-duplicates' : 'contacts-empty')}
            />
          )}
          <List
            key={place}
            {...{ sets, current }}
            onOpen={({ href }) => change({ card: idOf(href) })}
            onMerge={merges ? (set) => merge(set, data.groups) : undefined}
          />
        </div>
        <div className="contact-details">
          <span className="contact-back">
            <Button small variant="ghost" icon={ArrowLeft} onPress={() => change({ card: '' })}>
              {t('back')}
            </Button>
          </span>
          {current ? (
            <Details contact={current} data={data} onEdit={() => show({ contact: current })} />
          ) : (
            <p className="muted contact-idle">
              {t('contacts-count', { count: sets.flat().length })}
            </p>
          )}
        </div>
      </div>
      {shown === 'import' ? (
        <ImportContacts collections={books} onClose={onClose} />
      ) : (
        shown && (
          <Editor
            {...shown}
            books={placesFor(
              books,
              data.books.find(({ id }) => id === shown.contact?.book),
            )}
            onClose={onClose}
            onSaved={(href) => (onClose(), change({ card: idOf(href) }))}
          />
        )
      )}
    </Frame>
  );
}

export default function Contacts() {
  const [t, query] = [useT(), useQuery({ ...booksQuery, staleTime: 0, refetchInterval: POLL_MS })];
  const problem = query.error && <LoadError error={query.error} retry={() => query.refetch()} />;
  if (query.data) return <Screen data={query.data} problem={problem} />;
  return problem ? <Page title={t('contacts-title')}>{problem}</Page> : <Skeleton />;
}
