import { api, call, useGet } from '@/api';
import { useAccount, useNavigate } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Dialog, Form, Page, Select, TextArea, TextField, useForm } from '@/ui';
import { ExternalLink, Plus } from 'lucide-react';
import { useRef, useState } from 'react';
import { TicketTable } from './TicketTable';

const CATEGORIES = ['receiving', 'sending', 'spam', 'sign-in', 'storage', 'other'];

function NewTicket({ account, onClose }: { account: string; onClose: () => void }) {
  const t = useT();
  const navigate = useNavigate();
  const number = useRef(0);
  const form = useForm({
    initial: { subject: '', category: 'other', text: '' },
    submit: async (body) => {
      const params = { path: { account } };
      number.current = (
        await call(api.POST('/accounts/{account}/tickets', { params, body }))
      ).number;
    },
    onDone: () => navigate(`/tickets/${number.current}`),
  });
  const options = CATEGORIES.map((value) => ({ value, label: t(`support-category-${value}`) }));
  return (
    <Dialog title={t('support-new')} onClose={onClose} wide>
      <Form form={form} submit={t('support-send')} onCancel={onClose}>
        <TextField {...form.field('subject')} label={t('support-subject')} required autoFocus />
        <Select {...form.field('category')} label={t('support-category')} options={options} />
        <TextArea
          {...form.field('text')}
          label={t('description')}
          help={t('support-text-help')}
          rows={7}
          required
        />
      </Form>
    </Dialog>
  );
}

export default function AccountTickets() {
  const t = useT();
  const account = useAccount();
  const [isNew, setNew] = useState(false);
  const settings = useGet('/support', {}).data;
  const actions = settings && !settings.url && (
    <Button variant="primary" icon={Plus} onPress={() => setNew(true)}>
      {t('support-new')}
    </Button>
  );
  return (
    <Page title={t('support-title')} help={t('support-help')} actions={actions}>
      {settings?.url && (
        <Alert
          tone="info"
          action={
            <Button icon={ExternalLink} href={settings.url}>
              {t('support-desk-open')}
            </Button>
          }
        >
          {t('support-desk')}
        </Alert>
      )}
      <TicketTable
        scope={account}
        load={(query) =>
          call(api.GET('/accounts/{account}/tickets', { params: { path: { account }, query } }))
        }
        empty={t(settings?.url ? 'support-desk' : 'support-empty-account')}
      />
      {isNew && <NewTicket account={account} onClose={() => setNew(false)} />}
    </Page>
  );
}
