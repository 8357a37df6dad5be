// The reading pane: the conversation of the email that the URL names.

import { compose, isOwnDraft, ReplySlot } from '@/features/compose';
import { useT } from '@/i18n';
import { Button, Empty, IconButton, LoadError, Skeleton } from '@/ui';
import {
  ArrowLeft,
  ChevronDown,
  ChevronsUpDown,
  ChevronUp,
  Forward,
  Reply,
  ReplyAll,
  X,
} from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import { ActionBar } from './ActionBar';
import { prefetchBody } from './body';
import { emailOf, generation, hasWholeThread, loadEmails, membersOf, pinned } from './cache';
import { version, type Summary } from './cache';
import { Writers } from './Colleagues';
import { openedMembers, shownMembers, UNREAD_OPEN_MAX } from './conversation';
import { Labels } from './Labels';
import { Owner } from './ListPane';
import { FoldedMessage, OpenMessage } from './message/Message';
import { offerPrinting } from './message/print';
import { ReadAhead } from './ReadAhead';
import './reader.css';
import { highlight } from './search';
import { openRow } from './shortcuts';
import { dismissSnoozes, snoozes } from './snoozes';
import { rowTarget } from './targets';
import { useView } from './view';

/** The most messages before the user asks for the earlier ones. */
const SHOWN_MAX = 30;

function Toolbar({ email, isPhone }: { email?: Summary | null; isPhone: boolean }) {
  const [t, view] = [useT(), useView()];
  const { list, openId, isSinglePane, go } = view;
  const index = list.indexOf(openId);
  const step = (by: number) => ({
    small: false,
    disabled: index < 0 || !list.idAt(index + by),
    onPress: () => openRow(view, index + by),
  });
  const close = { small: false, label: t('wm-back'), onPress: () => go({ email: '' }) };
  return (
    <div className="wm-bar">
      {isSinglePane && <IconButton icon={ArrowLeft} {...close} />}
      {email && (
        <ActionBar
          target={rowTarget(view, openId)}
          buttons={isPhone ? 5 : 8}
          worded={isPhone ? 0 : 2}
        />
      )}
      <span className="spacer" />
      {!isPhone && <IconButton icon={ChevronUp} label={t('wm-key-previous')} {...step(-1)} />}
      <IconButton icon={ChevronDown} label={t('wm-key-next')} {...step(1)} />
      {!isSinglePane && <IconButton icon={X} {...close} />}
    </div>
  );
}

function Answers({ emailId }: { emailId: string }) {
  const t = useT();
  const modes = [
    ['reply', Reply],
    ['reply-all', ReplyAll],
    ['forward', Forward],
  ] as const;
  return (
    <div className="row wm-answers">
      {modes.map(([mode, icon]) => (
        <Button key={mode} icon={icon} onPress={() => compose({ mode, emailId })}>
          {t(`wm-${mode}`)}
        </Button>
      ))}
    </div>
  );
}

function Conversation({ email }: { email: Summary }) {
  const [t, view] = [useT(), useView()];
  const members = shownMembers(view, email);
  const [choices, setChoices] = useState<Record<string, boolean>>({});
  const [showsAll, setShowsAll] = useState(false);
  const last = members.findLast(({ keywords }) => !keywords.$draft);
  // A message that has opened because it was unread stays open when it is read.
  const wanted = openedMembers(view, email);
  const fresh =
    Object.keys(choices).length > 2 * UNREAD_OPEN_MAX
      ? []
      : wanted.filter(({ id }) => !(id in choices));
  if (fresh.length > 0)
    setChoices({ ...choices, ...Object.fromEntries(fresh.map(({ id }) => [id, true])) });
  const shown = members.filter(
    ({ id }, index) => showsAll || choices[id] || index >= members.length - SHOWN_MAX,
  );
  const ids = shown.map(({ id }) => id);
  useEffect(() => void loadEmails(ids, false).catch(() => undefined), [ids.join()]);
  const firstOpen = ids.find((id) => choices[id]);
  useEffect(() => {
    if (firstOpen && ids.indexOf(firstOpen) > 3)
      document.getElementById(`wm-message-${firstOpen}`)?.scrollIntoView();
  }, [hasWholeThread(email)]);
  const heading = useRef<HTMLHeadingElement>(null);
  const count = members.filter(({ keywords }) => !keywords.$draft).length;
  useEffect(() => {
    const conversation = heading.current?.closest('.wm-conversation');
    return conversation ? offerPrinting(conversation, count) : undefined;
  }, [count]);
  const openAll = () => setChoices(Object.fromEntries(ids.map((id) => [id, true])));
  const words = view.search?.words ?? [];
  useEffect(
    () => (heading.current ? highlight(heading.current, words) : undefined),
    [words.join()],
  );
  return (
    <>
      <div className="wm-subject-line">
        <h2 ref={heading} dir="auto">
          {email.subject || t('mail-no-subject')}
        </h2>
        <Labels emails={members} />
        {shown.some(({ id, keywords }) => !choices[id] && !keywords.$draft) && (
          <IconButton icon={ChevronsUpDown} label={t('wm-open-all')} onPress={openAll} />
        )}
      </div>
      {view.account && <Writers email={email} />}
      {shown.length < members.length && (
        <Button small onPress={() => setShowsAll(true)}>
          {t('wm-earlier', { count: members.length - shown.length })}
        </Button>
      )}
      {shown.map((one) => {
        const Message = choices[one.id] || members.length === 1 ? OpenMessage : FoldedMessage;
        const toggle = () => {
          setChoices({ ...choices, [one.id]: !choices[one.id] });
          // The button that was pressed is replaced by another.
          requestAnimationFrame(() =>
            document.querySelector<HTMLElement>(`[data-email=${one.id}] [aria-expanded]`)?.focus(),
          );
        };
        const draft = one.keywords.$draft && (isOwnDraft(one) ? 'own' : 'other');
        return (
          <div key={one.id} data-email={one.id} data-draft={draft}>
            <Message email={one} onToggle={members.length > 1 ? toggle : undefined} />
          </div>
        );
      })}
      {last && <Answers emailId={view.search ? email.id : last.id} />}
      <ReplySlot threadId={email.threadId} />
    </>
  );
}

export function Reader({ isPhone }: { isPhone: boolean }) {
  const [t, { account, openId, search, settings, isSinglePane }, at] = [
    useT(),
    useView(),
    generation.use(),
  ];
  const [error, setError] = useState<unknown>();
  const scroller = useRef<HTMLDivElement>(null);
  version.use();
  const email = emailOf(openId);
  const load = () =>
    loadEmails([openId], settings.conversations).then(() => setError(undefined), setError);
  useEffect(() => void load(), [at, settings.conversations]);
  useEffect(() => {
    prefetchBody(openId);
    if (document.activeElement?.closest('.composer, .early-text')) return;
    if (isSinglePane || document.activeElement === document.body) scroller.current?.focus();
  }, []);
  useEffect(() => {
    if (!email) return;
    pinned.threadId = email.threadId;
    const returned = membersOf(email).filter(({ id }) => snoozes.get().get(id)?.isAwake);
    if (returned.length > 0)
      void dismissSnoozes(returned.map(({ id }) => id)).catch(() => undefined);
  }, [email?.threadId]);
  const isReady = email?.preview !== undefined;
  return (
    <section className="wm-reader" aria-label={t('wm-reader')}>
      <Toolbar email={email} isPhone={isPhone} />
      {account && (isSinglePane || search) && <Owner />}
      <div ref={scroller} className="wm-conversation" tabIndex={-1}>
        {email === null && <Empty title={t('wm-gone')} />}
        {email !== null &&
          !isReady &&
          (error ? <LoadError error={error} retry={load} /> : <Skeleton />)}
        {email && isReady && <Conversation email={email} />}
      </div>
      <ReadAhead />
    </section>
  );
}
