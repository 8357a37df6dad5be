// The form of an event. It saves only what the user changed, so all else in the object remains.

import * as Dav from '@/dav/client';
import { differences } from '@/dav/lines';
import { nameOf } from '@/dav/names';
import { suggestRecipients } from '@/features/contacts/recipients';
import { useT, type Translate } from '@/i18n';
import {
  Button,
  Checkbox,
  DateField,
  Dialog,
  Field,
  Form,
  IconButton,
  ListField,
  NumberField,
  Select,
  TextArea,
  TextField,
  useForm,
  type FieldProps,
  type FormState,
} from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Plus, X } from 'lucide-react';
import { useMemo, useRef } from 'react';
import * as A from './actions';
import { isForeign } from './event';
import { FREQUENCIES, ONCE, suited, type Repeat } from './rule';
import { repeatOf, type User } from './series';
import * as T from './time';
import { toFields, toValues, wallsOf, type Values } from './values';
import { useWords } from './words';

const REMINDERS = [0, 5, 10, 15, 30, 60, 120, 1440, 2880, 10080];
const isAddress = (text: string) => /^[^\s@<>"]+@[^\s@<>"]+$/.test(text);
type Part = { form: FormState<Values> };

function TimeField(props: FieldProps<string>) {
  return (
    <Field {...props} required>
      {(control) => (
        <div className="input">
          <input
            {...control}
            type="time"
            value={props.value}
            onChange={({ target }) => props.onChange(target.value)}
          />
        </div>
      )}
    </Field>
  );
}

function When({ form }: Part) {
  const t = useT();
  const { values } = form;
  const [from, to] = wallsOf(values);
  // The length outlasts the moments in which a date is half typed.
  const length = useRef(T.HOUR);
  if (to >= from) length.current = to - from;
  const moveStart = (name: 'startDay' | 'startTime') => (value: string) => {
    form.set(name, value);
    const end = wallsOf({ ...values, [name]: value })[0] + length.current;
    if (Number.isNaN(end)) return;
    form.set('endDay', T.isoDay(end - (values.allDay ? T.DAY : 0)));
    if (!values.allDay) form.set('endTime', T.isoClock(end));
  };
  const own = useRef(values.zone).current;
  const zones = useMemo(
    () =>
      [...new Set([own, 'UTC', ...Intl.supportedValuesOf('timeZone')])]
        .sort()
        .map((value) => ({ value, label: value.replaceAll('_', ' ') || t('calendar-floating') })),
    [own, t],
  );
  return (
    <>
      <div className="pim-fields">
        <DateField
          {...form.field('startDay')}
          label={t('calendar-start-day')}
          required
          onChange={moveStart('startDay')}
        />
        {!values.allDay && (
          <TimeField
            {...form.field('startTime')}
            label={t('calendar-start-time')}
            onChange={moveStart('startTime')}
          />
        )}
      </div>
      <div className="pim-fields">
        <DateField {...form.field('endDay')} label={t('calendar-end-day')} required />
        {!values.allDay && <TimeField {...form.field('endTime')} label={t('calendar-end-time')} />}
      </div>
      <Checkbox {...form.field('allDay')} label={t('calendar-all-day')} />
      {!values.allDay && (
        <Select {...form.field('zone')} label={t('calendar-zone')} options={zones} />
      )}
    </>
  );
}

function Weekdays({ value, onChange }: { value: number[]; onChange: (days: number[]) => void }) {
  const [t, words] = [useT(), useWords()];
  const toggle = (day: number) =>
    value.includes(day) ? value.filter((each) => each !== day) : [...value, day].sort();
  return (
    <div className="cal-segments" role="group" aria-label={t('calendar-weekdays')}>
      {words.week.map((day) => (
        <button
          key={day}
          type="button"
          title={words.weekday(day)}
          aria-pressed={value.includes(day)}
          onClick={() => onChange(toggle(day))}
        >
          {words.weekday(day).slice(0, 2)}
        </button>
      ))}
    </div>
  );
}

function Repetition({ form }: Part) {
  const [t, words] = [useT(), useWords()];
  const start = T.wallOf(form.values.startDay) || 0;
  const repeat = suited(form.values.repeat, start);
  const { frequency, weekdays, count, until } = repeat;
  const set = (changes: Partial<Repeat>) => form.set('repeat', { ...repeat, ...changes });
  const kinds: Repeat['frequency'][] = [
    '',
    ...FREQUENCIES,
    ...(frequency === 'OTHER' ? [frequency] : []),
  ];
  const patterns = (['day', 'nth', 'last'] as const).filter(
    (monthly) => suited({ ...repeat, monthly }, start).monthly === monthly,
  );
  const ends = {
    never: { count: 0, until: '' },
    count: { count: 10, until: '' },
    until: { count: 0, until: T.isoDay(start + 90 * T.DAY) },
  };
  const weekday = T.weekdayOf(start);
  return (
    <>
      <div className="pim-fields">
        <Select
          label={t('calendar-repeat')}
          value={frequency}
          onChange={(value) => set({ frequency: value, weekdays: [] })}
          options={kinds.map((value) => ({
            value,
            label: t(`calendar-repeat-${value.toLowerCase() || 'never'}`),
          }))}
        />
        {frequency && frequency !== 'OTHER' && (
          <NumberField
            name="interval"
            label={t('calendar-interval')}
            min={1}
            max={999}
            required
            value={repeat.interval || null}
            onChange={(n) => set({ interval: Math.floor(n ?? 0) })}
            error={errorOf(form, 'interval')}
          />
        )}
      </div>
      {frequency === 'WEEKLY' && (
        <Weekdays
          value={weekdays.length > 0 ? weekdays : [weekday]}
          onChange={(days) => set({ weekdays: `${days}` === `${weekday}` ? [] : days })}
        />
      )}
      {frequency === 'MONTHLY' && (
        <Select
          label={t('calendar-pattern')}
          value={repeat.monthly}
          onChange={(monthly) => set({ monthly })}
          options={patterns.map((value) => ({ value, label: words.monthly(value, start) }))}
        />
      )}
      {frequency && frequency !== 'OTHER' && (
        <div className="pim-fields">
          <Select<keyof typeof ends>
            label={t('calendar-ends')}
            value={count ? 'count' : until ? 'until' : 'never'}
            onChange={(kind) => set(ends[kind])}
            options={(['never', 'count', 'until'] as const).map((value) => ({
              value,
              label: t(`calendar-ends-${value}`),
            }))}
          />
          {/* The count is negative while its field is empty. */}
          {count !== 0 && (
            <NumberField
              name="count"
              label={t('calendar-count')}
              min={1}
              max={9999}
              required
              value={count < 0 ? null : count}
              onChange={(n) => set({ count: Math.floor(n ?? 0) || -1 })}
              error={errorOf(form, 'count')}
            />
          )}
          {until && (
            <DateField
              name="until"
              label={t('calendar-until')}
              min={form.values.startDay}
              value={until}
              onChange={(day) => day && set({ until: day })}
              error={errorOf(form, 'until')}
            />
          )}
        </div>
      )}
    </>
  );
}

/** The error of a control that edits a part of a value. */
const errorOf = (form: FormState<Values>, name: string) =>
  (form.errors as Record<string, string | undefined>)[name];

function Reminders({ form }: Part) {
  const [t, words] = [useT(), useWords()];
  const { reminders } = form.values;
  const free = REMINDERS.filter((minutes) => !reminders.includes(minutes));
  return (
    <div className="stack gap-s">
      <Select<string>
        label={t('calendar-reminders')}
        value=""
        onChange={(value) =>
          form.set(
            'reminders',
            [...reminders, Number(value)].sort((a, b) => a - b),
          )
        }
        options={[
          { value: '', label: t('calendar-reminder-add') },
          ...free.map((n) => ({ value: `${n}`, label: words.reminder(n) })),
        ]}
      />
      {reminders.length > 0 && (
        <div className="row">
          {reminders.map((minutes) => (
            <span className="chip" key={minutes}>
              <span>{words.reminder(minutes)}</span>
              <IconButton
                icon={X}
                label={t('remove-entry', { name: words.reminder(minutes) })}
                onPress={() =>
                  form.set(
                    'reminders',
                    reminders.filter((n) => n !== minutes),
                  )
                }
              />
            </span>
          ))}
        </div>
      )}
    </div>
  );
}

function Guests({ form }: Part) {
  const t = useT();
  const { guests } = form.values;
  const typed = guests.at(-1) ?? '';
  const { data = [] } = useQuery({
    queryKey: ['guests', typed],
    queryFn: () => suggestRecipients(typed, 4),
    enabled: typed !== '',
  });
  return (
    <div className="stack gap-s">
      <ListField
        {...form.field('guests')}
        label={t('calendar-guests')}
        help={t('calendar-guests-help')}
      />
      {data
        .filter(({ addresses }) => addresses.some(({ email }) => !guests.includes(email)))
        .map(({ key, name, addresses }) => (
          <Button
            key={key}
            small
            icon={Plus}
            onPress={() =>
              form.set('guests', [
                ...new Set([...guests.slice(0, -1), ...addresses.map(({ email }) => email)]),
              ])
            }
          >
            <span className="pim-line">
              {name} {addresses.length === 1 && <span className="muted">{addresses[0].email}</span>}
            </span>
          </Button>
        ))}
    </div>
  );
}

function validate(t: Translate, values: Values, initial: Values) {
  const [from, to] = wallsOf(values);
  const bad = values.guests.find((guest) => !isAddress(guest) && !initial.guests.includes(guest));
  return {
    startDay: Number.isNaN(T.wallOf(values.startDay)) && t('field-invalid'),
    endDay: !(values.allDay ? to > from : to >= from) && t('calendar-ends-early'),
    guests: bad && t('calendar-bad-guest', { guest: bad }),
  };
}

interface Props {
  /** An event, or the time of a new one. */
  subject: A.Opened | T.Span;
  /** Those that can be written. A new event goes into the first. */
  calendars: Dav.Collection[];
  user: User;
  onClose: () => void;
}

export function Editor({ subject, calendars, user, onClose }: Props) {
  const t = useT();
  const old = 'stored' in subject ? subject : undefined;
  const latest = useRef(old);
  const blank = { title: '', location: '', notes: '', reminders: [], guests: [], busy: true };
  const initial =
    'stored' in subject
      ? toValues(
          subject.event,
          repeatOf(subject.target),
          subject.occurrence.calendar.href,
          user.zone,
        )
      : toValues({ ...blank, span: subject }, ONCE, calendars[0].href, user.zone);
  const submit = async (values: Values) => {
    const fields = toFields(values);
    const base = latest.current;
    if (!base) return A.create(fields, fields.repeat, values.calendar, user).then(() => true);
    try {
      return await A.save(base, differences(toFields(initial), fields), values.calendar);
    } catch (error) {
      // The conflict is reported. Saving again applies the changes to the newer version.
      if (Dav.hasCode(error, 'dav-conflict')) latest.current = await A.open(base.occurrence, user);
      throw error;
    }
  };
  const form = useForm({
    initial,
    submit,
    validate: (values) => validate(t, values, initial),
    onDone: (saved) => saved && onClose(),
  });
  const isOwn = !old || !isForeign(old.event, user.addresses);
  return (
    <Dialog title={t(old ? 'calendar-edit' : 'calendar-new')} onClose={onClose} wide={isOwn}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <div className="pim-columns">
          {isOwn && (
            <div className="stack">
              <TextField {...form.field('title')} label={t('calendar-event-title')} autoFocus />
              <When form={form} />
              <Repetition form={form} />
            </div>
          )}
          <div className="stack">
            {isOwn && <TextField {...form.field('location')} label={t('calendar-location')} />}
            {isOwn && <Guests form={form} />}
            <Select
              {...form.field('calendar')}
              label={t('calendar-calendar')}
              options={calendars.map((each) => ({ value: each.href, label: nameOf(each) }))}
            />
            <Reminders form={form} />
            {isOwn && <TextArea {...form.field('notes')} label={t('calendar-notes')} rows={3} />}
            <Checkbox {...form.field('busy')} label={t('calendar-busy')} />
          </div>
        </div>
      </Form>
    </Dialog>
  );
}
