// The form of a contact. It saves only what the user changed, so all else in the card remains.

import * as Dav from '@/dav/client';
import { serialize } from '@/dav/lines';
import { optionsOf } from '@/dav/names';
import { useT, type Translate } from '@/i18n';
import {
  Button,
  Dialog,
  FileField,
  Form,
  IconButton,
  Select,
  TextArea,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import { Plus, X } from 'lucide-react';
import { useRef } from 'react';
import { Avatar, toPhoto } from './Avatar';
import type { Contact } from './model';
import * as V from './vcard';

type Values = V.Fields & { book: string };
const ADDRESS_PARTS = ['street', 'city', 'region', 'code', 'country'];
const TYPES = { emails: 'email', phones: 'tel', links: 'url' };
const blank = (list: V.List): V.Entry => ({
  kind: '',
  parts: list === 'addresses' ? ADDRESS_PARTS.map(() => '') : [''],
});

export const kindName = (t: Translate, kind: string) =>
  kind === '' || V.KINDS.includes(kind) ? t(`contacts-kind-${kind || 'other'}`) : kind;

function Entries({ form, list }: { form: FormState<Values>; list: V.List }) {
  const t = useT();
  const entries = form.values[list];
  const set = (index: number, changes: Partial<V.Entry>) =>
    form.set(list, entries.with(index, { ...entries[index], ...changes }));
  const kinds = list === 'phones' ? ['', 'cell', 'home', 'work', 'fax'] : ['', 'home', 'work'];
  return (
    <fieldset className="field contact-entries">
      <legend>{t(`contacts-${list}`)}</legend>
      {entries.map(({ kind, parts }, index) => {
        const name = `${t(`contacts-${list}`)} ${index + 1}`;
        const part = (at: number) => ({
          value: parts[at],
          onChange: (text: string) => set(index, { parts: parts.with(at, text) }),
          hideLabel: true,
        });
        return (
          <div key={index} className="contact-entry">
            <Select
              hideLabel
              label={t('contacts-kind', { name })}
              value={kind}
              onChange={(value) => set(index, { kind: value })}
              options={[...new Set([...kinds, kind])].map((value) => ({
                value,
                label: kindName(t, value),
              }))}
            />
            <div className="contact-parts">
              {list === 'addresses' ? (
                ADDRESS_PARTS.map((key, at) => {
                  const label = t(`contacts-part-${key}`);
                  const Input = at === 0 ? TextArea : TextField;
                  return (
                    <Input key={key} {...part(at)} label={label} placeholder={label} rows={2} />
                  );
                })
              ) : (
                <TextField {...part(0)} label={name} type={TYPES[list]} />
              )}
            </div>
            <IconButton
              icon={X}
              label={t('remove-entry', { name })}
              onPress={() => form.set(list, entries.toSpliced(index, 1))}
            />
          </div>
        );
      })}
      {form.errors[list] && (
        <p className="field-error" role="alert">
          {form.errors[list]}
        </p>
      )}
      <Button
        small
        variant="ghost"
        icon={Plus}
        onPress={() => form.set(list, [...entries, blank(list)])}
      >
        {t(`contacts-add-${list}`)}
      </Button>
    </fieldset>
  );
}

function Photo({ form }: { form: FormState<Values> }) {
  const t = useT();
  const { given, family, photo } = form.values;
  const choose = (file: File | null) =>
    file &&
    toPhoto(file).then(
      (jpeg) => form.set('photo', jpeg),
      () => form.setError('photo', t('contacts-bad-photo')),
    );
  return (
    <div className="contact-photo">
      <Avatar name={`${given} ${family}`} photo={photo} large />
      <FileField
        label={t('contacts-photo')}
        accept="image/*"
        value={null}
        onChange={choose}
        error={form.field('photo').error}
      />
      {photo && (
        <IconButton
          icon={X}
          label={t('contacts-remove-photo')}
          onPress={() => form.set('photo', '')}
        />
      )}
    </div>
  );
}

function validate(t: Translate, values: Values, initial: Values) {
  const emails = (of: Values) => of.emails.map(({ parts }) => parts[0]).filter(Boolean);
  const bad = emails(values).find(
    (each) => !/^\S+@\S+$/.test(each.trim()) && !emails(initial).includes(each),
  );
  return {
    given: !V.displayName(V.edit(V.newCard(), V.NO_FIELDS, values)).trim() && t('contacts-no-name'),
    birthday:
      values.birthday !== initial.birthday &&
      values.birthday &&
      !V.isBirthday(values.birthday) &&
      t('field-invalid'),
    emails: bad && t('contacts-bad-email', { email: bad }),
  };
}

interface Props {
  contact?: Contact;
  /** Those that the contact can be in. A new contact goes into the first. */
  books: Dav.Collection[];
  onSaved: (href: string) => void;
  onClose: () => void;
}

export function Editor({ contact, books, onSaved, onClose }: Props) {
  const t = useT();
  const latest = useRef<Dav.Stored | undefined>(contact);
  const before = contact ? V.readFields(contact.card) : V.NO_FIELDS;
  const initial: Values = contact
    ? { ...before, book: Dav.collectionOf(contact.href) }
    : { ...before, book: books[0].href, emails: [blank('emails')], phones: [blank('phones')] };
  const save = async ({ book, ...after }: Values) => {
    const base = latest.current;
    const text = serialize(V.edit(base ? V.parseCards(base.text)[0] : V.newCard(), before, after));
    try {
      const stored = (await Dav.write(base ? Dav.update(base, text) : Dav.creation(book, text)))
        .before as Dav.Stored;
      return Dav.collectionOf(stored.href) === book || !base
        ? stored.href
        : await Dav.move(stored.href, book);
    } catch (error) {
      // The conflict is reported. Saving again applies the changes to the newer version.
      if (base && Dav.hasCode(error, 'dav-conflict')) latest.current = await Dav.read(base.href);
      throw error;
    }
  };
  const form = useForm({
    initial,
    validate: (values) => validate(t, values, initial),
    submit: (values) => Dav.changing(() => save(values)),
    onDone: onSaved,
  });
  const text = (name: 'given' | 'family' | 'organization' | 'title' | 'nickname') => (
    <TextField
      {...form.field(name)}
      label={t(`contacts-field-${name}`)}
      autoFocus={name === 'given'}
      autoComplete="off"
    />
  );
  return (
    <Dialog title={t(contact ? 'contacts-edit' : 'contacts-new')} onClose={onClose} wide>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <div className="pim-columns">
          <div className="stack">
            <div className="pim-fields">
              {text('given')}
              {text('family')}
            </div>
            <div className="pim-fields">
              {text('organization')}
              {text('title')}
            </div>
            <div className="pim-fields">
              {text('nickname')}
              <TextField
                {...form.field('birthday')}
                label={t('contacts-birthday')}
                help={t('contacts-birthday-help')}
              />
            </div>
            <Photo form={form} />
            <TextArea {...form.field('note')} label={t('contacts-note')} rows={3} />
          </div>
          <div className="stack">
            {V.entries(V.LISTS).map(([list]) => (
              <Entries key={list} form={form} list={list} />
            ))}
            <Select {...form.field('book')} label={t('contacts-book')} options={optionsOf(books)} />
          </div>
        </div>
      </Form>
    </Dialog>
  );
}
