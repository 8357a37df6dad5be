// One message of a conversation, folded or open.

import { isOffline } from '@/api';
import { path, useAccess, useNavigate } from '@/app';
import { colleagueOf, compose, DeliveryStatus, saveMailSettings } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { downloadUrl, maySendFrom, type Address } from '@/jmap';
import { ActionMenu, Badge, Button, Details, IconButton, Loaded, type MenuAction } from '@/ui';
import { Ban, CircleHelp, Code, Download, FilePen, Flag, Forward, ListFilter } from 'lucide-react';
import { CornerUpRight, Paperclip, Printer, Reply, ReplyAll, Type, UserPlus } from 'lucide-react';
import { useEffect } from 'react';
import { mark, start } from '../actions';
import { useBody, type Body } from '../body';
import { emailOf, type Summary } from '../cache';
import { Authors } from '../Colleagues';
import { commandsFor } from '../commands';
import { displayName, shortTime } from '../conversation';
import { nameOf } from '../folders';
import { actsAsOwner, apiNameOf, may } from '../rights';
import { verificationOf } from '../sender';
import { messageTarget } from '../targets';
import { dialog, useView } from '../view';
import { Addresses } from './Addresses';
import { FileNames } from './Attachments';
import { Content, partsOf } from './Content';
import { printMessage } from './print';
import { ReceiptRequest } from './Receipts';
import { blockSender, unsubscribe, unsubscribeUrls } from './senderActions';
import type { Trust } from './useRemote';
import { Warnings } from './Warnings';

const AVATAR_TONES = ['info', 'success', 'warning', 'danger', 'neutral'];
const FILE_NAME_MAX = 80;

function Avatar({ address }: { address?: Address }) {
  const sum = [...(address?.email ?? '')].reduce((all, one) => all + one.charCodeAt(0), 0);
  const initial = /[\p{L}\d]/u.exec(displayName(address))?.[0] ?? '?';
  const tone = AVATAR_TONES[sum % AVATAR_TONES.length];
  return <span className={`avatar tone-${tone}`} data-initial={initial} aria-hidden />;
}

export function sourceLink({ blobId = '', subject }: Pick<Summary, 'blobId' | 'subject'>) {
  const name = `${[...(subject?.trim() || 'message')].slice(0, FILE_NAME_MAX).join('')}.eml`;
  return { href: downloadUrl({ blobId, name, type: 'message/rfc822' }), download: name };
}

function MessageMenu({ email, body }: { email: Summary; body: Body }) {
  const [t, view, access, navigate] = [useT(), useView(), useAccess(), useNavigate()];
  const [emailId, from] = [email.id, body.from?.find((one) => one.email.includes('@'))];
  const commands = commandsFor(view, messageTarget(view, emailId));
  const item = (label: string, icon: MenuAction['icon'], onAction: () => unknown, hidden = false) =>
    ({ label, icon, onAction, hidden }) satisfies MenuAction;
  const write = (mode: 'reply-all' | 'reply-list' | 'forward' | 'edit-as-new') => () =>
    compose({ mode, emailId });
  const address = from?.email ?? '';
  const add = async () => from && (await import('@/features/contacts/sender')).addSender(from);
  const owner = apiNameOf(view.account, access.account);
  const rules = `${path`/accounts/${owner}/rules`}?sender=${encodeURIComponent(address)}`;
  const [{ fixedWidth }, isGuest] = [view.settings, !actsAsOwner(view.account)];
  const items = [
    item(t('wm-reply-all'), ReplyAll, write('reply-all')),
    item(t('wm-reply-list'), ReplyAll, write('reply-list'), !body.listPost),
    item(t('wm-forward'), Forward, write('forward')),
    commands.forward,
    item(
      t('wm-redirect'),
      CornerUpRight,
      () => dialog.set({ kind: 'redirect', emailId }),
      email.keywords.$draft || isGuest,
    ),
    item(t('wm-edit-as-new'), FilePen, write('edit-as-new')),
    ...[commands.read, commands.flag, commands.move, commands.remove],
    item(t('wm-add-contact'), UserPlus, add, !from),
    item(
      t('wm-block'),
      Ban,
      () => blockSender(owner, address),
      !from || isGuest || !access.permissions.change_filter || !access.permissions.manager,
    ),
    item(t('wm-rule'), ListFilter, () => navigate(rules), !from || isGuest),
    item(t('wm-why'), CircleHelp, () => dialog.set({ kind: 'why', emailId }), isGuest),
    item(
      t(fixedWidth ? 'wm-font-normal' : 'wm-font-fixed'),
      Type,
      () => saveMailSettings({ fixedWidth: !fixedWidth }),
      !body.htmlBody.some(({ type }) => type === 'text/plain'),
    ),
    item(t('wm-print'), Printer, () => printMessage(emailId)),
    item(t('download'), Download, () =>
      Object.assign(document.createElement('a'), sourceLink(body)).click(),
    ),
    item(t('wm-source'), Code, () => dialog.set({ kind: 'source', emailId })),
  ];
  return <ActionMenu label={t('wm-message-actions')} items={items} />;
}

function Recipients({ email, body }: { email: Summary; body: Body }) {
  const [t, f, { folders }] = [useT(), useFormat(), useView()];
  const names = [...(body.to ?? []), ...(body.cc ?? [])].map(displayName).join(', ');
  const line = (label: string, list: Address[] | null) =>
    list && list.length > 0 && [label, <Addresses list={list} />];
  return (
    <details className="wm-recipients">
      <summary>{names ? t('wm-to-names', { names }) : t('wm-no-recipient')}</summary>
      <Details
        items={[
          line(t('mail-from'), body.from),
          line(t('wm-sender'), body.sender),
          line(t('wm-redirected-by'), body.resentFrom?.[0] ?? null),
          line(t('wm-reply-to'), body.replyTo),
          line(t('mail-to'), body.to),
          line('Cc', body.cc),
          line(t('wm-bcc'), body.bcc),
          [t('date'), f.dateTime(body.sentAt ?? email.receivedAt)],
          [t('wm-folder'), f.list(folders.filter(({ id }) => email.mailboxIds[id]).map(nameOf))],
          [t('size'), f.size(email.size ?? 0)],
        ]}
      />
    </details>
  );
}

function JunkNotice({ emailId }: { emailId: string }) {
  const [t, view] = [useT(), useView()];
  const { spam } = commandsFor(view, messageTarget(view, emailId));
  return (
    <div className="wm-notice">
      <span className="wm-wide">{t('wm-in-junk')}</span>
      {actsAsOwner(view.account) && (
        <>
          <Button small onPress={() => dialog.set({ kind: 'why', emailId })}>
            {t('wm-why')}
          </Button>
          <Button small variant="ghost" onPress={() => start(spam.onAction)}>
            {t('wm-keep')}
          </Button>
        </>
      )}
    </div>
  );
}

function Unsubscribe({ emailId, body }: { emailId: string; body: Body }) {
  const [t, { page, mailto }] = [useT(), unsubscribeUrls(body)];
  if (!page && !mailto) return null;
  return (
    <div className="wm-unsubscribe">
      <Button small variant="ghost" onPress={() => unsubscribe(emailId, body)}>
        {t('wm-unsubscribe')}
      </Button>
    </div>
  );
}

/** Marks a message as read once it has been shown for as long as the user has chosen. */
function useMarkRead(id: string, isShown: boolean) {
  const view = useView();
  const { markReadSeconds } = view.settings;
  useEffect(() => {
    if (!isShown || markReadSeconds === null || emailOf(id)?.keywords.$seen) return;
    if (!may(view, 'maySetSeen', messageTarget(view, id).known)) return;
    const read = () => start(() => mark(messageTarget(view, id), '$seen', true));
    const timer = setTimeout(read, markReadSeconds * 1000);
    return () => clearTimeout(timer);
  }, [id, isShown]);
}

function trustOf({ keywords }: Summary, body: Body, isIn: (role: string) => boolean): Trust {
  const verification = verificationOf(body);
  // Deleting spam does not make it harmless.
  const wasJunk = isIn('trash') && (keywords.$junk || /^yes/i.test(body.spamStatus ?? ''));
  const isSpam = isIn('junk') || (wasJunk && !keywords.$notjunk);
  const isSuspect = Boolean(isSpam || body.impersonation || verification === 'failed');
  const isBelieved = !isSuspect && verification !== 'indirect' && body.from?.length === 1;
  return { isSuspect, sender: isBelieved ? body.from?.[0].email.toLowerCase() : undefined };
}

function DraftBadge({ email }: { email: Summary }) {
  const [t, name] = [useT(), colleagueOf(email)];
  return <Badge tone="warning">{name ? t('wm-draft-by', { name }) : t('wm-draft')}</Badge>;
}

interface Props {
  email: Summary;
  /** Undefined for the only message of a conversation, which cannot be folded. */
  onToggle?: () => void;
}

export function OpenMessage({ email, onToggle }: Props) {
  const [t, f, { account, folders }, query] = [useT(), useFormat(), useView(), useBody(email.id)];
  const isIn = (wanted: string) =>
    folders.some(({ id, role }) => role === wanted && email.mailboxIds[id]);
  const [emailId, from, body, isDraft] = [
    email.id,
    email.from?.[0],
    query.data,
    email.keywords.$draft,
  ];
  const verification = body && verificationOf(body);
  useMarkRead(emailId, !isOffline.use() && Boolean(body));
  const sender = (
    <>
      <bdi className="wm-name">{displayName(from) || t('wm-no-sender')}</bdi>{' '}
      {from?.name && <bdi className="muted">{from.email}</bdi>}{' '}
      {verification === 'indirect' && (
        <span className="muted">{t('wm-via', { domain: body?.verifiedDomain ?? '' })}</span>
      )}
      {isDraft && <DraftBadge email={email} />}
      {account && <Authors email={email} />}
    </>
  );
  return (
    <div id={`wm-message-${emailId}`} className="wm-message open">
      <div className="wm-message-head">
        <Avatar address={from} />
        <div className="wm-from">
          {onToggle ? (
            <button type="button" aria-expanded onClick={onToggle}>
              {sender}
            </button>
          ) : (
            sender
          )}
        </div>
        <div className="wm-message-tools">
          {email.keywords.$flagged && (
            <Flag className="wm-flagged" role="img" aria-label={t('wm-flagged')} />
          )}
          <time className="muted" dateTime={email.receivedAt} title={f.dateTime(email.receivedAt)}>
            <span>{shortTime(f, email.receivedAt)}</span>
            <span>{f.dateTime(email.receivedAt)}</span>
          </time>
          {isDraft && maySendFrom(account) ? (
            <Button small onPress={() => compose({ mode: 'draft', emailId })}>
              {t('wm-continue')}
            </Button>
          ) : (
            <IconButton
              icon={Reply}
              label={t('wm-reply-this')}
              onPress={() => compose({ mode: 'reply', emailId })}
            />
          )}
          {body && <MessageMenu email={email} body={body} />}
        </div>
        {body && <Recipients email={email} body={body} />}
        {body && !isIn('junk') && actsAsOwner(account) && (
          <Unsubscribe emailId={emailId} body={body} />
        )}
        {body && <FileNames parts={partsOf(body).files} />}
      </div>
      {isIn('sent') && maySendFrom(account) && <DeliveryStatus emailId={emailId} />}
      <Loaded query={query}>
        {(loaded) => (
          <>
            <Warnings body={loaded} />
            {isIn('junk') && <JunkNotice emailId={emailId} />}
            {!isDraft && !isIn('junk') && !isIn('sent') && actsAsOwner(account) && (
              <ReceiptRequest key={emailId} email={email} body={loaded} />
            )}
            <Content body={loaded} {...trustOf(email, loaded, isIn)} />
          </>
        )}
      </Loaded>
    </div>
  );
}

export function FoldedMessage({ email, onToggle }: Props) {
  const [t, f, { account }] = [useT(), useFormat(), useView()];
  const isUnread = !email.keywords.$seen;
  return (
    <button
      type="button"
      className={`wm-message folded${isUnread ? ' unread' : ''}`}
      aria-expanded={false}
      onClick={onToggle}
    >
      <Avatar address={email.from?.[0]} />
      {isUnread && <span className="sr-only">{t('wm-unread')}</span>}
      <bdi className="wm-name">{displayName(email.from?.[0]) || t('wm-no-sender')}</bdi>
      {email.keywords.$draft && <DraftBadge email={email} />}
      {account && <Authors email={email} />}
      <bdi className="muted wm-excerpt">{email.preview}</bdi>
      {email.hasAttachment && <Paperclip role="img" aria-label={t('wm-has-attachment')} />}
      <span className="muted">{shortTime(f, email.receivedAt)}</span>
    </button>
  );
}
