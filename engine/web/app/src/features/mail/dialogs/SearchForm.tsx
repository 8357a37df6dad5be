// The search as a form. It reads and writes the text of the search box.

import { fold, useT } from '@/i18n';
import { Checkbox, DateField, Dialog, Form, Grid, Select, TextField, useForm } from '@/ui';
import { treeOf } from '../folders';
import { formatTerm, parseTerms } from '../search';
import { closeDialog, useView } from '../view';

const FIELDS = ['from', 'to', 'subject', 'in', 'after', 'before', 'larger', 'filename'] as const;
const SWITCHES = { attachment: 'has:attachment', unread: 'is:unread', flagged: 'is:flagged' };

type Values = Record<(typeof FIELDS)[number] | 'words', string> &
  Record<keyof typeof SWITCHES, boolean>;

function valuesOf(text: string, paths: string[]): Values {
  const terms = parseTerms(text);
  const take = (test: (term: (typeof terms)[number]) => boolean) => {
    const index = terms.findIndex(test);
    return index < 0 ? undefined : terms.splice(index, 1)[0].value;
  };
  const pathOf = (name = '') => paths.find((path) => fold(path) === fold(name));
  // A value that its field cannot show stays among the words.
  const fits = (key: string, value: string) =>
    key === 'after' || key === 'before'
      ? /^\d{4}-\d\d-\d\d$/.test(value)
      : key !== 'in' || Boolean(pathOf(value));
  const fields = FIELDS.map((key) => {
    const value = take((term) => term.key === key && fits(key, term.value));
    return [key, (key === 'in' ? pathOf(value) : value) ?? ''];
  });
  const switches = Object.entries(SWITCHES).map(([name, written]) => [
    name,
    Boolean(take((term) => term.text === written)),
  ]);
  return {
    ...Object.fromEntries([...fields, ...switches]),
    words: terms.map((term) => term.text).join(' '),
  } as Values;
}

function textOf(values: Values) {
  const fields = FIELDS.filter((key) => values[key].trim()).map((key) =>
    formatTerm(key, values[key].trim()),
  );
  const switches = Object.entries(SWITCHES).filter(([name]) => values[name as keyof Values]);
  return [values.words.trim(), ...fields, ...switches.map(([, written]) => written)]
    .join(' ')
    .trim();
}

export function SearchForm() {
  const [t, { folders, params, go }] = [useT(), useView()];
  const paths = treeOf(folders).map(({ path }) => path);
  const form = useForm({
    initial: valuesOf(params.q ?? '', paths),
    guard: false,
    submit: (values) => go({ q: textOf(values), email: '' }),
    onDone: closeDialog,
  });
  const places = [
    { value: '', label: t('wm-everywhere') },
    ...paths.map((value) => ({ value, label: value })),
  ];
  return (
    <Dialog title={t('wm-search-form')} onClose={closeDialog}>
      <Form form={form} submit={t('search')} onCancel={closeDialog}>
        <TextField
          {...form.field('words')}
          label={t('wm-words')}
          help={t('wm-words-help')}
          autoFocus
        />
        <Grid>
          <TextField {...form.field('from')} label={t('mail-from')} />
          <TextField {...form.field('to')} label={t('mail-to')} />
          <TextField {...form.field('subject')} label={t('mail-subject')} />
          <Select {...form.field('in')} label={t('wm-folder')} options={places} />
          <DateField {...form.field('after')} label={t('wm-after')} />
          <DateField {...form.field('before')} label={t('wm-before')} />
          <TextField {...form.field('larger')} label={t('wm-larger')} placeholder="5M" />
          <TextField {...form.field('filename')} label={t('wm-file-name')} placeholder="pdf" />
          <div className="stack gap-s">
            <Checkbox {...form.field('attachment')} label={t('wm-has-attachment')} />
            <Checkbox {...form.field('unread')} label={t('wm-unread')} />
            <Checkbox {...form.field('flagged')} label={t('wm-flagged')} />
          </div>
        </Grid>
      </Form>
    </Dialog>
  );
}
