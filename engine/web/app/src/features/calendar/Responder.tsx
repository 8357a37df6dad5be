// The ways of answering an invitation, in a message and in the calendar.

import { same } from '@/dav/lines';
import { PersonField } from '@/features/contacts/People';
import { useT } from '@/i18n';
import {
  ActionMenu,
  Button,
  Dialog,
  Form,
  RadioGroup,
  TextArea,
  useForm,
  type FieldProps,
} from '@/ui';
import { CalendarClock, Check, CircleArrowRight, MessageSquare } from 'lucide-react';
import { useState } from 'react';
import * as A from './actions';
import { Availability } from './Availability';
import * as E from './event';
import { ONCE } from './rule';
import type { User } from './series';
import { toFields, toValues } from './values';
import { timeErrors, When } from './When';
import { useWords } from './words';
import type { Zones } from './zones';

/** The server keeps no more of a comment. */
const COMMENT_MAX_CHARS = 1000;

interface Props {
  event: E.Details;
  zones: Zones;
  user: User;
  /** The answer that the calendar has. */
  current?: E.Answer;
  /** A proposal leaves in the user's own name, so there is none in somebody else's calendar. */
  mayPropose: boolean;
  /** Runs an action on the stored event. The action returns false if the user declines. */
  act: (action: (opened: A.Opened) => Promise<boolean>) => Promise<boolean>;
}

type DialogProps = Props & { onClose: () => void };

function CommentField(props: Omit<FieldProps<string>, 'label'>) {
  const t = useT();
  return (
    <TextArea {...props} label={t('calendar-comment')} rows={3} maxLength={COMMENT_MAX_CHARS} />
  );
}

/** Names the event, which the dialog covers. */
function Subject({ event: { title, span }, zones }: Pick<Props, 'event' | 'zones'>) {
  const [t, words] = [useT(), useWords()];
  return (
    <div className="fact-subject">
      <strong>{title || t('calendar-untitled')}</strong>
      <div className="muted">
        {words.span(zones.localWall(span.start), zones.localWall(span.end), span.start.isDate)}
      </div>
    </div>
  );
}

function CommentDialog({ event, zones, current, act, onClose }: DialogProps) {
  const t = useT();
  const form = useForm({
    initial: { answer: E.ANSWERS.find((each) => each === current) ?? E.ANSWERS[0], comment: '' },
    submit: ({ answer, comment }) =>
      act((opened) => A.answer(opened, { answer, comment: comment.trim() })),
    onDone: (isDone) => isDone && onClose(),
  });
  return (
    <Dialog title={t('calendar-with-comment')} onClose={onClose}>
      <Subject {...{ event, zones }} />
      <Form form={form} submit={t('calendar-send')} onCancel={onClose}>
        <RadioGroup
          {...form.field('answer')}
          label={t('calendar-your-answer')}
          options={E.ANSWERS.map((value) => ({
            value,
            label: t(`calendar-answer-${value.toLowerCase()}`),
          }))}
        />
        <CommentField {...form.field('comment')} />
      </Form>
    </Dialog>
  );
}

function DelegateDialog({ event, zones, user, act, onClose }: DialogProps) {
  const t = useT();
  const addressOf = (text: string) => text.trim().toLowerCase();
  const problemOf = (guest: string) => {
    if (!E.isAddress(guest)) return t('calendar-bad-guest', { guest });
    const isInvited = [event.organizer, ...event.attendees].some((one) => one?.email === guest);
    return (
      (isInvited || E.isSelf(guest, user.addresses)) && t('calendar-invited-already', { guest })
    );
  };
  const form = useForm({
    initial: { delegate: '', comment: '' },
    validate: ({ delegate }) => ({ delegate: delegate && problemOf(addressOf(delegate)) }),
    submit({ delegate, comment }) {
      const reply = { delegate: addressOf(delegate), comment: comment.trim() };
      return act((opened) => A.answer(opened, { answer: 'DELEGATED', ...reply }));
    },
    onDone: (isDone) => isDone && onClose(),
  });
  return (
    <Dialog title={t('calendar-delegate')} onClose={onClose}>
      <Subject {...{ event, zones }} />
      <Form form={form} submit={t('calendar-send')} onCancel={onClose}>
        <PersonField
          {...form.field('delegate')}
          label={t('calendar-delegate-to')}
          help={t('calendar-delegate-help')}
        />
        <CommentField {...form.field('comment')} />
      </Form>
    </Dialog>
  );
}

function ProposalDialog({ event, zones, user, act, onClose }: DialogProps) {
  const t = useT();
  // Of the values of an event, the form has the times, and the notes for the comment.
  const { start, end } = event.span;
  const local = (time: typeof start) => (time.isDate ? time : zones.at(zones.instant(time)));
  const span = { start: local(start), end: local(end) };
  const initial = toValues({ ...event, span, notes: '' }, ONCE, '', user.zone);
  const isUnchanged = (values: typeof initial) =>
    same(toFields(values).span, toFields(initial).span);
  const form = useForm({
    initial,
    validate: (values) => ({
      ...timeErrors(t, values),
      ...(isUnchanged(values) && { startDay: t('calendar-same-time') }),
    }),
    submit: (values) =>
      act((opened) => A.propose(opened, toFields(values).span, values.notes.trim())),
    onDone: onClose,
  });
  const others = [event.organizer, ...event.attendees].flatMap((one) => one?.email ?? []);
  return (
    <Dialog title={t('calendar-propose')} onClose={onClose}>
      <Subject {...{ event, zones }} />
      <Form form={form} submit={t('calendar-send')} onCancel={onClose}>
        <When form={form} />
        <Availability
          people={[user.email, ...others.filter((email) => !E.isSelf(email, user.addresses))]}
          values={form.values}
          {...{ uid: event.uid, zones, user }}
        />
        <CommentField {...form.field('notes')} />
      </Form>
    </Dialog>
  );
}

const DIALOGS = { comment: CommentDialog, delegate: DelegateDialog, proposal: ProposalDialog };

export function Responder(props: Props) {
  const t = useT();
  const [shown, show] = useState<keyof typeof DIALOGS>();
  const Shown = shown && DIALOGS[shown];
  const more = [
    { label: t('calendar-with-comment'), icon: MessageSquare, onAction: () => show('comment') },
    {
      label: t('calendar-propose'),
      icon: CalendarClock,
      hidden: !props.mayPropose,
      onAction: () => show('proposal'),
    },
    { label: t('calendar-delegate'), icon: CircleArrowRight, onAction: () => show('delegate') },
  ];
  return (
    <div className="row answers" role="group" aria-label={t('calendar-your-answer')}>
      {E.ANSWERS.map((answer) => {
        const isGiven = answer === props.current;
        const [offer, given] = [
          t(`calendar-answer-${answer.toLowerCase()}`),
          t(`calendar-answered-${answer.toLowerCase()}`),
        ];
        return (
          <Button
            key={answer}
            variant={isGiven ? 'primary' : 'secondary'}
            label={isGiven ? given : undefined}
            icon={isGiven ? Check : undefined}
            onPress={() => isGiven || props.act((opened) => A.answer(opened, { answer }))}
          >
            {isGiven && answer !== 'TENTATIVE' ? given : offer}
          </Button>
        );
      })}
      <ActionMenu label={t('calendar-other-answers')} items={more} />
      {Shown && <Shown {...props} onClose={() => show(undefined)} />}
    </div>
  );
}
