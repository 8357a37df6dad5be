import { ApiError } from '@/api';
import * as Dav from '@/dav/client';
import { NAME_MAX, NameDialog } from '@/dav/Frame';
import { ImportDialog } from '@/dav/Import';
import { serialize, valueOf, type Component } from '@/dav/lines';
import { labelOf, nameOf } from '@/dav/names';
import { PersonField } from '@/features/contacts/People';
import { useT } from '@/i18n';
import { Alert, Button, Details, Dialog, Form, RadioGroup, TextField, Time, useForm } from '@/ui';
import { CalendarDays, Lock, Pencil, Trash2 } from 'lucide-react';
import { useState } from 'react';
import * as A from './actions';
import { readBusy } from './busy';
import { isVeiled, readAll } from './data';
import * as E from './event';
import { Fact, Facts } from './Facts';
import { readFile } from './files';
import { Responder } from './Responder';
import { repeatOf, type Scope, type User } from './series';
import { HOUR } from './time';
import { colorOf, COLORS, useWords } from './words';
import { Zones } from './zones';

type Closable = { onClose: () => void };

export function EventDialog(
  props: Closable & { opened: A.Opened; user: User; onEdit: () => void },
) {
  const [t, { opened, user, onEdit, onClose }] = [useT(), props];
  const { event, target, zones, calendar } = opened;
  const isHidden = isVeiled(calendar, target.calendar);
  const [mayChange, mayDelete] = [calendar.mayChange && !isHidden, calendar.mayDelete && !isHidden];
  const self = E.isForeign(event, target.user.addresses) && E.selfIn(event, target.user.addresses);
  const act = async (action: (opened: A.Opened) => Promise<boolean>) => {
    const isDone = await action(opened);
    if (isDone) onClose();
    return isDone;
  };
  return (
    <Dialog
      title={isHidden ? t('calendar-private') : event.title || t('calendar-untitled')}
      onClose={onClose}
    >
      {event.cancelled && <Alert tone="warning">{t('calendar-standing-cancelled')}</Alert>}
      <Facts event={event} repeat={repeatOf(target)} zones={zones}>
        <Fact icon={CalendarDays} label={t('calendar-calendar')}>
          {labelOf(calendar)}
        </Fact>
        {(isHidden || event.isPrivate) && (
          <Fact icon={Lock} label={t('calendar-private')}>
            {t('calendar-private-help')}
          </Fact>
        )}
      </Facts>
      {mayChange && self && !event.cancelled && (
        <Responder
          {...{ event, zones, user, act }}
          current={self.answer}
          mayPropose={!calendar.owner}
        />
      )}
      {(mayChange || mayDelete) && (
        <div className="form-actions">
          {mayChange && (
            <Button icon={Pencil} onPress={onEdit}>
              {t('edit')}
            </Button>
          )}
          {mayDelete && (
            <Button icon={Trash2} onPress={() => act(A.remove)}>
              {t('delete')}
            </Button>
          )}
        </div>
      )}
    </Dialog>
  );
}

function ScopeForm({
  title,
  scopes,
  mails,
  answer,
}: NonNullable<ReturnType<typeof A.scopeQuestion.get>>) {
  const t = useT();
  const form = useForm<{ scope: Scope }>({
    initial: { scope: scopes[0] },
    guard: false,
    submit: ({ scope }) => answer(scope),
  });
  return (
    <Dialog title={title} onClose={() => answer()}>
      <Form form={form} submit={t('calendar-continue')} onCancel={() => answer()}>
        <RadioGroup
          {...form.field('scope')}
          label={t('calendar-scope')}
          help={mails && t('calendar-mails')}
          options={scopes.map((value) => ({ value, label: t(`calendar-scope-${value}`) }))}
        />
      </Form>
    </Dialog>
  );
}

export function ScopeDialog() {
  const question = A.scopeQuestion.use();
  return question && <ScopeForm {...question} />;
}

function ColorField({ value, onChange }: { value: string; onChange: (color: string) => void }) {
  const t = useT();
  return (
    <fieldset className="field">
      <legend>{t('calendar-color')}</legend>
      <div className="cal-colors">
        {Object.entries(COLORS).map(([name, color]) => (
          <input
            key={name}
            type="radio"
            name="color"
            aria-label={t(`calendar-color-${name}`)}
            style={{ background: color }}
            checked={color === value}
            onChange={() => onChange(color)}
          />
        ))}
      </div>
    </fieldset>
  );
}

const unusedColor = (calendars: Dav.Collection[]) =>
  Object.values(COLORS).find((each) => !calendars.map(colorOf).includes(each)) ?? COLORS.blue;

const REFRESH_ERRORS = ['not-a-calendar', 'too-large', 'over-quota'];
/** The message for the error of a refresh. The server may know more errors than these pages. */
export const refreshError = (code: string) =>
  REFRESH_ERRORS.includes(code) ? code : 'unreachable';

export function CalendarDialog({
  calendar,
  others,
  onClose,
}: Closable & { calendar?: Dav.Collection; others: Dav.Collection[] }) {
  const t = useT();
  const [color, setColor] = useState(calendar ? colorOf(calendar) : unusedColor(others));
  const [old, subscription] = [calendar && nameOf(calendar), calendar?.subscription];
  const save = (name: string) =>
    Dav.saveCollection(
      'calendars',
      { name: name === old ? undefined : name, color },
      calendar?.href,
    );
  return (
    <NameDialog title={old ?? t('calendar-new-calendar')} name={old} save={save} onClose={onClose}>
      <ColorField value={color} onChange={setColor} />
      {calendar?.owner && <p className="muted">{t('calendar-own-looks')}</p>}
      {subscription && (
        <Details
          items={[
            [t('calendar-url'), <span className="cal-url">{subscription.url}</span>],
            [t('calendar-last-refresh'), <Time value={subscription.refreshed || null} />],
          ]}
        />
      )}
      {subscription?.error && (
        <Alert tone="warning">{t(`calendar-refresh-${refreshError(subscription.error)}`)}</Alert>
      )}
    </NameDialog>
  );
}

export function SubscribeDialog({ others, onClose }: Closable & { others: Dav.Collection[] }) {
  const t = useT();
  const hostOf = (url: string) =>
    /^(?:https?|webcals?):\/\/(?:[^/?#]*@)?([^\s/?#]+)\S*$/i.exec(url.trim())?.[1];
  const form = useForm({
    initial: { url: '', name: '', color: unusedColor(others) },
    validate: ({ url }) => ({ url: !hostOf(url) && t('calendar-bad-url') }),
    submit: ({ url, name, color }) =>
      Dav.changing(() => Dav.subscribe(url.trim(), { name: name.trim() || hostOf(url), color })),
    fields: { 'dav-unfetched': 'url' },
    onDone: onClose,
  });
  return (
    <Dialog title={t('calendar-subscribe-title')} onClose={onClose}>
      <Form form={form} submit={t('calendar-subscribe')} onCancel={onClose}>
        <TextField
          {...form.field('url')}
          label={t('calendar-url')}
          help={t('calendar-url-help')}
          inputMode="url"
          autoComplete="off"
          mono
          autoFocus
        />
        <TextField
          {...form.field('name')}
          label={t('name')}
          placeholder={hostOf(form.values.url)}
          maxLength={NAME_MAX}
        />
        <ColorField {...form.field('color')} />
      </Form>
    </Dialog>
  );
}

/** Asks for a colleague whose busy times are to be shown. */
export function ColleagueDialog({
  user,
  onPick,
  onClose,
}: Closable & { user: User; onPick: (email: string) => void }) {
  const t = useT();
  const form = useForm({
    initial: { colleague: '' },
    guard: false,
    validate: ({ colleague }) => ({
      colleague:
        colleague &&
        !E.isAddress(colleague.trim()) &&
        t('calendar-bad-guest', { guest: colleague }),
    }),
    async submit({ colleague }) {
      const email = colleague.trim().toLowerCase();
      const known = await readBusy(user.email, [email], Date.now(), Date.now() + HOUR);
      if (!known.has(email))
        throw new ApiError(404, { code: 'calendar-no-colleague', field: 'colleague' });
      onPick(email);
    },
    onDone: onClose,
  });
  return (
    <Dialog title={t('calendar-colleague-add')} onClose={onClose}>
      <Form form={form} submit={t('add')} onCancel={onClose}>
        <PersonField {...form.field('colleague')} label={t('calendar-colleague')} />
      </Form>
    </Dialog>
  );
}

const subjectOf = ({ children }: Component) => children.find(({ name }) => name !== 'VTIMEZONE');

export function Import({
  calendars,
  zone,
  onClose,
}: Closable & { calendars: Dav.Collection[]; zone: string }) {
  const [t, words] = [useT(), useWords()];
  const read = async (text: string) => {
    const stored = (await Promise.all(calendars.filter(Dav.isOwn).map(readAll))).flat();
    const subjects = stored.flatMap((each) => subjectOf(E.parseCalendar(each.text)) ?? []);
    const uids = new Set(subjects.map((each) => valueOf(each, 'UID')));
    return (await readFile(text, calendars[0].maxBytes)).map((object) => {
      const { uid, title, span } = E.readEvent(
        subjectOf(object) as Component,
        new Zones(zone, object),
      );
      const detail = span.start.wall ? words.day(span.start.wall) : '';
      return {
        name: title || t('calendar-untitled'),
        detail,
        text: serialize(object),
        known: uids.has(uid),
      };
    });
  };
  return (
    <ImportDialog
      title={t('calendar-import')}
      help={t('calendar-import-help')}
      accept=".ics,text/calendar"
      collections={calendars.filter(({ mayAdd }) => mayAdd)}
      read={read}
      onClose={onClose}
    />
  );
}
