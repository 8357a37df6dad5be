import { useGet, type Schemas } from '@/api';
import { useSearchParam } from '@/app';
import { errorText, useT } from '@/i18n';
import { Alert, Badge, Card, Form, Muted, Row, Stack, TextField, useForm } from '@/ui';
import './aliases.css';

type Step = Schemas['RouteStep'];

const isFinal = ({ outcome }: Step) =>
  ['mailbox', 'outside', 'hidden', 'old-server', 'switching'].includes(outcome);
const toneOf = (step: Step) =>
  isFinal(step)
    ? 'success'
    : step.outcome === 'passed' || step.outcome === 'duplicate'
      ? 'neutral'
      : 'danger';

export function AddressTest({ domain }: { domain: string }) {
  const t = useT();
  const [address, setAddress] = useSearchParam('address');
  const test = useGet(
    '/domains/{domain}/address-test',
    { params: { path: { domain }, query: { address } } },
    { enabled: address !== '' },
  );
  const form = useForm({
    initial: { address },
    guard: false,
    submit: async (values) => {
      if (values.address === address) await test.refetch();
      else setAddress(values.address);
    },
  });
  const field = form.field('address');
  return (
    <Card title={t('route-title')} description={t('route-help')}>
      <Stack>
        <Form form={form} submit={t('route-run')}>
          <TextField
            {...field}
            error={field.error ?? (test.error ? errorText(test.error) : undefined)}
            label={t('address')}
            placeholder={`info@${domain}`}
            required
            autoComplete="off"
          />
        </Form>
        {address && test.data && !test.error && (
          <>
            <Alert tone={test.data.verdict === 'accepted' ? 'success' : 'danger'}>
              {t(`route-verdict-${test.data.verdict}`, {
                count: test.data.steps.filter(isFinal).length,
              })}
            </Alert>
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
            {step.matched && t(`route-match-${step.matched}`, { address: step.taken_by ?? '' })}
          </p>
          <Branches steps={steps} parent={index} />
        </li>
      ))}
    </ul>
  );
}
