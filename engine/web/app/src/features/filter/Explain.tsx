import { api, call, fileBody, type Schemas } from '@/api';
import { Phrase } from '@/features/phrases/phrase';
import { useT } from '@/i18n';
import { Alert, Card, FileField, Form, TextField, useForm } from '@/ui';
import { useState } from 'react';
import { Results } from './Results';

/** The API's limit for this request. */
const FILE_MAX_BYTES = 1024 * 1024;

/** Runs the filter on an uploaded message, which is neither delivered nor stored. */
export function Explain() {
  const t = useT();
  const [found, setFound] = useState<Schemas['Explanation']>();
  const form = useForm({
    initial: { file: null as File | null, domain: '' },
    guard: false,
    fields: { 'unknown-domain': 'domain' },
    async submit({ file, domain }) {
      setFound(undefined);
      const query = { domain: domain.trim() || undefined };
      const start = file?.slice(0, FILE_MAX_BYTES) ?? '';
      const request = api.POST('/filter/explain', {
        params: { query },
        ...fileBody(start, 'message/rfc822'),
      });
      setFound(await call(request, { refresh: false }));
    },
  });
  return (
    <>
      <Card description={t('filter-explain-help')}>
        <Form form={form} submit={t('filter-explain')}>
          <FileField
            {...form.field('file')}
            required
            label={t('filter-explain-file')}
            help={t('filter-explain-file-help')}
          />
          <TextField
            {...form.field('domain')}
            label={t('domain')}
            help={t('filter-explain-domain-help')}
          />
        </Form>
      </Card>
      {found && (
        <>
          <Alert
            tone={found.verdict === 'ham' ? 'success' : 'danger'}
            title={t(`filter-verdict-${found.verdict}`)}
          >
            {t('filter-score-of', { score: found.score || 0, threshold: found.threshold })}
            <p className="filter-reason">
              <Phrase of={found.phrase} />
            </p>
          </Alert>
          {found.stages.length > 0 && (
            <Card flush>
              <Results
                label={t('filter-tab-checks')}
                results={found.stages.map(({ name, effect, score, phrase }) => ({
                  stage: name,
                  effect: effect.effect,
                  score,
                  phrase,
                }))}
              />
            </Card>
          )}
        </>
      )}
    </>
  );
}
