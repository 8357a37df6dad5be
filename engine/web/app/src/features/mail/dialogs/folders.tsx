// Choosing a folder, and creating or renaming one.

import { useNavigate } from '@/app';
import { fold, useT } from '@/i18n';
import { ensureMailbox, mailboxes, sharedAccounts, type Mailbox } from '@/jmap';
import { Dialog, Form, Muted, Select, TextField, useForm } from '@/ui';
import { FolderPlus } from 'lucide-react';
import { useState, type KeyboardEvent } from 'react';
import { viewOf } from '../accounts';
import { copyTo, moveTo, start } from '../actions';
import { setFolders } from '../folderActions';
import { addressOf, iconOf, treeOf } from '../folders';
import { mayCreateTopLevel, mayIn, takesMail } from '../rights';
import { folderUrl } from '../Sidebar';
import { closeDialog, useView, type Target } from '../view';

function moveFocus(event: KeyboardEvent) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const all = [...event.currentTarget.querySelectorAll<HTMLElement>('input, button')];
  all[all.indexOf(event.target as HTMLElement) + step]?.focus();
}

/** The folders of an account, and then those of the others under their addresses. */
function useAllFolders(first: string) {
  const [all, shared] = [mailboxes.use(), sharedAccounts.use()];
  return [...new Set([first, '', ...(shared?.keys() ?? [])])].flatMap((account) =>
    treeOf(all[account] ?? []).map(({ folder, path }) => ({
      folder,
      path: account === first ? path : `${addressOf(account)}/${path}`,
    })),
  );
}

/** Enter takes the first folder that matches what was typed. */
export function FolderPicker({ kind, target }: { kind: 'move' | 'copy' | 'go'; target?: Target }) {
  const [t, view, navigate] = [useT(), viewOf(useView(), target), useNavigate()];
  const [text, setText] = useState('');
  const name = text.trim();
  const isOffered = (folder: Mailbox) =>
    target ? folder.id !== view.folder?.id && takesMail(folder) : mayIn(folder, 'mayReadItems');
  const tree = useAllFolders(view.account);
  const matches = tree.filter(
    ({ folder, path }) => isOffered(folder) && fold(path).includes(fold(name)),
  );
  const choose = (find: () => Mailbox | Promise<Mailbox>) => {
    closeDialog();
    start(async () => {
      const folder = await find();
      if (!target) return navigate(folderUrl(folder));
      return kind === 'copy' ? copyTo(target, folder) : moveTo(view, target, folder);
    });
  };
  const mayCreate =
    target &&
    mayCreateTopLevel(view.account) &&
    name &&
    !name.includes('/') &&
    !tree.some(({ path }) => fold(path) === fold(name));
  return (
    <Dialog title={t(`wm-pick-${kind}`)} onClose={closeDialog}>
      <form
        className="stack gap-s"
        onKeyDown={moveFocus}
        onSubmit={(event) => {
          event.preventDefault();
          if (name && matches[0]) choose(() => matches[0].folder);
        }}
      >
        <TextField
          label={t('wm-folder')}
          hideLabel
          placeholder={t('wm-pick-filter')}
          autoFocus
          autoComplete="off"
          value={text}
          onChange={setText}
        />
        <div className="wm-choices">
          {matches.map(({ folder, path }, index) => {
            const Icon = iconOf(folder);
            return (
              <button
                key={folder.id}
                type="button"
                className={name && index === 0 ? 'first' : undefined}
                onClick={() => choose(() => folder)}
              >
                <Icon aria-hidden />
                <bdi>{path}</bdi>
              </button>
            );
          })}
          {mayCreate && (
            <button
              type="button"
              onClick={() => choose(() => ensureMailbox(name, null, view.account))}
            >
              <FolderPlus aria-hidden />
              {t('wm-pick-create', { name })}
            </button>
          )}
          {matches.length === 0 && !mayCreate && <Muted>{t('no-match')}</Muted>}
        </div>
      </form>
    </Dialog>
  );
}

export function FolderForm(props: { account: string; folder?: Mailbox; parentId?: string }) {
  const { account, folder, parentId } = props;
  const [t, folders] = [useT(), mailboxes.use()[account] ?? []];
  const present = folder?.parentId ?? parentId ?? '';
  const form = useForm({
    initial: { name: folder?.name ?? '', parent: present },
    fields: { 'jmap-alreadyExists': 'name' },
    validate: ({ name }) => ({ name: name.includes('/') && t('wm-folder-slash') }),
    submit({ name, parent }) {
      const wanted = { name: name.trim(), parentId: parent || null };
      return setFolders(
        account,
        folder ? { update: { [folder.id]: wanted } } : { create: { new: wanted } },
      );
    },
    onDone: closeDialog,
  });
  const parents = treeOf(folders)
    .filter((one) => !folder || ![...one.above, one.folder.id].includes(folder.id))
    .filter((one) => one.folder.id === present || mayIn(one.folder, 'mayCreateChild'))
    .map((one) => ({ value: one.folder.id, label: one.path }));
  const top =
    !present || mayCreateTopLevel(account) ? [{ value: '', label: t('wm-top-level') }] : [];
  return (
    <Dialog title={t(folder ? 'wm-rename' : 'wm-new-folder')} onClose={closeDialog}>
      <Form form={form} submit={t(folder ? 'save' : 'create')} onCancel={closeDialog}>
        <TextField
          {...form.field('name')}
          label={t('name')}
          required
          autoFocus
          autoComplete="off"
        />
        <Select {...form.field('parent')} label={t('wm-parent')} options={[...top, ...parents]} />
      </Form>
    </Dialog>
  );
}
