import { api, batch, call, useGet, type Schemas } from '@/api';
import { useAccess, useAccount, useIsOwner, useSearchParams } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, confirm, DateField, Form, Loaded, Page, Tabs } from '@/ui';
import { toast, useForm } from '@/ui';
import { Eraser } from 'lucide-react';
import { clockTime, momentOf } from '../compose/times';
import { Documents } from './Documents';
import { Messages } from './Messages';

type History = Schemas['MailHistory'];

const HOUR_MS = 3600 * 1000;

export default function Restore() {
  const [t, account, isOwner] = [useT(), useAccount(), useIsOwner()];
  const documents = { id: 'documents', label: t('past-documents'), content: <Documents /> };
  const query = useGet('/accounts/{account}/mail-history', { params: { path: { account } } });
  return (
    <Page title={t('past-title')} help={t(isOwner ? 'past-help' : 'past-help-team')}>
      <Loaded query={query}>
        {(history) =>
          history.retention_ms === 0 ? (
            <Alert>{t('past-off')}</Alert>
          ) : (
            <>
              <Tabs
                label={t('past-title')}
                tabs={[
                  { id: 'deleted', label: t('past-deleted'), content: <Deleted {...history} /> },
                  { id: 'moment', label: t('past-moment'), content: <Moment {...history} /> },
                  ...(isOwner ? [documents] : []),
                ]}
              />
              {isOwner && <Erase {...history} />}
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Deleted({ evicted_ms, max_bytes }: History) {
  const [t, f] = [useT(), useFormat()];
  return (
    <>
      {evicted_ms != null && (
        <Alert tone="warning">
          {t('past-evicted', { time: f.dateTime(new Date(evicted_ms)), size: f.size(max_bytes) })}
        </Alert>
      )}
      <Card flush>
        <Messages />
      </Card>
    </>
  );
}

function Moment({ since_ms }: History) {
  const [t, f, [params, change]] = [useT(), useFormat(), useSearchParams()];
  const at = Number(params.at) || undefined;
  const since = f.dateTime(new Date(since_ms));
  const form = useForm({
    initial: { time: clockTime(at ?? Math.max(since_ms, Date.now() - HOUR_MS), f.timeZone) },
    guard: false,
    validate: ({ time }) => {
      const ms = momentOf(time, f.timeZone)?.getTime() ?? 0;
      return { time: (ms < since_ms || ms > Date.now()) && t('past-range', { since }) };
    },
    submit: ({ time }) =>
      change({ at: String(momentOf(time, f.timeZone)?.getTime()), 'm-mailbox': '', 'm-after': '' }),
    reset: true,
  });
  return (
    <>
      <Card>
        <Form form={form} submit={t('past-show')}>
          <DateField
            {...form.field('time')}
            label={t('past-time')}
            help={t('past-time-help', { since })}
            time
          />
        </Form>
      </Card>
      {at && (
        <Card flush title={t('past-as-of', { time: f.dateTime(new Date(at)) })}>
          <Messages at={at} />
        </Card>
      )}
    </>
  );
}

function Erase({ messages: count, bytes, retention_ms }: History) {
  const [t, f, account, access] = [useT(), useFormat(), useAccount(), useAccess()];
  const values = { count, size: f.size(bytes), time: f.duration(retention_ms / 1000) };
  const erase = async () => {
    const [title, body] = [t('past-erase-all-title'), t('past-erase-all-body', values)];
    if (!(await confirm({ title, body, action: t('past-erase'), danger: true }))) return;
    await batch(async () => {
      const request = { params: { path: { account } }, body: { confirm: access.account ?? '' } };
      for (let more = true; more;) {
        ({ more } = await call(api.POST('/accounts/{account}/mail-history/erase', request)));
      }
    });
    toast(t('past-erased-all'));
  };
  return (
    <Card title={t('past-kept')} description={t('past-kept-help', values)}>
      <div>
        <Button icon={Eraser} onPress={erase}>
          {t('past-erase-all')}
        </Button>
      </div>
    </Card>
  );
}
