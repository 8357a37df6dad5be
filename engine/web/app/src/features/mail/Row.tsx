// One row of the list: an email, or a conversation.

import { colleagueOf } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { accountOf, knownSession, mailboxes } from '@/jmap';
import { AlarmClock, Flag, Forward, Paperclip, Reply, Users } from 'lucide-react';
import { memo, type DragEvent, type MouseEvent, type PointerEvent } from 'react';
import { viewIn } from './accounts';
import { mark, start } from './actions';
import { prefetchBody } from './body';
import { emailOf, version, type Summary } from './cache';
import { commandsFor } from './commands';
import { displayName, shortTime, shownMembers } from './conversation';
import { addressOf, nameOf } from './folders';
import { Labels } from './Labels';
import { may } from './rights';
import { clearSelection, extendTo, toggleRow } from './selection';
import { openRow } from './shortcuts';
import { snoozes } from './snoozes';
import { SWIPE_PX, useSwipe } from './swipe';
import { rowTarget, selectionTarget } from './targets';
import { useView, type Target, type View } from './view';

const NAMES_MAX = 3;
const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

export const DRAG_TYPE = 'application/x-estafette-mail';
/** What a drag or a swipe acts on. It is chosen at the press, because rows may move afterwards. */
export const dragged: { target?: Target; token?: string } = {};
/** The email that the first click of a double click has opened. */
let clicked = '';

/** Shows a snippet of the server without parsing it as HTML. */
function Marked({ html }: { html: string }) {
  return html.split(/<\/?mark>/).map((piece, index) => {
    const text = piece.replace(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => ENTITIES[name]);
    return index % 2 ? <mark key={index}>{text}</mark> : text;
  });
}

/** The name of a file leaves no room for the words before a match. */
const fromFirstMark = (html: string) =>
  html.slice(html.lastIndexOf(' ', html.indexOf('<mark>')) + 1);

function People({ email, members }: { email: Summary; members: Summary[] }) {
  const [t, { account, folders }] = [useT(), viewIn(useView(), accountOf(email.id))];
  const own = folders.filter(({ role }) => role === 'sent' || role === 'drafts');
  const isOwn = (one: Summary) => own.some(({ id }) => one.mailboxIds[id]);
  if (isOwn(email)) {
    const names = email.to?.map(displayName).join(', ');
    return names ? t('wm-to-names', { names }) : t('wm-no-recipient');
  }
  const isMe = (one: Summary) =>
    (!account && isOwn(one)) || one.from?.[0]?.email === knownSession()?.username;
  const name = (one: Summary) =>
    members.length > 1 && isMe(one) ? t('wm-me') : displayName(one.from?.[0]) || t('wm-no-sender');
  const names = [...new Set(members.map(name))];
  const shown = names.length > NAMES_MAX ? [names[0], '…', ...names.slice(-2)] : names;
  return shown.map((one) => (names.length > 2 ? one.split(/[\s,]+/)[0] : one)).join(', ');
}

/** Says that an answer has been begun, and in a shared mailbox by whom. */
function DraftMark({ drafts }: { drafts: Summary[] }) {
  const [t, { folder }] = [useT(), useView()];
  const name = drafts.map(colleagueOf).find(Boolean)?.split('@')[0];
  if (drafts.length === 0 || (folder?.role === 'drafts' && !name)) return null;
  return <span className="wm-draft">{name ? t('wm-draft-by', { name }) : t('wm-draft')}</span>;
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
  const [t, f, { list, search, params }] = [useT(), useFormat(), useView()];
  const account = accountOf(email.id);
  const [snippet, snooze] = [list.snippets.get(email.id), snoozes.use().get(email.id)];
  const file = snippet?.attachment;
  const passage = file?.preview ? fromFirstMark(file.preview) : snippet?.preview;
  const until = snooze && !snooze.isAwake && email.mailboxIds[snooze.mailboxId] && snooze.until;
  const folder = search && mailboxes.get()[account]?.find(({ id }) => email.mailboxIds[id]);
  // A draft has not been sent, so it neither counts nor makes its author a participant.
  const sent = members.filter(({ keywords }) => !keywords.$draft);
  const counted = sent.length > 0 ? sent : [email];
  return (
    <>
      <span className="wm-people">
        <bdi>
          <People email={email} members={counted} />
        </bdi>
        {counted.length > 1 && <span className="wm-count">{counted.length}</span>}
        <DraftMark drafts={members.filter(({ keywords }) => keywords.$draft)} />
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
        {file && (
          <span className="wm-matched-file">
            <Paperclip role="img" aria-label={t('wm-found-in-file')} />
            <bdi>{file.name || t('wm-found-in-file')}</bdi>
          </span>
        )}
        <bdi>{passage ? <Marked html={passage} /> : email.preview}</bdi>
      </span>
      <span className="wm-chips">
        {until && (
          <span className="wm-chip">
            <AlarmClock role="img" aria-label={t('wm-snoozed-until')} />
            {f.day(until)} {f.time(until)}
          </span>
        )}
        <Labels emails={members} />
        {search && account && (
          <span className="wm-chip" title={addressOf(account)}>
            <Users role="img" aria-label={t('wm-shared-by', { address: addressOf(account) })} />
            <bdi>{addressOf(account).split('@')[0]}</bdi>
          </span>
        )}
        {folder && !(account && folder.role === 'inbox') && (
          <span className="wm-chip">{nameOf(folder)}</span>
        )}
      </span>
      <span className="wm-when">
        <Marks email={email} members={counted} />
        {params.sort?.endsWith('size') ? f.size(email.size ?? 0) : shortTime(f, email.receivedAt)}
      </span>
    </>
  );
}

function press(view: View, index: number, event: MouseEvent) {
  if (event.shiftKey) return start(() => extendTo(view.list, index));
  const isBox = (event.target as Element).closest('.wm-check');
  if (isBox || event.ctrlKey || event.metaKey) return toggleRow(view.list, index);
  if (event.detail > 1 && view.folder?.role === 'drafts') return;
  if (event.detail > 1) return openRow(view, view.list.indexOf(clicked), !view.isSinglePane);
  clicked = view.list.idAt(index) ?? '';
  clearSelection();
  openRow(view, index);
}

function swipeCommand(view: View, offset: number) {
  const name = offset > 0 ? 'archive' : 'remove';
  const command = dragged.target && commandsFor(view, dragged.target)[name];
  return command?.hidden ? undefined : command;
}

/** Names the action in the space that a swipe has uncovered. */
function SwipeHint({ offset }: { offset: number }) {
  const [command, width] = [swipeCommand(useView(), offset), Math.abs(offset)];
  if (!command) return null;
  const side = offset > 0 ? 'before tone-success' : 'after tone-danger';
  return (
    <span
      className={`wm-swipe ${side}${width >= SWIPE_PX ? ' armed' : ''}`}
      style={{ width }}
      aria-hidden
    >
      <span>
        <command.icon />
        {command.label}
      </span>
    </span>
  );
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
  const [offset, swiping] = useSwipe((by) => start(() => swipeCommand(view, by)?.onAction()));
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
  const mayFlag = may(view, 'maySetKeywords', own);
  const states = Object.entries({ unread: isUnread, open: isOpen, cursor: isCursor });
  const grab = ({ isPrimary, pointerType }: PointerEvent) => {
    const isOfSelection = isSelected && pointerType !== 'touch';
    // A second finger cancels a swipe.
    if (!isPrimary) dragged.target = undefined;
    else dragged.target = isOfSelection ? selectionTarget(view) : rowTarget(view, email.id);
    if (pointerType === 'mouse') prefetchBody(email.id);
  };
  const drag = ({ dataTransfer }: DragEvent) => {
    dragged.token = String(Math.random());
    dataTransfer.setData(DRAG_TYPE, dragged.token);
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
      onPointerDown={grab}
      {...swiping}
      style={{ top, translate: offset ? `${offset}px` : undefined }}
      onClick={(event) => press(view, index, event)}
    >
      {offset !== 0 && <SwipeHint offset={offset} />}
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
          disabled={!mayFlag}
          onClick={flag}
        >
          <Flag aria-hidden />
        </button>
      </span>
    </div>
  );
});
