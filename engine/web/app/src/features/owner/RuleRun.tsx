// Shows the stored messages that match a rule, and applies the rule to them.

import { api, call, refresh, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button, confirm, Dialog, Loaded, Muted, Row, Select, Stack, toast } from '@/ui';
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import { folderName, Messages, useFolderOptions, useParamsOfAccount } from './shared';

type Result = Schemas['RuleRunResult'];

const sum = (parts: Result[], key: 'matched' | 'examined' | 'skipped') =>
  parts.reduce((total, part) => total + part[key], 0);

export function RuleRunDialog({
  rule,
  previewOnly,
  onClose,
}: {
  rule: Schemas['Rule'];
  previewOnly?: boolean;
  onClose: () => void;
}) {
  const [t, params, folders] = [useT(), useParamsOfAccount(), useFolderOptions()];
  const [mailbox, setMailbox] = useState('INBOX');
  const [progress, setProgress] = useState<Result[]>();
  const isOpen = useRef(true);
  useEffect(() => {
    isOpen.current = true;
    return () => void (isOpen.current = false);
  }, []);
  const preview = useInfiniteQuery({
    queryKey: ['rule-preview', params, rule, mailbox],
    queryFn: ({ pageParam: after }) =>
      call(
        api.POST('/accounts/{account}/rules/preview', { params, body: { rule, mailbox, after } }),
        { refresh: false },
      ),
    initialPageParam: null as string | null,
    getNextPageParam: (last) => last.next,
  });
  const apply = async () => {
    const title = t('own-apply-title', { folder: folderName(mailbox) });
    if (!(await confirm({ title, body: t('own-apply-help'), action: t('own-apply') }))) return;
    const parts: Result[] = [];
    try {
      do {
        setProgress([...parts]);
        const body = { rule, mailbox, after: parts.at(-1)?.next };
        parts.push(
          await call(api.POST('/accounts/{account}/rules/apply', { params, body }), {
            refresh: false,
          }),
        );
      } while (parts.at(-1)?.next && isOpen.current);
      const count = sum(parts, 'skipped');
      toast(
        `${t('own-applied', { count: sum(parts, 'matched') })} ${count > 0 ? t('own-run-skipped', { count }) : ''}`.trim(),
      );
      onClose();
    } finally {
      setProgress(undefined);
      await refresh();
    }
  };
  return (
    <Dialog
      wide
      title={previewOnly ? t('own-preview') : t('own-run-title', { name: rule.name })}
      onClose={onClose}
    >
      <Stack>
        <Select
          label={t('own-folder')}
          value={mailbox}
          onChange={setMailbox}
          options={folders}
          disabled={Boolean(progress)}
        />
        <Loaded query={preview}>
          {({ pages }) => {
            const [matched, count] = [sum(pages, 'matched'), sum(pages, 'skipped')];
            return (
              <>
                <p role="status">
                  {progress
                    ? t('own-applying', { count: sum(progress, 'examined') })
                    : t('own-run-found', { matched, examined: sum(pages, 'examined') })}
                </p>
                {count > 0 && <Alert tone="warning">{t('own-run-skipped', { count })}</Alert>}
                {matched > 0 && (
                  <Messages label={t('own-preview')} rows={pages.flatMap((page) => page.items)} />
                )}
                <Row>
                  {!previewOnly && (
                    <Button
                      variant="primary"
                      onPress={apply}
                      disabled={matched === 0 && !preview.hasNextPage}
                    >
                      {t('own-apply')}
                    </Button>
                  )}
                  {preview.hasNextPage && (
                    <Button onPress={() => preview.fetchNextPage()}>
                      {t('own-run-more', { count: pages.at(-1)?.remaining ?? 0 })}
                    </Button>
                  )}
                  <Button onPress={onClose}>{t('close')}</Button>
                </Row>
                {previewOnly && <Muted>{t('own-preview-help')}</Muted>}
              </>
            );
          }}
        </Loaded>
      </Stack>
    </Dialog>
  );
}
