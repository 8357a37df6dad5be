// What the screens of contacts and calendar share: the side column and the handling of collections.

import { windowTitle } from '@/branding';
import { ShareDialog } from '@/features/sharing/ShareDialog';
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
import { Download, PanelLeft, Pencil, Share2, Trash2 } from 'lucide-react';
import { useEffect, useState, type ReactNode } from 'react';
import * as Dav from './client';
import './frame.css';
import { isBuiltIn, labelOf, nameOf } from './names';

export const NAME_MAX = 100;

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
    document.title = windowTitle(title);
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
  action?: Parameters<typeof IconButton>[0];
  children: ReactNode;
}) {
  return (
    <div className="pim-section">
      <div>
        <h2>{props.title}</h2>
        {props.action && <IconButton {...props.action} />}
      </div>
      <ul>{props.children}</ul>
    </div>
  );
}

/** The name of an entry of the side column, with notes below it. */
export function Entry({ name, children }: { name: string; children?: ReactNode }) {
  return (
    <span className="pim-entry">
      <span>{name}</span>
      {children}
    </span>
  );
}

/** The note that says who shares a collection. */
export function Owner({ collection }: { collection?: Dav.Collection }) {
  const t = useT();
  if (!collection?.owner) return null;
  const { owner, mayAdd, mayChange, mayDelete } = collection;
  return (
    <>
      <small title={owner[0]}>{owner[0]}</small>
      {!mayAdd && !mayChange && !mayDelete && <small>{t('dav-read-only')}</small>}
    </>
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
  kind: 'calendar' | 'address-book';
  collection: Dav.Collection;
  onEdit: () => void;
  exports: Omit<MenuAction, 'icon'>[];
}) {
  const t = useT();
  const [isSharing, setSharing] = useState(false);
  const { kind, collection } = props;
  const [name, isOwn] = [nameOf(collection), Dav.isOwn(collection)];
  const effects = [
    t('dav-delete-body'),
    ...(kind === 'calendar' ? [t('dav-delete-meetings')] : []),
  ];
  const ownQuestion = collection.subscription
    ? {
        title: t('dav-unsubscribe-title', { name }),
        body: t('dav-unsubscribe-body'),
        action: t('dav-unsubscribe'),
      }
    : { title: t('dav-delete-title', { name }), body: effects.join(' '), action: t('delete') };
  // Deleting a shared collection only declines it.
  const question = collection.owner
    ? {
        title: t('dav-decline-title', { name }),
        body: t('dav-decline-body'),
        action: t('dav-decline'),
      }
    : ownQuestion;
  const remove = async () => {
    if (!(await confirm({ ...question, danger: true }))) return;
    const options = { silenceMaxMs: Dav.LONG_MAX_MS };
    await Dav.changing(() => Dav.request('DELETE', collection.href, {}, undefined, options));
    toast(t(collection.owner ? 'saved' : 'deleted'));
  };
  const items = [
    // The name and the colour of a shared collection are the user's own.
    {
      label: t('edit'),
      icon: Pencil,
      hidden: isOwn && !collection.mayChange,
      onAction: props.onEdit,
    },
    {
      label: t('dav-share'),
      icon: Share2,
      hidden: !isOwn || !collection.mayChange,
      onAction: () => setSharing(true),
    },
    ...props.exports.map((item) => ({ ...item, icon: Download })),
    {
      label: question.action,
      icon: Trash2,
      danger: true,
      hidden: isBuiltIn(collection) && !collection.owner,
      onAction: remove,
    },
  ];
  return (
    <>
      <ActionMenu label={t('actions-for', { name: labelOf(collection) })} items={items} />
      {isSharing && (
        <ShareDialog
          subject={{ kind, name: decodeURIComponent(collection.id) }}
          title={name}
          onClose={() => setSharing(false)}
        />
      )}
    </>
  );
}
