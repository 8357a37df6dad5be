import * as Dav from '@/dav/client';
import { NameDialog } from '@/dav/Frame';
import { ImportDialog } from '@/dav/Import';
import { serialize, valueOf, type Component } from '@/dav/lines';
import { nameOf } from '@/dav/names';
import { useT } from '@/i18n';
import { Alert, Button, Dialog, Form, RadioGroup, useForm } from '@/ui';
import { CalendarDays, Pencil, Trash2 } from 'lucide-react';
import { useState } from 'react';
import * as A from './actions';
import { readAll } from './data';
import * as E from './event';
import { AnswerButtons, Fact, Facts } from './Facts';
import { splitFile } from './files';
import { repeatOf, type Scope } from './series';
import { colorOf, COLORS, useWords } from './words';
import { Zones } from './zones';

type Closable = { onClose: () => void };

export function EventDialog({
  opened,
  onEdit,
  onClose,
}: Closable & { opened: A.Opened; onEdit: () => void }) {
  const t = useT();
  const { event, target, zones, occurrence } = opened;
  const { writable } = occurrence.calendar;
  const self = E.isForeign(event, target.user.addresses) && E.selfIn(event, target.user.addresses);
  const finish = async (work: Promise<boolean>) => (await work) && onClose();
  return (
    <Dialog title={event.title || t('calendar-untitled')} onClose={onClose}>
      {event.cancelled && <Alert tone="warning">{t('calendar-standing-cancelled')}</Alert>}
      <Facts event={event} repeat={repeatOf(target)} zones={zones}>
        <Fact icon={CalendarDays} label={t('calendar-calendar')}>
          {nameOf(occurrence.calendar)}
        </Fact>
      </Facts>
      {writable && self && !event.cancelled && (
        <AnswerButtons
          current={self.answer}
          onAnswer={(answer) => finish(A.answer(opened, answer))}
        />
      )}
      {writable && (
        <div className="form-actions">
          <Button icon={Pencil} onPress={onEdit}>
            {t('edit')}
          </Button>
          <Button icon={Trash2} onPress={() => finish(A.remove(opened))}>
            {t('delete')}
          </Button>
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

export function CalendarDialog({
  calendar,
  others,
  onClose,
}: Closable & { calendar?: Dav.Collection; others: Dav.Collection[] }) {
  const t = useT();
  const unused = Object.values(COLORS).find((each) => !others.map(colorOf).includes(each));
  const [color, setColor] = useState(calendar ? colorOf(calendar) : (unused ?? COLORS.blue));
  const old = calendar && nameOf(calendar);
  const save = (name: string) =>
    Dav.saveCollection(
      'calendars',
      { name: name === old ? undefined : name, color },
      calendar?.href,
    );
  return (
    <NameDialog title={old ?? t('calendar-new-calendar')} name={old} save={save} onClose={onClose}>
      <fieldset className="field">
        <legend>{t('calendar-color')}</legend>
        <div className="cal-colors">
          {Object.entries(COLORS).map(([name, value]) => (
            <input
              key={name}
              type="radio"
              name="color"
              aria-label={t(`calendar-color-${name}`)}
              style={{ background: value }}
              checked={value === color}
              onChange={() => setColor(value)}
            />
          ))}
        </div>
      </fieldset>
    </NameDialog>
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
    const stored = (await Promise.all(calendars.map(({ href }) => readAll(href)))).flat();
    const subjects = stored.flatMap((each) => subjectOf(E.parseCalendar(each.text)) ?? []);
    const uids = new Set(subjects.map((each) => valueOf(each, 'UID')));
    return splitFile(text).map((object) => {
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
      collections={calendars.filter(({ writable }) => writable)}
      read={read}
      onClose={onClose}
    />
  );
}
