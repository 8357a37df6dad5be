// What goes on behind every screen of the webmail: the composer, and the notification of new mail.

import { useNavigate } from '@/app';
import { ComposeHost, useMailSettingsQuery } from '@/features/compose';
import { translate } from '@/i18n';
import { mailboxByRole, onChange, ref, request, sharedAccounts } from '@/jmap';
import type { Email, GetResponse } from '@/jmap';
import { useEffect } from 'react';
import { addressOf } from './folders';
import { pushState, syncPush } from './push';
import { actsAsOwner } from './rights';

/** The most notifications for one change. */
const NEWEST = 5;

async function newest(account: string) {
  const { id } = await mailboxByRole('inbox', account);
  const properties = ['from', 'subject', 'keywords', 'receivedAt'];
  const results = await request([
    ['Email/query', { filter: { inMailbox: id }, limit: NEWEST }],
    ['Email/get', { '#ids': ref(0, 'Email/query', '/ids'), properties }],
  ]);
  return results.get<GetResponse<Email>>(1).list;
}

/** Keeps the push subscription in step with the setting, which is undefined until it is read. */
function usePush(isOn: boolean | undefined) {
  const navigate = useNavigate();
  useEffect(() => {
    if (isOn === undefined) return;
    syncPush(isOn);
    if (!isOn) return;
    // The worker asks for this after a click on a notification.
    const open = ({ data }: MessageEvent<{ open?: string }>) =>
      void (data.open && navigate(data.open));
    navigator.serviceWorker?.addEventListener('message', open);
    // Without types, the listener runs whenever the stream opens: hourly, and with a new session.
    const stop = onChange([], () => syncPush(true));
    return () => {
      navigator.serviceWorker?.removeEventListener('message', open);
      stop();
    };
  }, [isOn]);
}

/** Announces new mail from the page itself, for a browser without a push subscription. */
function useNotifications(isOn: boolean) {
  const navigate = useNavigate();
  useEffect(() => {
    if (!isOn || !('Notification' in window)) return;
    const before = new Map<string, Email[]>();
    const check = async (account: string) => {
      if (!actsAsOwner(account)) return;
      const emails = await newest(account);
      const old = before.get(account);
      before.set(account, emails);
      if (!old || Notification.permission !== 'granted' || document.hasFocus()) return;
      const isNew = ({ id, receivedAt }: Email) =>
        old.every((one) => one.id !== id && one.receivedAt <= receivedAt);
      for (const { id, from, subject } of emails.filter(
        (one) => isNew(one) && !one.keywords.$seen,
      )) {
        const sender = from?.[0]?.name || from?.[0]?.email || translate('wm-no-sender');
        const title = account ? `${sender} → ${addressOf(account).split('@')[0]}` : sender;
        // The tag keeps several tabs from each showing one.
        new Notification(title, { body: subject ?? '', tag: id }).onclick = () => {
          window.focus();
          void navigate(`/webmail?email=${id}`);
        };
      }
    };
    const quietly = (account: string) => void check(account).catch(() => undefined);
    ['', ...(sharedAccounts.get()?.keys() ?? [])].forEach(quietly);
    return onChange(['EmailDelivery'], quietly, { shared: true });
  }, [isOn]);
}

export default function Host() {
  const [isOn, push] = [useMailSettingsQuery().data?.notifications, pushState.use()];
  usePush(isOn);
  useNotifications(isOn === true && push !== 'on');
  return <ComposeHost />;
}
