import { api, call, fileBody, useGet } from '@/api';
import { useAccount } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  confirm,
  DataTable,
  Dialog,
  Empty,
  FileField,
  Form,
  Loaded,
  Page,
  Table,
  toast,
  useForm,
  useReadOnly,
} from '@/ui';
import { MessageSquareReply, Pencil, Plus, Power, PowerOff, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { PausedForwards } from './PausedForwards';
import { ReplyForm, saveReply, type Reply } from './ReplyForm';
import { ServiceOff, useParamsOfAccount, VACATION } from './shared';

export default function AutoReplies() {
  const [t, isReadOnly] = [useT(), useReadOnly()];
  const replies = useGet('/accounts/{account}/auto-replies', { params: useParamsOfAccount() });
  const [editing, setEditing] = useState<{ reply?: Reply }>();
  const close = () => setEditing(undefined);
  return (
    <Page title={t('own-replies')} help={t('own-replies-help')}>
      <ServiceOff service="auto_reply" />
      <PausedForwards />
      <Loaded query={replies}>
        {({ items }) => {
          const vacation = items.find(({ name }) => name === VACATION);
          const more = vacation && (
            <>
              <State reply={vacation} />
              <Button small onPress={() => setEditing({ reply: vacation })}>
                {t('own-reply-more')}
              </Button>
            </>
          );
          return (
            <>
              <Card title={t('own-vacation')} description={t('own-vacation-help')} actions={more}>
                <ReplyForm short stored={vacation} />
              </Card>
              <Others
                rows={items.filter((reply) => reply !== vacation)}
                edit={(reply) => setEditing({ reply })}
              />
              {!isReadOnly && <Files replies={items} />}
              {editing && (
                <Dialog
                  wide
                  onClose={close}
                  title={
                    editing.reply === undefined
                      ? t('own-reply-new')
                      : editing.reply.name === VACATION
                        ? t('own-vacation')
                        : editing.reply.name
                  }
                >
                  <ReplyForm
                    stored={editing.reply}
                    taken={[VACATION, ...items.map(({ name }) => name)]}
                    onClose={close}
                  />
                </Dialog>
              )}
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function State({ reply: { enabled, from_ms, until_ms } }: { reply: Reply }) {
  const [t, f, now] = [useT(), useFormat(), Date.now()];
  if (!enabled) return <Badge>{t('off')}</Badge>;
  if (until_ms !== null && until_ms <= now) return <Badge>{t('own-reply-ended')}</Badge>;
  if (from_ms !== null && from_ms > now)
    return <Badge tone="info">{t('own-reply-planned', { date: f.date(new Date(from_ms)) })}</Badge>;
  return <Badge tone="success">{t('own-reply-active')}</Badge>;
}

function Others({ rows, edit }: { rows: Reply[]; edit: (reply?: Reply) => void }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const restore = (reply: Reply) => saveReply(account, reply);
  const setEnabled = (enabled: boolean) => (reply: Reply) => restore({ ...reply, enabled });
  const remove = ({ name }: Reply) =>
    call(
      api.DELETE('/accounts/{account}/auto-replies/{name}', {
        params: { path: { account, name } },
      }),
    );
  const withUndo =
    (action: (reply: Reply) => Promise<unknown>, reply: Reply, text: string) => async () => {
      await action(reply);
      toast(text, { undo: () => restore(reply) });
    };
  return (
    <Card
      flush
      title={t('own-others')}
      description={t('own-others-help')}
      actions={
        <Button icon={Plus} onPress={() => edit()}>
          {t('own-reply-new')}
        </Button>
      }
    >
      <DataTable
        label={t('own-others')}
        rows={rows}
        rowKey={(reply) => reply.name}
        columns={[
          {
            id: 'name',
            header: t('name'),
            sortable: true,
            value: (reply) => reply.name,
            cell: (reply) => reply.name,
          },
          {
            id: 'words',
            header: t('own-reply-answers'),
            value: (reply) => reply.words.join(' '),
            cell: ({ words }) => (words.length > 0 ? f.list(words) : t('own-every-message')),
          },
          { id: 'state', header: t('state'), cell: (reply) => <State reply={reply} /> },
        ]}
        rowActions={(reply) => [
          { label: t('edit'), icon: Pencil, onAction: () => edit(reply) },
          {
            label: t(reply.enabled ? 'own-switch-off' : 'own-switch-on'),
            icon: reply.enabled ? PowerOff : Power,
            onAction: withUndo(setEnabled(!reply.enabled), reply, t('saved')),
          },
          {
            label: t('delete'),
            icon: Trash2,
            danger: true,
            onAction: withUndo(remove, reply, t('deleted')),
          },
        ]}
        bulk={[
          { label: t('own-switch-on'), icon: Power, each: setEnabled(true), undo: restore },
          { label: t('own-switch-off'), icon: PowerOff, each: setEnabled(false), undo: restore },
          { label: t('delete'), icon: Trash2, danger: true, each: remove, undo: restore },
        ]}
        empty={
          <Empty icon={MessageSquareReply} title={t('own-others-none')}>
            {t('own-others-none-help')}
          </Empty>
        }
      />
    </Card>
  );
}

function Files({ replies }: { replies: Reply[] }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const files = useGet('/accounts/{account}/files', { params: useParamsOfAccount() });
  const form = useForm({
    initial: { file: null as File | null },
    submit: ({ file }) =>
      file &&
      call(
        api.PUT('/accounts/{account}/files/{name}', {
          params: { path: { account, name: file.name } },
          ...fileBody(file, file.type || undefined),
        }),
      ),
    success: t('saved'),
    reset: true,
    fields: { name: 'file', 'too-large': 'file', 'over-quota': 'file' },
  });
  const remove = async (name: string) => {
    const users = replies.filter((reply) => reply.files.includes(name));
    const body = `${users.length > 0 ? t('own-file-in-use', { count: users.length }) : ''} ${t('own-irreversible')}`;
    if (
      !(await confirm({
        title: t('own-delete-title', { name }),
        body,
        action: t('delete'),
        danger: true,
      }))
    )
      return;
    for (const reply of users)
      await saveReply(account, { ...reply, files: reply.files.filter((other) => other !== name) });
    await call(
      api.DELETE('/accounts/{account}/files/{name}', { params: { path: { account, name } } }),
    );
  };
  return (
    <Card title={t('own-files')} description={t('own-files-help')}>
      <Loaded query={files}>
        {({ items }) =>
          items.length > 0 && (
            <Table
              label={t('own-files')}
              rows={items}
              rowKey={(file) => file.name}
              columns={[
                { id: 'name', header: t('name'), cell: (file) => file.name },
                { id: 'size', header: t('size'), align: 'end', cell: (file) => f.size(file.size) },
              ]}
              rowActions={({ name }) => [
                { label: t('delete'), icon: Trash2, danger: true, onAction: () => remove(name) },
              ]}
            />
          )
        }
      </Loaded>
      <Form form={form} submit={form.values.file ? t('own-file-upload') : undefined}>
        <FileField {...form.field('file')} label={t('own-file-add')} />
      </Form>
    </Card>
  );
}
