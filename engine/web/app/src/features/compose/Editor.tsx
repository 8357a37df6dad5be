// The editor of rich text: Squire, and its toolbar.

import { useT } from '@/i18n';
import { Button, Dialog, Form, TextField, useForm } from '@/ui';
import { Bold, ImagePlus, Italic, Link2, List, ListOrdered, Quote } from 'lucide-react';
import { RemoveFormatting, Strikethrough, Underline, type LucideIcon } from 'lucide-react';
import { useEffect, useImperativeHandle, useReducer, useRef, useState } from 'react';
import type { KeyboardEvent, ReactNode, Ref } from 'react';
import Squire from 'squire-rte';
import './editor.css';
import { renameAttributes, toFragment, toOutgoing, type ImageSource } from './html';

/** Squire undoes by parsing its markup again, and the page's policy would reject the styles. */
class StrictSquire extends Squire {
  _getRawHTML() {
    return renameAttributes(super._getRawHTML(), { style: 'data-style', src: '' });
  }

  _setRawHTML(html: string) {
    super._setRawHTML(html);
    for (const element of this.getRoot().querySelectorAll<HTMLElement>('[data-style]')) {
      element.style.cssText = element.dataset.style ?? '';
      delete element.dataset.style;
    }
    return this;
  }

  /** The content, as it is sent. */
  outgoing() {
    return toOutgoing(this.getRoot().innerHTML).replaceAll('\u200b', '');
  }
}

export interface EditorHandle {
  focus: () => void;
  insertImage: (url: string, name: string) => void;
}

interface EditorProps {
  ref?: Ref<EditorHandle>;
  /** The window from `inertWindow`. */
  view: Window;
  label: string;
  /** The editor takes a new value only if it is not the one that it has reported. */
  value: string;
  onChange: (html: string) => void;
  /** The URL from which the page may show an image, if there is one. */
  imageUrl?: (url: string) => string | undefined;
  /** Takes an image that was pasted as a `data:` URL, and returns the URL to send instead. */
  onImageData?: ImageSource;
  onPickImage?: () => void;
  /** Stands between the text and the toolbar. */
  children?: ReactNode;
}

function LinkDialog({ editor, onClose }: { editor: Squire; onClose: () => void }) {
  const t = useT();
  const [present] = useState(() => {
    const node = editor.getSelection().startContainer;
    return (node instanceof Element ? node : node.parentElement)?.closest('a');
  });
  const complete = (text: string) => {
    if (/^(https?:\/\/|mailto:|tel:)/i.test(text)) return text;
    return /^[^/]+@/.test(text) ? `mailto:${text}` : `https://${text}`;
  };
  const form = useForm({
    initial: { url: present?.getAttribute('href') ?? '' },
    guard: false,
    validate: ({ url }) => ({ url: !URL.canParse(complete(url.trim())) && t('field-invalid') }),
    submit: ({ url }) => {
      if (present) present.setAttribute('href', complete(url.trim()));
      else editor.makeLink(complete(url.trim()));
    },
    onDone: onClose,
  });
  const remove = () => {
    present?.replaceWith(...present.childNodes);
    onClose();
  };
  return (
    <Dialog title={t('compose-link')} onClose={onClose}>
      <Form
        form={form}
        submit={t('compose-link-apply')}
        onCancel={onClose}
        actions={present && <Button onPress={remove}>{t('compose-link-remove')}</Button>}
      >
        <TextField label={t('compose-link-url')} {...form.field('url')} inputMode="url" autoFocus />
      </Form>
    </Dialog>
  );
}

type Tool = [label: string, icon: LucideIcon, run: (() => unknown) | undefined, isOn?: boolean];

function Toolbar(props: { editor: Squire; onLink: () => void; onImage?: () => void }) {
  const { editor } = props;
  const t = useT();
  const [current, setCurrent] = useState(0);
  const [, update] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    editor.addEventListener('pathChange', update);
    return () => void editor.removeEventListener('pathChange', update);
  }, [editor]);
  const toggle = (
    label: string,
    icon: LucideIcon,
    tag: string,
    on: Command,
    off: Command,
  ): Tool => {
    const isOn = editor.hasFormat(tag);
    return [label, icon, () => editor[isOn ? off : on](), isOn];
  };
  const tools: Tool[] = [
    toggle(t('compose-bold'), Bold, 'B', 'bold', 'removeBold'),
    toggle(t('compose-italic'), Italic, 'I', 'italic', 'removeItalic'),
    toggle(t('compose-underline'), Underline, 'U', 'underline', 'removeUnderline'),
    toggle(t('compose-strike'), Strikethrough, 'S', 'strikethrough', 'removeStrikethrough'),
    toggle(t('compose-bullets'), List, 'UL', 'makeUnorderedList', 'removeList'),
    toggle(t('compose-numbers'), ListOrdered, 'OL', 'makeOrderedList', 'removeList'),
    toggle(t('compose-quote'), Quote, 'BLOCKQUOTE', 'increaseQuoteLevel', 'decreaseQuoteLevel'),
    [t('compose-link'), Link2, props.onLink],
    [t('compose-image'), ImagePlus, props.onImage],
    [t('compose-clear'), RemoveFormatting, () => editor.removeAllFormatting()],
  ];
  const shown = tools.filter(([, , run]) => run);
  const move = (event: KeyboardEvent) => {
    const step = { ArrowLeft: shown.length - 1, ArrowRight: 1 }[event.key];
    if (step)
      event.currentTarget.querySelectorAll('button')[(current + step) % shown.length].focus();
  };
  return (
    <div className="editor-tools" role="toolbar" aria-label={t('compose-format')} onKeyDown={move}>
      {shown.map(([label, Icon, run, isOn], index) => (
        <button
          key={label}
          type="button"
          className="button ghost small icon-only"
          title={label}
          aria-label={label}
          aria-pressed={isOn}
          tabIndex={index === current ? 0 : -1}
          onFocus={() => setCurrent(index)}
          onMouseDown={(event) => event.preventDefault()}
          onClick={() => (run?.(), update())}
        >
          <Icon aria-hidden />
        </button>
      ))}
    </div>
  );
}

type Command =
  | 'bold'
  | 'italic'
  | 'underline'
  | 'strikethrough'
  | `remove${'Bold' | 'Italic' | 'Underline' | 'Strikethrough' | 'List'}`
  | `make${'Unordered' | 'Ordered'}List`
  | `${'increase' | 'decrease'}QuoteLevel`;

function showImages(root: HTMLElement, imageUrl: EditorProps['imageUrl']) {
  for (const image of root.querySelectorAll('img')) {
    const url = imageUrl?.(image.dataset.src ?? '');
    // Each save gives the part a new URL, which an image that is shown does not need.
    const isBlank = !image.src || (image.complete && image.naturalWidth === 0);
    if (url && isBlank && image.getAttribute('src') !== url) image.src = url;
  }
}

export function Editor(props: EditorProps) {
  const { view, label, value, children } = props;
  const root = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  /** The value that the editor stands for, and the markup into which it has normalized it. */
  const known = useRef<{ value?: string; markup?: string }>({});
  const [editor, setEditor] = useState<StrictSquire>();
  const [isLinking, setLinking] = useState(false);

  useEffect(() => {
    const image: ImageSource = (url) =>
      url.startsWith('data:') ? (latest.current.onImageData?.(url) ?? url) : url || undefined;
    const squire = new StrictSquire(root.current as HTMLElement, {
      sanitizeToDOMFragment: (html) => toFragment(view, html, image),
      willCutCopy: toOutgoing,
      tagAttributes: { blockquote: { type: 'cite' } },
      undo: { documentSizeThreshold: 100_000, undoLimit: 50 },
      didError: reportError,
    });
    // Its handles have style attributes.
    squire._imageResizer.destroy();
    // Tab must leave the editor, also from a list.
    squire.setKeyHandler('Tab', null).setKeyHandler('Shift-Tab', null);
    for (const key of ['Ctrl-k', 'Meta-k']) {
      squire.setKeyHandler(key, (_, event) => (event.preventDefault(), setLinking(true)));
    }
    // Squire's own event is not fired for every change.
    const observer = new MutationObserver(() => {
      showImages(squire.getRoot(), latest.current.imageUrl);
      const markup = squire.outgoing();
      if (markup === known.current.markup) return;
      known.current = { value: markup, markup };
      latest.current.onChange(markup);
    });
    const all = { childList: true, attributes: true, characterData: true, subtree: true };
    observer.observe(squire.getRoot(), all);
    known.current = {};
    setEditor(squire);
    return () => (observer.disconnect(), squire.destroy());
  }, [view]);

  useEffect(() => {
    if (!editor) return;
    if (value !== known.current.value) {
      editor.setHTML(value);
      known.current = { value, markup: editor.outgoing() };
    }
    showImages(editor.getRoot(), props.imageUrl);
  });

  useImperativeHandle(props.ref, () => ({
    focus: () => root.current?.focus(),
    insertImage(url, name) {
      const image = document.createElement('img');
      [image.dataset.src, image.alt, image.style.maxWidth] = [url, name, '100%'];
      editor?.saveUndoState().insertElement(image);
    },
  }));

  const endLinking = () => {
    setLinking(false);
    requestAnimationFrame(() => editor?.focus());
  };
  return (
    <>
      <div
        ref={root}
        className="editor"
        role="textbox"
        aria-multiline
        aria-label={label}
        tabIndex={0}
      />
      {children}
      {editor && (
        <Toolbar editor={editor} onLink={() => setLinking(true)} onImage={props.onPickImage} />
      )}
      {editor && isLinking && <LinkDialog editor={editor} onClose={endLinking} />}
    </>
  );
}
