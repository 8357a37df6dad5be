// One row of the list: an email, or a conversation.

import { useFormat, useT } from '@/i18n';
import { knownSession } from '@/jmap';
import { AlarmClock, Flag, Forward, Paperclip, Reply } from 'lucide-react';
import { memo, type DragEvent, type MouseEvent } from 'react';
import { mark, start } from './actions';
import { prefetchBody } from './body';
import { emailOf, version, type Summary } from './cache';
import { displayName, shortTime, shownMembers } from './conversation';
import { nameOf } from './folders';
import { Labels } from './Labels';
import { openRow } from './shortcuts';
import { snoozes } from './snoozes';
import { extendTo, rowTarget, selectionTarget, toggleRow } from './targets';
import { NOTHING, selection, useView, type Target, type View } from './view';

const NAMES_MAX = 3;
const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

export const DRAG_TYPE = 'application/x-estafette-mail';
/** What is being dragged. */
export const dragged: { target?: Target } = {};

/** Shows a snippet of the server without parsing it as HTML. */
function Marked({ html }: { html: string }) {
  return html.split(/<\/?mark>/).map((piece, index) => {
    const text = piece.replace(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => ENTITIES[name]);
    return index % 2 ? <mark key={index}>{text}</mark> : text;
  });
}

function People({ email, members }: { email: Summary; members: Summary[] }) {
  const [t, { folders }] = [useT(), useView()];
  const own = folders.filter(({ role }) => role === 'sent' || role === 'drafts');
  const isOwn = (one: Summary) => own.some(({ id }) => one.mailboxIds[id]);
  if (isOwn(email)) {
    const names = email.to?.map(displayName).join(', ');
    return names ? t('wm-to-names', { names }) : t('wm-no-recipient');
  }
  const isMe = (one: Summary) => isOwn(one) || one.from?.[0]?.email === knownSession()?.username;
  const name = (one: Summary) =>
    members.length > 1 && isMe(one) ? t('wm-me') : displayName(one.from?.[0]) || t('wm-no-sender');
  const names = [...new Set(members.map(name))];
  const shown = names.length > NAMES_MAX ? [names[0], '…', ...names.slice(-2)] : names;
  return shown.map((one) => (names.length > 2 ? one.split(/[\s,]+/)[0] : one)).join(', ');
}

function Marks({ email, members }: { email: Summary; members: Summary[] }) {
  const t = useT();
  const has = (keyword: string) => members.some(({ keywords }) => keywords[keyword]);
  const marks = [
    has('$answered') && ([Reply, t('wm-answered')] as const),
    has('$forwarded') && ([Forward, t('wm-forwarded')] as const),
    [email, ...members].some((one) => one.hasAttachment) &&
      ([Paperclip, t('wm-has-attachment')] as const),
  ];
  return marks
    .filter((one) => one !== false)
    .map(([Icon, label]) => <Icon key={label} role="img" aria-label={label} />);
}

function Content({ email, members }: { email: Summary; members: Summary[] }) {
  const [t, f, { list, folders, search, params }] = [useT(), useFormat(), useView()];
  const [snippet, snooze] = [list.snippets.get(email.id), snoozes.use().get(email.id)];
  const until = snooze && !snooze.isAwake && email.mailboxIds[snooze.mailboxId] && snooze.until;
  const folder = search && folders.find(({ id }) => email.mailboxIds[id]);
  return (
    <>
      <span className="wm-people">
        <bdi>
          <People email={email} members={members} />
        </bdi>
        {members.length > 1 && <span className="wm-count">{members.length}</span>}
      </span>
      <span className="wm-subject">
        <bdi>
          {snippet?.subject ? (
            <Marked html={snippet.subject} />
          ) : (
            email.subject || t('mail-no-subject')
          )}
        </bdi>
      </span>
      <span className="wm-preview">
        <bdi>{snippet?.preview ? <Marked html={snippet.preview} /> : email.preview}</bdi>
      </span>
      <span className="wm-chips">
        {until && (
          <span className="wm-chip">
            <AlarmClock role="img" aria-label={t('wm-snoozed-until')} />
            {f.day(until)} {f.time(until)}
          </span>
        )}
        <Labels emails={members} />
        {folder && <span className="wm-chip">{nameOf(folder)}</span>}
      </span>
      <span className="wm-when">
        <Marks email={email} members={members} />
        {params.sort?.endsWith('size') ? f.size(email.size ?? 0) : shortTime(f, email.receivedAt)}
      </span>
    </>
  );
}

function press(view: View, index: number, event: MouseEvent) {
  if (event.shiftKey) return start(() => extendTo(view.list, index));
  const isBox = (event.target as Element).closest('.wm-check');
  if (isBox || event.ctrlKey || event.metaKey) return toggleRow(view.list, index);
  selection.set({ ...NOTHING, anchor: index });
  openRow(view, index);
}

interface Props {
  id?: string;
  index: number;
  top: number;
  isSelected: boolean;
  isOpen: boolean;
  isCursor: boolean;
}

export const Row = memo(function Row({ id, index, top, isSelected, isOpen, isCursor }: Props) {
  const [t, view] = [useT(), useView()];
  version.use();
  const email = id ? emailOf(id) : undefined;
  const common = { id: `wm-row-${index}`, role: 'row', 'aria-rowindex': index + 1, style: { top } };
  if (!email || email.preview === undefined) {
    return (
      <div {...common} className="wm-row waiting" aria-busy>
        <span role="gridcell" aria-label={t('loading')} />
      </div>
    );
  }
  const own = view.list.emailsOf(email);
  const members = view.list.query.collapseThreads ? shownMembers(view, email) : [email];
  const isUnread = own.some(({ keywords }) => !keywords.$seen && !keywords.$draft);
  const isFlagged = own.some(({ keywords }) => keywords.$flagged);
  const states = Object.entries({ unread: isUnread, open: isOpen, cursor: isCursor });
  const drag = ({ dataTransfer }: DragEvent) => {
    dragged.target = isSelected ? selectionTarget(view) : rowTarget(view, email.id);
    dataTransfer.setData(DRAG_TYPE, email.id);
    dataTransfer.effectAllowed = 'copyMove';
  };
  const flag = (event: MouseEvent) => {
    event.stopPropagation();
    start(() => mark(rowTarget(view, email.id), '$flagged', !isFlagged));
  };
  return (
    <div
      {...common}
      className={['wm-row', ...states.flatMap(([name, is]) => (is ? name : []))].join(' ')}
      aria-selected={isSelected}
      aria-current={isOpen || undefined}
      draggable
      onDragStart={drag}
      onPointerDown={({ pointerType }) => pointerType === 'mouse' && prefetchBody(email.id)}
      onClick={(event) => press(view, index, event)}
    >
      <span role="gridcell" className="wm-check">
        <input
          type="checkbox"
          tabIndex={-1}
          aria-label={t('select-row', { name: email.subject || t('mail-no-subject') })}
          checked={isSelected}
          readOnly
        />
      </span>
      <span role="gridcell" className="wm-cells">
        {isUnread && <span className="sr-only">{t('wm-unread')}</span>}
        <Content email={email} members={members} />
      </span>
      <span role="gridcell" className="wm-flag">
        <button
          type="button"
          tabIndex={-1}
          aria-label={t('wm-flagged')}
          aria-pressed={isFlagged}
          onClick={flag}
        >
          <Flag aria-hidden />
        </button>
      </span>
    </div>
  );
});
