import { api, call, useGet, type Schemas } from '@/api';
import { path, useAccess, useParams, type Access } from '@/app';
import { useT } from '@/i18n';
import {
  Button,
  Card,
  Details,
  Form,
  Loaded,
  Muted,
  Page,
  Row,
  TextArea,
  Time,
  useForm,
} from '@/ui';
import { ArrowLeft } from 'lucide-react';
import { State } from './TicketTable';
import './support.css';

type Action = Schemas['TicketAction'];

function Reply({ ticket }: { ticket: Schemas['Ticket'] }) {
  const t = useT();
  const isClosed = ticket.state === 'closed';
  const send = async (text: string, action?: Action) => {
    const params = { path: { number: ticket.number } };
    await call(api.POST('/tickets/{number}/comments', { params, body: { text, action } }));
  };
  const form = useForm({
    initial: { text: '' },
    submit: ({ text }) => send(text, isClosed ? 'reopen' : undefined),
    reset: true,
  });
  const act = (action: Action) => async () => {
    await send(form.values.text, action);
    form.set('text', '');
  };
  const actions = !isClosed && (
    <>
      {ticket.may_escalate && <Button onPress={act('escalate')}>{t('support-escalate')}</Button>}
      <Button onPress={act('close')}>{t('support-close')}</Button>
    </>
  );
  return (
    <Form form={form} submit={t(isClosed ? 'support-reopen' : 'support-send')} actions={actions}>
      <TextArea {...form.field('text')} label={t('support-reply')} rows={5} />
    </Form>
  );
}

function Conversation({ ticket }: { ticket: Schemas['Ticket'] }) {
  const t = useT();
  return (
    <>
      <Card title={ticket.subject}>
        <Details
          items={[
            [t('state'), <State ticket={ticket} />],
            [t('account'), ticket.account],
            [t('support-category'), t(`support-category-${ticket.category}`)],
          ]}
        />
      </Card>
      <ol className="ticket-comments" aria-label={t('support-comments')}>
        {ticket.comments.map((comment, index) => (
          <li key={index} data-staff={comment.staff}>
            <Row justify="between">
              <span>
                <strong>{comment.author}</strong>{' '}
                {comment.action && t(`support-did-${comment.action}`)}
              </span>
              <Muted>
                <Time value={new Date(comment.time_ms)} />
              </Muted>
            </Row>
            {comment.text && <p>{comment.text}</p>}
          </li>
        ))}
      </ol>
      <Card>
        <Reply ticket={ticket} />
      </Card>
    </>
  );
}

/** The list in which the user finds a ticket. */
function listOf(access: Access, ticket: Schemas['Ticket']) {
  const owner = ticket.account;
  if (owner === access.address) return path`/accounts/${access.account}/support`;
  if ((access.operator || access.role === 'support') && ticket.escalated)
    return '/operator/tickets';
  const domain = owner.split('@')[1];
  return domain && path`/domains/${domain}/tickets`;
}

export default function Ticket() {
  const t = useT();
  const number = Number(useParams().number);
  const ticket = useGet('/tickets/{number}', { params: { path: { number } } });
  const access = useAccess();
  const list = ticket.data && listOf(access, ticket.data);
  return (
    <Page
      title={t('support-ticket-number', { number: String(number) })}
      help={t('support-ticket-help')}
      actions={
        list && (
          <Button icon={ArrowLeft} to={list}>
            {t('support-all')}
          </Button>
        )
      }
    >
      <Loaded query={ticket}>{(data) => <Conversation ticket={data} />}</Loaded>
    </Page>
  );
}
