// The form of an event. It saves only what the user changed, so all else in the object remains.

import * as Dav from '@/dav/client';
import { differences } from '@/dav/lines';
import { optionsOf } from '@/dav/names';
import { PeopleInput } from '@/features/contacts/People';
import { useT, type Translate } from '@/i18n';
import {
  Checkbox,
  DateField,
  Dialog,
  Field,
  Form,
  IconButton,
  NumberField,
  Select,
  TextArea,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import { X } from 'lucide-react';
import { useRef } from 'react';
import * as A from './actions';
import { Availability } from './Availability';
import { userIn } from './data';
import { isAddress, isForeign } from './event';
import { useRooms } from './rooms';
import { FREQUENCIES, ONCE, suited, type Repeat } from './rule';
import { repeatOf, type User } from './series';
import * as T from './time';
import { guestsOf, toFields, toValues, type Values } from './values';
import { timeErrors, When, type Part } from './When';
import { useWords } from './words';
import { Zones } from './zones';

const REMINDERS = [0, 5, 10, 15, 30, 60, 120, 1440, 2880, 10080];
const BLANK = {
  title: '',
  location: '',
  notes: '',
  reminders: [],
  guests: [],
  busy: true,
  isPrivate: false,
};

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

/** A room is a guest that answers by itself. It also becomes the place, unless that was typed. */
function RoomField({ form }: Part) {
  const [t, rooms] = [useT(), useRooms()];
  const { guests, location } = form.values;
  const chosen = rooms.find((room) =>
    guests.some(({ email }) => email.toLowerCase() === room.email),
  );
  const choose = (value: string) => {
    const next = rooms.filter(({ email }) => email === value);
    const others = guests.filter(
      ({ email }) => ![chosen?.email, value].includes(email.toLowerCase()),
    );
    form.set('guests', [...others, ...next]);
    if (!location.trim() || location === chosen?.name) form.set('location', next[0]?.name ?? '');
  };
  if (rooms.length === 0) return null;
  return (
    <Select<string>
      label={t('calendar-room')}
      value={chosen?.email ?? ''}
      onChange={choose}
      options={[
        { value: '', label: t('calendar-room-none') },
        ...rooms.map(({ name, email }) => ({ value: email, label: name })),
      ]}
    />
  );
}

/** Who invites: the owner of the calendar, under the address that was chosen if it is theirs. */
function organizerIn(calendar: Dav.Collection, user: User, chosen: string) {
  const actor = userIn(calendar, user);
  return actor.addresses.includes(chosen) ? { ...actor, email: chosen } : actor;
}

function Guests(props: Part & { calendar: Dav.Collection; old?: A.Opened; user: User }) {
  const [t, { form, calendar, old, user }] = [useT(), props];
  const { organizer, typedGuest } = form.values;
  const guests = guestsOf(form.values)
    .map((guest) => guest.email)
    .filter(isAddress);
  const { email, addresses } = organizerIn(calendar, user, organizer);
  const isFirst = guests.length > 0 && !old?.event.organizer;
  return (
    <>
      <Field
        {...form.field('guests')}
        label={t('calendar-guests')}
        help={t('calendar-guests-help')}
      >
        {(control) => (
          <PeopleInput
            className="input chips"
            input={control}
            value={form.values.guests}
            typed={typedGuest}
            isInvalid={(guest) => !isAddress(guest.email)}
            onChange={(list, text) => {
              form.set('guests', list);
              form.set('typedGuest', text);
            }}
          />
        )}
      </Field>
      <Availability
        people={[email, ...guests]}
        values={form.values}
        uid={old?.event.uid}
        zones={old?.zones ?? new Zones(user.zone)}
        user={user}
      />
      {isFirst && (calendar.owner || addresses.length > 1) && (
        <Select
          {...form.field('organizer')}
          label={t('calendar-invite-as')}
          value={email}
          options={addresses.map((value) => ({ value, label: value }))}
        />
      )}
    </>
  );
}

function validate(
  t: Translate,
  values: Values,
  initial: Values,
  into: Dav.Collection,
  old?: A.Opened,
) {
  const guests = guestsOf(values).map(({ email }) => email);
  const isNew = (guest: string) => !initial.guests.some(({ email }) => email === guest);
  const bad = guests.find((guest) => !isAddress(guest) && isNew(guest));
  const isMeeting = guests.length > 0 || old?.event.organizer;
  const changesOwner = old && !Dav.haveSameOwner(old.calendar.href, into.href);
  return {
    ...timeErrors(t, values),
    guests: bad && t('calendar-bad-guest', { guest: bad }),
    calendar: changesOwner && isMeeting && t('calendar-meeting-stays'),
    isPrivate: values.isPrivate && into.owner && t('calendar-private-stays'),
  };
}

interface Props {
  /** An event, or the time of a new one. */
  subject: A.Opened | T.Span;
  /** Those to which an event can be added. A new event goes into the first. */
  calendars: Dav.Collection[];
  user: User;
  onClose: () => void;
}

export function Editor({ subject, calendars, user, onClose }: Props) {
  const [t, rooms] = [useT(), useRooms()];
  const old = 'stored' in subject ? subject : undefined;
  const latest = useRef(old);
  const initial =
    'stored' in subject
      ? toValues(subject.event, repeatOf(subject.target), subject.calendar.href, user.zone)
      : toValues({ ...BLANK, span: subject }, ONCE, calendars[0].href, user.zone);
  const choices = Dav.placesFor(calendars, old?.calendar);
  const chosen = ({ calendar }: Values) =>
    choices.find(({ href }) => href === calendar) ?? choices[0];
  const submit = async (values: Values) => {
    const [fields, into] = [toFields(values, rooms), chosen(values)];
    const actor = organizerIn(into, user, values.organizer);
    const base = latest.current;
    if (!base) return A.create(fields, fields.repeat, into.href, actor).then(() => true);
    const { calendar, stored, target } = base;
    try {
      const opened = { ...base, target: { ...target, user: actor } };
      return await A.save(opened, differences(toFields(initial, rooms), fields), into.href);
    } catch (error) {
      // The conflict is reported. Saving again applies the changes to the newer version.
      if (Dav.hasCode(error, 'dav-conflict')) {
        latest.current = await A.open(
          { calendar, href: stored.href, recurrenceId: target.recurrenceId },
          user,
        );
      }
      throw error;
    }
  };
  const form = useForm({
    initial,
    submit,
    validate: (values) => validate(t, values, initial, chosen(values), old),
    onDone: (saved) => saved && onClose(),
  });
  const [isOwn, calendar] = [
    !old || !isForeign(old.event, old.target.user.addresses),
    chosen(form.values),
  ];
  return (
    <Dialog title={t(old ? 'calendar-edit' : 'calendar-new')} onClose={onClose} wide={isOwn}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <div className="pim-columns">
          {isOwn && (
            <div className="stack">
              <TextField {...form.field('title')} label={t('calendar-event-title')} autoFocus />
              <When form={form} />
              <Repetition form={form} />
              <RoomField form={form} />
              <TextField {...form.field('location')} label={t('calendar-location')} />
            </div>
          )}
          <div className="stack">
            {isOwn && <Guests {...{ form, calendar, old, user }} />}
            <div className="pim-fields cal-filing">
              <Select
                {...form.field('calendar')}
                label={t('calendar-calendar')}
                options={optionsOf(choices)}
              />
              <Reminders form={form} />
            </div>
            {isOwn && <TextArea {...form.field('notes')} label={t('calendar-notes')} rows={3} />}
            <Checkbox {...form.field('busy')} label={t('calendar-busy')} />
            {(!calendar.owner || form.values.isPrivate) && (
              <Checkbox
                {...form.field('isPrivate')}
                label={t('calendar-private')}
                help={t('calendar-private-help')}
              />
            )}
          </div>
        </div>
      </Form>
    </Dialog>
  );
}
