// The import of a file, with a preview. It never replaces an object, and sends no mail to guests,
// so an import that was interrupted can be run again.

import { path, useAccess } from '@/app';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  attempt,
  Badge,
  Button,
  Dialog,
  FileField,
  Form,
  Link,
  Meter,
  Select,
  textOf,
  toast,
  useForm,
} from '@/ui';
import { Fragment, useEffect, useRef, useState, type ReactNode } from 'react';
import * as Dav from './client';
import { optionsOf } from './names';

const FILE_MAX_BYTES = 50 << 20;
const SHOWN_MAX = 50;
const PARALLEL = 4;
/** The errors that concern one object. Any other ends the import. */
const OWN_ERRORS = ['dav-invalid', 'dav-refused', 'too-large'];

export interface Item {
  name: string;
  detail: string;
  text: string;
  /** The user has it already. */
  known: boolean;
}

interface Props {
  title: string;
  help: string;
  accept: string;
  collections: Dav.Collection[];
  read: (text: string) => Item[] | Promise<Item[]>;
  /** Controls that change how the text of the file is read. */
  options?: (text: string, items: Item[], replace: (items: Item[]) => void) => ReactNode;
  onClose: () => void;
}

async function store(items: Item[], collection: string, goesOn: (done: number) => boolean) {
  const result = { count: 0, failed: [] as string[] };
  const one = async ({ name, text }: Item) => {
    try {
      await Dav.write(Dav.creation(collection, text), true);
      result.count++;
    } catch (error) {
      if (Dav.hasCode(error, 'dav-exists')) return;
      if (!OWN_ERRORS.some((code) => Dav.hasCode(error, code))) throw error;
      result.failed.push(`${name}: ${errorText(error)}`);
    }
  };
  for (let done = 0; done < items.length && goesOn(done); done += PARALLEL) {
    await Promise.all(items.slice(done, done + PARALLEL).map(one));
  }
  return result;
}

function Preview({ items }: { items: Item[] }) {
  const t = useT();
  const known = items.filter((item) => item.known).length;
  if (items.length === 0) return <Alert tone="warning">{t('dav-import-empty')}</Alert>;
  return (
    <>
      <p role="status">{t('dav-import-found', { count: items.length - known, known })}</p>
      <ul className="pim-preview" tabIndex={0} aria-label={t('dav-import-preview')}>
        {items.slice(0, SHOWN_MAX).map((item, index) => (
          <li key={index}>
            <span>
              {item.name} <span className="muted">{item.detail}</span>
            </span>
            {item.known && <Badge>{t('dav-import-known')}</Badge>}
          </li>
        ))}
        {items.length > SHOWN_MAX && <li>{t('dav-more', { count: items.length - SHOWN_MAX })}</li>}
      </ul>
    </>
  );
}

export function ImportDialog({ title, help, accept, collections, read, options, onClose }: Props) {
  const [t, { account }] = [useT(), useAccess()];
  const [chosen, setChosen] = useState<{
    file: File;
    text: string;
    number: number;
    items: Item[];
  }>();
  const [done, setDone] = useState(0);
  const [failed, setFailed] = useState<string[]>([]);
  const [isOpen, choices] = [useRef(true), useRef(0)];
  useEffect(() => {
    isOpen.current = true;
    return () => void (isOpen.current = false);
  }, []);
  const fresh = chosen?.items.filter(({ known }) => !known) ?? [];
  const form = useForm({
    initial: { into: collections[0]?.href ?? '' },
    guard: false,
    submit: ({ into }) =>
      Dav.changing(() => store(fresh, into, (n) => (setDone(n), isOpen.current))),
    onDone(result) {
      toast(t('dav-imported', { count: result.count }));
      if (result.failed.length > 0) setFailed(result.failed);
      else if (isOpen.current) onClose();
    },
  });
  const choose = async (file: File | null) => {
    if (file && file.size > FILE_MAX_BYTES) return toast(t('error-too-large'), { tone: 'danger' });
    const number = ++choices.current;
    const text = file ? await textOf(file) : '';
    const next = file ? { file, text, number, items: await read(text) } : undefined;
    if (number === choices.current) setChosen(next);
  };
  return (
    <Dialog title={title} onClose={onClose}>
      {failed.length > 0 ? (
        <>
          <Alert
            tone="danger"
            title={t('bulk-failed', { failed: failed.length, total: fresh.length })}
          >
            {failed.slice(0, SHOWN_MAX).map((text, index) => (
              <div key={index}>{text}</div>
            ))}
          </Alert>
          <Button onPress={onClose}>{t('close')}</Button>
        </>
      ) : (
        <Form form={form} submit={t('dav-import')} disabled={fresh.length === 0} onCancel={onClose}>
          <FileField
            {...{ help, accept }}
            label={t('dav-file')}
            value={chosen?.file ?? null}
            onChange={(file) => void attempt(() => choose(file))}
          />
          <Select
            {...form.field('into')}
            label={t('dav-import-into')}
            options={optionsOf(collections)}
          />
          {!chosen && account && (
            <p className="muted">
              {t('dav-import-server')}{' '}
              <Link to={path`/accounts/${account}/storage`}>{t('own-storage')}</Link>
            </p>
          )}
          {chosen && (
            <Fragment key={chosen.number}>
              {options?.(chosen.text, chosen.items, (items) => setChosen({ ...chosen, items }))}
              <Preview items={chosen.items} />
            </Fragment>
          )}
          {form.busy && (
            <Meter
              label={t('dav-import')}
              value={done}
              max={fresh.length}
              text={t('used-of', { used: done, total: fresh.length })}
            />
          )}
        </Form>
      )}
    </Dialog>
  );
}
