// Actions that concern the sender of a message.

import { api, call } from '@/api';
import { compose } from '@/features/compose';
import { translate } from '@/i18n';
import { accountOf, jmap, JmapError } from '@/jmap';
import { confirm, toast } from '@/ui';
import type { Body } from '../body';

export async function blockSender(account: string, address: string) {
  const [params, entry] = [{ path: { account } }, address.toLowerCase()];
  const patch = (body: object) => call(api.PATCH('/accounts/{account}/filter', { params, body }));
  // A wildcard in an address would block others too.
  if (/[*?]/.test(entry)) throw new Error(translate('wm-block-refused'));
  const { allow, deny } = await call(api.GET('/accounts/{account}/filter', { params }));
  await patch({ unlist: [entry], deny: [entry] });
  const own = (list: string[]) => list.filter((other) => other === entry);
  const undo = () => patch({ unlist: [entry], allow: own(allow), deny: own(deny) });
  toast(translate('wm-blocked', { address }), { undo });
}

export async function dismissWarning(account: string, address: string) {
  const params = { path: { account } };
  const patch = (body: object) => call(api.PATCH('/accounts/{account}/filter', { params, body }));
  const question = {
    title: translate('wm-fraud-dismiss-title', { address }),
    body: translate('wm-fraud-dismiss-body'),
    action: translate('wm-fraud-dismiss-action'),
    danger: true,
  };
  if (!(await confirm(question))) return;
  await patch({ no_warning: [address] });
  toast(translate('wm-fraud-dismissed', { address }), { undo: () => patch({ warn: [address] }) });
}

const firstUrl = (urls: Body['unsubscribe'], scheme: RegExp) =>
  urls?.find((url) => scheme.test(url) && URL.canParse(url));

export const unsubscribeUrls = ({ unsubscribe }: Body) => ({
  // One click goes to the first https URL, and the question names its host.
  page: firstUrl(unsubscribe, /^https:\/\//i) ?? firstUrl(unsubscribe, /^http:\/\//i),
  mailto: unsubscribe?.find((url) => /^mailto:/i.test(url)),
});

/** Leaves a list with one click (RFC 8058), or else by its address or its page (RFC 2369). */
export async function unsubscribe(emailId: string, body: Body) {
  const { page, mailto } = unsubscribeUrls(body);
  const ask = (text: string, action: string) =>
    confirm({ title: translate('wm-unsubscribe-title'), body: text, action });
  const host = page ? new URL(page).host : '';
  let reason = '';
  if (page && body.oneClick) {
    if (!(await ask(translate('wm-unsubscribe-body', { host }), translate('wm-unsubscribe'))))
      return;
    try {
      await jmap('Email/unsubscribe', { emailId });
      return toast(translate('wm-unsubscribed'));
    } catch (error) {
      if (!(error instanceof JmapError)) throw error;
      reason = `${translate('wm-unsubscribe-failed')} `;
    }
  }
  if (mailto && !reason)
    return compose({ mode: 'mailto', url: mailto, account: accountOf(emailId) });
  if (await ask(reason + translate('wm-unsubscribe-page', { host }), translate('wm-open-page'))) {
    open(page, '_blank', 'noopener,noreferrer');
  }
}
