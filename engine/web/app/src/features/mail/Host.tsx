// What goes on behind every screen of the webmail: the composer, and the notification of new mail.

import { useNavigate } from '@/app';
import { ComposeHost, useMailSettingsQuery } from '@/features/compose';
import { translate } from '@/i18n';
import { mailboxByRole, onChange, ref, request, type Email, type GetResponse } from '@/jmap';
import { useEffect } from 'react';
import { pushState, syncPush } from './push';

/** The most notifications for one change. */
const NEWEST = 5;

async function newest() {
  const { id } = await mailboxByRole('inbox');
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
    let before: Email[] | undefined;
    const check = async () => {
      const emails = await newest();
      const old = before;
      before = emails;
      if (!old || Notification.permission !== 'granted' || document.hasFocus()) return;
      const isNew = ({ id, receivedAt }: Email) =>
        old.every((one) => one.id !== id && one.receivedAt <= receivedAt);
      for (const { id, from, subject } of emails.filter(
        (one) => isNew(one) && !one.keywords.$seen,
      )) {
        const title = from?.[0]?.name || from?.[0]?.email || translate('wm-no-sender');
        // The tag keeps several tabs from each showing one.
        new Notification(title, { body: subject ?? '', tag: id }).onclick = () => {
          window.focus();
          void navigate(`/webmail?email=${id}`);
        };
      }
    };
    const quietly = () => void check().catch(() => undefined);
    quietly();
    return onChange(['EmailDelivery'], quietly);
  }, [isOn]);
}

export default function Host() {
  const [isOn, push] = [useMailSettingsQuery().data?.notifications, pushState.use()];
  usePush(isOn);
  useNotifications(isOn === true && push !== 'on');
  return <ComposeHost />;
}
