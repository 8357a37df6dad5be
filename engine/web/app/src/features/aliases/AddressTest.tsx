import { ApiError, useGet, type Schemas } from '@/api';
import { useSearchParams } from '@/app';
import { errorText, useT } from '@/i18n';
import { AddressField, Alert, Badge, Card, Form, Muted, Row, Stack, useForm } from '@/ui';
import './aliases.css';

type Step = Schemas['RouteStep'];

const isFinal = ({ outcome }: Step) =>
  ['mailbox', 'outside', 'hidden', 'old-server', 'switching'].includes(outcome);
const isLimited = ({ writers = 'anyone' }: Step) => writers !== 'anyone';
const toneOf = (step: Step) =>
  isFinal(step)
    ? 'success'
    : step.outcome === 'passed' || step.outcome === 'duplicate'
      ? 'neutral'
      : 'danger';

export function AddressTest({ domain }: { domain: string }) {
  const t = useT();
  const [{ address = '', sender = '' }, setParams] = useSearchParams();
  const test = useGet(
    '/domains/{domain}/address-test',
    { params: { path: { domain }, query: { address, sender: sender || undefined } } },
    { enabled: address !== '' },
  );
  const form = useForm({
    initial: { address, sender },
    guard: false,
    submit: async (values) => {
      if (values.address === address && values.sender === sender) await test.refetch();
      else setParams(values);
    },
  });
  const faulty =
    test.error instanceof ApiError && test.error.field === 'sender' ? 'sender' : 'address';
  const field = (name: 'address' | 'sender') => {
    const own = form.field(name);
    return {
      ...own,
      error: own.error ?? (test.error && name === faulty ? errorText(test.error) : undefined),
    };
  };
  return (
    <Card title={t('route-title')} description={t('route-help')}>
      <Stack>
        <Form form={form} submit={t('route-run')}>
          <AddressField
            {...field('address')}
            label={t('address')}
            placeholder={`info@${domain}`}
            required
          />
          <AddressField
            {...field('sender')}
            label={t('route-sender')}
            help={t('route-sender-help')}
          />
        </Form>
        {address && test.data && !test.error && (
          <>
            <Alert tone={test.data.verdict === 'accepted' ? 'success' : 'danger'}>
              {t(`route-verdict-${test.data.verdict}`, {
                count: test.data.steps.filter(isFinal).length,
              })}
            </Alert>
            {!sender && test.data.steps.some(isLimited) && <Alert>{t('route-limited')}</Alert>}
            <Branches steps={test.data.steps} parent={null} />
            {test.data.truncated && <Muted>{t('route-truncated')}</Muted>}
          </>
        )}
      </Stack>
    </Card>
  );
}

function Branches({ steps, parent }: { steps: Step[]; parent: number | null }) {
  const t = useT();
  const below = [...steps.entries()].filter(([, step]) => step.parent === parent);
  if (below.length === 0) return null;
  return (
    <ul className="route">
      {below.map(([index, step]) => (
        <li key={index}>
          <Row>
            <strong>{step.address}</strong>
            <Badge tone={toneOf(step)}>{t(`route-outcome-${step.outcome}`)}</Badge>
          </Row>
          <p className="muted">
            {step.reason !== 'tested' && t(`route-reason-${step.reason}`)}{' '}
            {step.matched && t(`route-match-${step.matched}`, { address: step.taken_by ?? '' })}{' '}
            {isLimited(step) && t(`route-writers-${step.writers}`)}
          </p>
          <Branches steps={steps} parent={index} />
        </li>
      ))}
    </ul>
  );
}
