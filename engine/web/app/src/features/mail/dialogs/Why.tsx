// Why a message is where it is: from the headers that delivery has added, and from the message log.

import { useGet } from '@/api';
import { path, useAccess } from '@/app';
import { Results } from '@/features/filter/Results';
import { Outcome } from '@/features/filter/Trace';
import { useFormat, useT, type Translate } from '@/i18n';
import { accountOf } from '@/jmap';
import { Button, Dialog, Loaded, Muted } from '@/ui';
import { viewIn } from '../accounts';
import { useBody, type Body } from '../body';
import { emailOf, type Summary } from '../cache';
import { nameOf } from '../folders';
import { apiNameOf } from '../rights';
import { isUnverified } from '../sender';
import { closeDialog, useView } from '../view';

function verdictOf(t: Translate, { keywords }: Summary, body: Body, isJunk: boolean) {
  const [, answer, score, threshold] =
    /^(Yes|No)\b.*?hits=(-?[\d.]+).*?required=([\d.]+)/.exec(body.spamStatus ?? '') ?? [];
  const scores = { score: Number(score), threshold: Number(threshold) };
  if (keywords.$junk) return t('wm-why-reported');
  if (keywords.$notjunk) return t('wm-why-cleared');
  if (body.denied) return t('wm-why-denied');
  if (answer === 'Yes')
    return t(scores.score >= scores.threshold ? 'wm-why-spam' : 'wm-why-check', scores);
  if (isJunk) return t('wm-why-moved');
  if (body.allowed) return t('wm-why-allowed');
  return answer ? t('wm-why-ham', scores) : t('wm-why-unfiltered');
}

function Trace({ queueId, account }: { queueId: string; account: string }) {
  const t = useT();
  const query = useGet('/traces', { params: { query: { search: queueId, account, limit: 1 } } });
  return (
    <Loaded query={query}>
      {({ items: [trace] }) =>
        trace?.id === queueId ? (
          <>
            {trace.recipients.map((recipient, index) => (
              <Outcome key={index} recipient={recipient} scope={{ level: 'account', account }} />
            ))}
            {trace.results.length > 0 && (
              <Results label={t('filter-tab-checks')} results={trace.results} />
            )}
          </>
        ) : (
          <Muted>{t('wm-why-no-log')}</Muted>
        )
      }
    </Loaded>
  );
}

export default function Why({ emailId }: { emailId: string }) {
  const [t, f, { folders }] = [useT(), useFormat(), viewIn(useView(), accountOf(emailId))];
  const account = apiNameOf(accountOf(emailId), useAccess().account);
  const [email, query] = [emailOf(emailId), useBody(emailId)];
  const places = folders.filter(({ id }) => email?.mailboxIds[id]);
  const explain = (known: Summary, body: Body) => [
    t('wm-why-folder', { folder: f.list(places.map(nameOf)) }),
    verdictOf(
      t,
      known,
      body,
      places.some(({ role }) => role === 'junk'),
    ),
    places.every(({ role }) => !role) && t('wm-why-filed'),
    isUnverified(body) && t('wm-unverified'),
    body.verifiedDomain && t('wm-why-verified', { domain: body.verifiedDomain }),
    body.client && t('wm-why-client', { client: body.client, time: f.dateTime(known.receivedAt) }),
    body.envelopeTo && t('wm-why-recipient', { address: body.envelopeTo.replace(/[<>]/g, '') }),
  ];
  return (
    <Dialog title={t('wm-why')} onClose={closeDialog} wide>
      <Loaded query={query}>
        {(body) => (
          <>
            <ul>
              {email &&
                explain(email, body).map((text, index) => text && <li key={index}>{text}</li>)}
            </ul>
            {body.queueId && <Trace queueId={body.queueId.trim()} account={account} />}
          </>
        )}
      </Loaded>
      <div className="row">
        <Button to={path`/accounts/${account}/spam`}>{t('wm-why-settings')}</Button>
        <Button to={path`/accounts/${account}/rules`}>{t('own-rules')}</Button>
      </div>
    </Dialog>
  );
}
