// The tasks of the calendars that are shown.

import * as Dav from '@/dav/client';
import type { Collection } from '@/dav/client';
import { differences } from '@/dav/lines';
import { labelOf, optionsOf } from '@/dav/names';
import { fold, useT } from '@/i18n';
import {
  attempt,
  Button,
  DateField,
  Details,
  Dialog,
  Empty,
  Form,
  Loaded,
  Select,
  TextArea,
  TextField,
  useForm,
} from '@/ui';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { ListTodo, Plus, Repeat, Trash2 } from 'lucide-react';
import { useRef, useState } from 'react';
import { Notes } from './Notes';
import { holdsTasks } from './queries';
import type { User } from './series';
import type { Fields } from './task';
import './tasks.css';
import * as Tasks from './taskStore';
import type { Task } from './taskStore';
import * as T from './time';
import { TimeField } from './When';
import { colorOf, useWords, type Words } from './words';

/** How many tasks of a group are shown at first, and how many more each click adds. */
const PAGE = 100;
const GROUPS = ['overdue', 'today', 'later', 'undated'] as const;

/** `now` is a wall time. A task with a date alone is due until that day ends. */
function groupOf({ due, dueAt, isDone }: Task, now: number) {
  if (isDone) return 'done';
  if (!due) return 'undated';
  if (dueAt + (due.isDate ? T.DAY : 0) <= now) return 'overdue';
  return T.midnight(dueAt) === T.midnight(now) ? 'today' : 'later';
}

const dueText = (words: Words, { due, dueAt }: Task) =>
  due &&
  words.format({ dateStyle: 'medium', timeStyle: due.isDate ? undefined : 'short' }).format(dueAt);

function Row({
  task,
  isLate,
  onOpen,
}: {
  task: Task;
  isLate: boolean;
  onOpen: (task: Task) => void;
}) {
  const [t, words] = [useT(), useWords()];
  const [isBusy, setBusy] = useState(false);
  const title = task.isHidden ? t('calendar-private') : task.title || t('calendar-untitled');
  const toggle = () => {
    if (isBusy) return;
    setBusy(true);
    void attempt(() => Tasks.setDone(task, !task.isDone)).then(() => setBusy(false));
  };
  return (
    <li className={task.isDone ? 'cal-off' : undefined}>
      <label>
        <input
          type="checkbox"
          aria-label={t('tasks-is-done', { title })}
          style={{ accentColor: colorOf(task.calendar) }}
          checked={task.isDone !== isBusy}
          disabled={!task.calendar.mayChange || task.isHidden}
          onChange={toggle}
        />
      </label>
      <button type="button" onClick={() => onOpen(task)}>
        <span className="cal-event-title">{title}</span>
        <span className="task-notes">
          {task.due && (
            <span className={isLate ? 'field-error' : undefined}>{dueText(words, task)}</span>
          )}
          {task.repeats && <Repeat role="img" aria-label={t('tasks-repeats')} />}
          <span className="cal-dot" style={{ background: colorOf(task.calendar) }} />
          <span className="pim-line">{labelOf(task.calendar)}</span>
        </span>
      </button>
    </li>
  );
}

function Rows({
  tasks,
  isLate,
  onOpen,
}: {
  tasks: Task[];
  isLate: boolean;
  onOpen: (task: Task) => void;
}) {
  const [t, [limit, setLimit]] = [useT(), useState(PAGE)];
  return (
    <>
      <ul>
        {tasks.slice(0, limit).map((task) => (
          <Row key={`${task.stored.href} ${task.dueAt}`} {...{ task, isLate, onOpen }} />
        ))}
      </ul>
      {tasks.length > limit && (
        <Button small onPress={() => setLimit(limit + PAGE)}>
          {t('tasks-more')}
        </Button>
      )}
    </>
  );
}

function NewTask({ calendars, zone }: { calendars: Collection[]; zone: string }) {
  const t = useT();
  const form = useForm({
    initial: { title: '', day: '' },
    reset: true,
    validate: ({ title }) => ({ title: !title.trim() && t('required') }),
    submit({ title, day }) {
      const due = day ? T.dateAt(T.wallOf(day)) : null;
      return Tasks.add({ title: title.trim(), notes: '', due }, calendars[0].href, zone);
    },
  });
  return (
    <Form form={form}>
      <div className="task-new">
        <TextField {...form.field('title')} label={t('tasks-new')} autoComplete="off" />
        <DateField {...form.field('day')} label={t('tasks-due-day')} max="9999-12-31" />
        <Button type="submit" icon={Plus} busy={form.busy}>
          {t('add')}
        </Button>
      </div>
    </Form>
  );
}

type DialogProps = { task: Task; calendars: Collection[]; onClose: () => void };

function TaskEditor({ task, calendars, onClose }: DialogProps) {
  const [t, latest] = [useT(), useRef(task)];
  const { due, dueAt, zones } = task;
  const initial = {
    ...{ title: task.title, notes: task.notes, calendar: task.calendar.href },
    day: due ? T.isoDay(dueAt) : '',
    clock: due && !due.isDate ? T.isoClock(dueAt) : '',
  };
  const toFields = ({ title, notes, day, clock }: typeof initial): Fields => {
    if (!day || !clock) return { title, notes, due: day ? T.dateAt(T.wallOf(day)) : null };
    const local = T.timeAt(T.wallOf(day, clock), zones.local);
    return { title, notes, due: due && !due.isDate ? zones.like(local, due) : local };
  };
  const form = useForm({
    initial,
    validate: ({ day, clock, calendar }) => ({
      day: !day && Boolean(clock || task.repeats) && t('required'),
      calendar:
        Tasks.isAssigned(task) &&
        !Dav.haveSameOwner(calendar, initial.calendar) &&
        t('calendar-meeting-stays'),
    }),
    async submit(values) {
      try {
        await Tasks.save(
          latest.current,
          differences(toFields(initial), toFields(values)),
          values.calendar,
        );
      } catch (error) {
        // The conflict is reported. Saving again applies the changes to the newer version.
        if (Dav.hasCode(error, 'dav-conflict')) latest.current = await Tasks.reread(task);
        throw error;
      }
    },
    onDone: onClose,
  });
  const remove = task.calendar.mayDelete && (
    <Button icon={Trash2} onPress={async () => (await Tasks.remove(latest.current)) && onClose()}>
      {t('delete')}
    </Button>
  );
  return (
    <Dialog title={t('tasks-edit')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose} actions={remove}>
        <TextField {...form.field('title')} label={t('calendar-event-title')} autoFocus />
        <div className="pim-fields">
          <DateField {...form.field('day')} label={t('tasks-due-day')} max="9999-12-31" />
          <TimeField {...form.field('clock')} label={t('tasks-due-time')} required={false} />
        </div>
        {task.repeats && <p className="muted">{t('tasks-repeats-help')}</p>}
        <Select
          {...form.field('calendar')}
          label={t('calendar-calendar')}
          options={optionsOf(Dav.placesFor(calendars, task.calendar))}
        />
        <TextArea {...form.field('notes')} label={t('calendar-notes')} rows={4} />
      </Form>
    </Dialog>
  );
}

function TaskFacts({ task, onClose }: DialogProps) {
  const [t, words] = [useT(), useWords()];
  return (
    <Dialog
      title={task.isHidden ? t('calendar-private') : task.title || t('calendar-untitled')}
      onClose={onClose}
    >
      <Details
        items={[
          task.due && [t('tasks-due-day'), dueText(words, task)],
          [t('calendar-calendar'), labelOf(task.calendar)],
          task.notes !== '' && [t('calendar-notes'), <Notes text={task.notes} />],
        ]}
      />
    </Dialog>
  );
}

interface Props {
  /** A new task goes into the first that is shown and takes it. */
  calendars: Collection[];
  hidden: string[];
  /** The text of the search. */
  text: string;
  /** A wall time. */
  now: number;
  user: User;
}

export function TaskList({ calendars: all, hidden, text, now, user }: Props) {
  const t = useT();
  const [opened, onOpen] = useState<Task>();
  const calendars = all.filter(holdsTasks);
  const shown = calendars.filter(({ href }) => !hidden.includes(href));
  const query = useQuery({
    queryKey: ['dav', 'tasks', shown, user.zone],
    queryFn: () => Tasks.readTasks(shown, user.zone),
    placeholderData: keepPreviousData,
    structuralSharing: false,
  });
  const open = Dav.placesFor(shown);
  const TaskDialog = opened?.calendar.mayChange && !opened.isHidden ? TaskEditor : TaskFacts;
  const list = (tasks: Task[]) => {
    const found = tasks.filter(({ title, notes }) =>
      fold(`${title} ${notes}`).includes(fold(text)),
    );
    const within = (group: string) => found.filter((task) => groupOf(task, now) === group);
    const done = within('done').reverse();
    return (
      <>
        {found.length === (text ? 0 : done.length) && (
          <Empty icon={ListTodo} title={t(text ? 'no-match' : 'tasks-empty')} />
        )}
        {GROUPS.filter((group) => within(group).length > 0).map((group) => (
          <div key={group} role="group" aria-label={t(`tasks-group-${group}`)}>
            <h3>{t(`tasks-group-${group}`)}</h3>
            <Rows tasks={within(group)} isLate={group === 'overdue'} onOpen={onOpen} />
          </div>
        ))}
        {done.length > 0 && (
          <details open={Boolean(text)}>
            <summary>{t('tasks-group-done', { count: done.length })}</summary>
            <Rows tasks={done} isLate={false} onOpen={onOpen} />
          </details>
        )}
      </>
    );
  };
  return (
    <div className="tasks">
      {open.length > 0 && <NewTask calendars={open} zone={user.zone} />}
      <Loaded query={query}>{list}</Loaded>
      {opened && (
        <TaskDialog task={opened} calendars={calendars} onClose={() => onOpen(undefined)} />
      )}
    </div>
  );
}
