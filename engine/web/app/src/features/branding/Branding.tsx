// The branding of the provider, or of the customer in the path.

import { api, call, useGet, type Schemas } from '@/api';
import { useAccess, useParams } from '@/app';
import { useT } from '@/i18n';
import {
  Alert,
  Card,
  Checkbox,
  Fieldset,
  FileField,
  Form,
  Grid,
  Loaded,
  Muted,
  Page,
  Row,
  Stack,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import './branding.css';

const CUSTOMER = '/customers/{customer}/branding';
const LOGO_MAX_BYTES = 64 * 1024;
const NAME_MAX_CHARS = 60;
/** The accent of the design tokens. */
const DEFAULT_COLOR = '#4353d9';
const TEXTS = ['name', 'color', 'help_url', 'sender_address', 'sender_name'] as const;

type Branding = Schemas['Branding'];
type Values = Record<(typeof TEXTS)[number], string> & { logo: File | null; removeLogo: boolean };
interface Part {
  branding: Branding;
  form: FormState<Values>;
}

async function base64(file: File) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

function Appearance({ branding: { own, inherited, effective, editable }, form }: Part) {
  const [t, disabled] = [useT(), !editable];
  const fallback = inherited.color ?? DEFAULT_COLOR;
  const picker = (
    <input
      type="color"
      className="branding-color"
      aria-label={t('branding-color-pick')}
      disabled={disabled}
      value={/^#[0-9a-f]{6}$/i.test(form.values.color) ? form.values.color : fallback}
      onChange={({ target }) => form.set('color', target.value)}
    />
  );
  return (
    <Grid>
      <TextField
        {...form.field('name')}
        label={t('branding-name')}
        help={t('branding-name-help')}
        placeholder={inherited.name ?? undefined}
        maxLength={NAME_MAX_CHARS}
        disabled={disabled}
      />
      <TextField
        {...form.field('color')}
        label={t('branding-color')}
        help={t('branding-color-help')}
        placeholder={fallback}
        suffix={picker}
        disabled={disabled}
      />
      <TextField
        {...form.field('help_url')}
        label={t('branding-help-url')}
        help={t('branding-help-url-help')}
        placeholder={inherited.help_url ?? 'https://'}
        inputMode="url"
        disabled={disabled}
      />
      <Stack gap="s">
        <FileField
          {...form.field('logo')}
          label={t('branding-logo')}
          help={t('branding-logo-help')}
          accept="image/png,image/jpeg,image/webp"
          disabled={disabled}
        />
        {effective.logo_path && (
          <Row>
            <img className="branding-logo" src={effective.logo_path} alt={t('branding-logo-now')} />
            {own.logo_path && editable && (
              <Checkbox {...form.field('removeLogo')} label={t('branding-logo-remove')} />
            )}
            {!own.logo_path && <Muted>{t('branding-logo-inherited')}</Muted>}
          </Row>
        )}
      </Stack>
    </Grid>
  );
}

function Sender({ branding: { own, inherited, effective, editable }, form }: Part) {
  const [t, from] = [useT(), effective.sender_address ?? ''];
  // Only a usable sender of the customer differs from the provider's.
  const isUnused = Boolean(own.sender_address) && from === inherited.sender_address;
  return (
    <Fieldset legend={t('support-mail')} help={t('branding-sender-help')}>
      <Alert tone={isUnused ? 'warning' : 'info'}>
        {t(isUnused ? 'branding-sender-unused' : 'branding-sender-now', { from })}
      </Alert>
      <Grid>
        <TextField
          {...form.field('sender_address')}
          type="email"
          label={t('support-mail-address')}
          help={t('branding-sender-address-help')}
          disabled={!editable}
        />
        <TextField
          {...form.field('sender_name')}
          label={t('support-mail-name')}
          placeholder={own.name ?? inherited.sender_name ?? undefined}
          maxLength={NAME_MAX_CHARS}
          disabled={!editable}
        />
      </Grid>
    </Fieldset>
  );
}

function Editor({ branding, customer }: { branding: Branding; customer?: string }) {
  const [t, { operator }, { own, hosts }] = [useT(), useAccess(), branding];
  const initial: Values = {
    name: own.name ?? '',
    color: own.color ?? '',
    help_url: own.help_url ?? '',
    sender_address: own.sender_address ?? '',
    sender_name: own.sender_name ?? '',
    logo: null,
    removeLogo: false,
  };
  const form = useForm<Values>({
    initial,
    reset: true,
    validate: ({ logo }) => ({ logo: (logo?.size ?? 0) > LOGO_MAX_BYTES && t('error-logo-size') }),
    submit: async (values) => {
      const body: Schemas['BrandingUpdate'] = {};
      for (const name of TEXTS) if (values[name] !== initial[name]) body[name] = values[name];
      if (values.removeLogo) body.logo = null;
      if (values.logo) body.logo = await base64(values.logo);
      if (customer) await call(api.PATCH(CUSTOMER, { params: { path: { customer } }, body }));
      else await call(api.PATCH('/branding', { body }));
    },
    success: t('saved'),
    // The server writes the brand into the start page.
    onDone: () => (!customer || !operator) && location.reload(),
  });
  return (
    <Form form={form} submit={branding.editable ? t('save') : undefined}>
      {customer && (
        <Alert tone="info">
          {hosts.length > 0
            ? t('branding-hosts', { hosts: hosts.join(', ') })
            : t('branding-no-hosts')}
        </Alert>
      )}
      <Appearance {...{ branding, form }} />
      {customer && <Sender {...{ branding, form }} />}
    </Form>
  );
}

function OfProvider() {
  return <Loaded query={useGet('/branding', {})}>{(data) => <Editor branding={data} />}</Loaded>;
}

function OfCustomer({ customer }: { customer: string }) {
  const query = useGet(CUSTOMER, { params: { path: { customer } } });
  return <Loaded query={query}>{(data) => <Editor branding={data} customer={customer} />}</Loaded>;
}

export default function BrandingScreen() {
  const [t, { customer }] = [useT(), useParams()];
  return (
    <Page
      title={t('branding-title')}
      help={t(customer ? 'branding-customer-help' : 'branding-provider-help')}
    >
      <Card>{customer ? <OfCustomer customer={customer} /> : <OfProvider />}</Card>
    </Page>
  );
}
