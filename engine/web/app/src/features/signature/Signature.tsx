// The signature template of a domain, with a preview that is filled as the webmail fills it.

import { api, call, useGet, type Schemas } from '@/api';
import { useDomain } from '@/app';
import { fillSignature, includesOwn } from '@/features/compose/domainSignature';
import { toFragment } from '@/features/compose/fragment';
import { textToHtml } from '@/features/compose/html';
import { inDomain } from '@/features/domains/shared';
import { inertWindow } from '@/features/mail/sanitize';
import { useT } from '@/i18n';
import { Card, Checkbox, Form, Loaded, Page, Stack, TextArea, useForm } from '@/ui';
import { useEffect, useRef } from 'react';
import './signature.css';

type Template = Schemas['SignatureTemplate'];

const PLACEHOLDERS = ['name', 'address', 'domain', 'writer', 'signature'];

export default function Signature() {
  const [t, domain] = [useT(), useDomain()];
  return (
    <Page title={t('signature-title')} help={t('signature-help')}>
      <Loaded query={useGet('/domains/{domain}/signature', inDomain(domain))}>
        {(stored) => <Editor key={domain} {...{ domain, stored }} />}
      </Loaded>
    </Page>
  );
}

function Editor({ domain, stored }: { domain: string; stored: Template }) {
  const t = useT();
  const form = useForm({
    initial: { text: stored.text, is_html: Boolean(stored.is_html) },
    submit: (body) => call(api.PUT('/domains/{domain}/signature', { ...inDomain(domain), body })),
    success: t('signature-saved'),
  });
  const template = { text: form.values.text.trimEnd(), isHtml: form.values.is_html };
  const sample = {
    name: t('signature-sample-name'),
    address: `anna@${domain}`,
    writer: '',
    signature: textToHtml(t('signature-sample-own')),
  };
  return (
    <Stack>
      <Card>
        <Form form={form} submit={t('save')}>
          <TextArea
            {...form.field('text')}
            label={t('signature-template')}
            help={t('signature-template-help')}
            rows={7}
            mono
          />
          <dl className="signature-placeholders">
            {PLACEHOLDERS.map((name) => (
              <div key={name}>
                <dt>
                  <code>{`{${name}}`}</code>
                </dt>
                <dd className="muted">{t(`signature-placeholder-${name}`)}</dd>
              </div>
            ))}
          </dl>
          <Checkbox
            {...form.field('is_html')}
            label={t('signature-html')}
            help={t('signature-html-help')}
          />
        </Form>
      </Card>
      {template.text && (
        <Card
          title={t('signature-preview')}
          description={t(includesOwn(template) ? 'signature-always' : 'signature-default')}
        >
          <Preview html={fillSignature(template, sample)} />
        </Card>
      )}
    </Stack>
  );
}

/** The page loads no remote image, so an image shows as its alternative text. */
function Preview({ html }: { html: string }) {
  const holder = useRef<HTMLDivElement>(null);
  useEffect(() => {
    void inertWindow().then((view) =>
      holder.current?.replaceChildren(toFragment(view, html, () => undefined)),
    );
  }, [html]);
  return <div className="signature-preview" ref={holder} />;
}
