// What the screens of contacts and calendar share: the side column and the handling of collections.

import { useT } from '@/i18n';
import {
  ActionMenu,
  confirm,
  Dialog,
  Form,
  IconButton,
  TextField,
  toast,
  useForm,
  type MenuAction,
} from '@/ui';
import { Download, PanelLeft, Pencil, Trash2 } from 'lucide-react';
import { useEffect, useState, type ReactNode } from 'react';
import * as Dav from './client';
import './frame.css';
import { isBuiltIn, nameOf } from './names';

const NAME_MAX = 100;

interface FrameProps {
  title: string;
  side: ReactNode;
  bar: ReactNode;
  children: ReactNode;
}

/** In a narrow window, the side column opens below the bar. */
export function Frame({ title, side, bar, children }: FrameProps) {
  const t = useT();
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    document.title = `${title} · Estafette`;
  }, [title]);
  return (
    <div className={`pim${isOpen ? ' open' : ''}`}>
      <h1 className="sr-only">{title}</h1>
      <div className="pim-bar">
        <button
          type="button"
          className="button ghost icon-only pim-toggle"
          aria-label={t('dav-side')}
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <PanelLeft aria-hidden />
        </button>
        {bar}
      </div>
      <div
        className="pim-side"
        onClick={({ target }) => (target as Element).closest('a') && setOpen(false)}
      >
        {side}
      </div>
      <div className="pim-body">{children}</div>
    </div>
  );
}

export function Section(props: {
  title: string;
  action: Parameters<typeof IconButton>[0];
  children: ReactNode;
}) {
  return (
    <div className="pim-section">
      <div>
        <h2>{props.title}</h2>
        <IconButton {...props.action} />
      </div>
      <ul>{props.children}</ul>
    </div>
  );
}

/** Asks for the name of a book, a group or a calendar. */
export function NameDialog(props: {
  title: string;
  name?: string;
  save: (name: string) => Promise<unknown>;
  onClose: () => void;
  children?: ReactNode;
}) {
  const t = useT();
  const form = useForm({
    initial: { name: props.name ?? '' },
    validate: ({ name }) => ({ name: !name.trim() && t('required') }),
    submit: ({ name }) => Dav.changing(() => props.save(name.trim())),
    onDone: props.onClose,
  });
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      <Form form={form} submit={t('save')} onCancel={props.onClose}>
        <TextField {...form.field('name')} label={t('name')} maxLength={NAME_MAX} autoFocus />
        {props.children}
      </Form>
    </Dialog>
  );
}

export function CollectionMenu(props: {
  collection: Dav.Collection;
  onEdit: () => void;
  exports: Omit<MenuAction, 'icon'>[];
}) {
  const t = useT();
  const { collection } = props;
  const name = nameOf(collection);
  const remove = async () => {
    const question = { title: t('dav-delete-title', { name }), body: t('dav-delete-body') };
    if (!(await confirm({ ...question, action: t('delete'), danger: true }))) return;
    await Dav.changing(() => Dav.request('DELETE', collection.href));
    toast(t('deleted'));
  };
  return (
    <ActionMenu
      label={t('actions-for', { name })}
      items={[
        { label: t('edit'), icon: Pencil, hidden: !collection.writable, onAction: props.onEdit },
        ...props.exports.map((item) => ({ ...item, icon: Download })),
        {
          label: t('delete'),
          icon: Trash2,
          danger: true,
          hidden: isBuiltIn(collection),
          onAction: remove,
        },
      ]}
    />
  );
}
