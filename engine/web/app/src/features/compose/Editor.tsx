// The editor of rich text: Squire, and its toolbar.

import { originalUrl } from '@/features/mail/sanitize';
import { useT } from '@/i18n';
import { Alert, Button, Dialog, Form, IconButton, TextField, useForm } from '@/ui';
import { X } from 'lucide-react';
import { useImperativeHandle, useLayoutEffect, useRef, useState } from 'react';
import type { MouseEvent, ReactNode, Ref } from 'react';
import type Squire from 'squire-rte';
import './editor.css';
import { toFragment } from './fragment';
import { isSendable, toOutgoing } from './html';
import { fitWhenLoaded, setWidth } from './images';
import { StrictSquire } from './squire';
import type { ImageSource } from './styles';
import { ImageSizes, Toolbar } from './Toolbar';

/** Further `data:` images of a quote are sent as they came. */
const DATA_IMAGES_MAX = 50;

export interface EditorHandle {
  focus: () => void;
  /** The image is there at once, even if its width follows. */
  insertImage: (url: string, name: string, width: number | Promise<number | undefined>) => void;
  insertHtml: (html: string) => void;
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

function showImages(root: HTMLElement, imageUrl: EditorProps['imageUrl']) {
  for (const image of root.querySelectorAll('img')) {
    const url = imageUrl?.(image.dataset.src ?? '');
    // Each save gives the part a new URL, which an image that is shown does not need.
    const isBlank = !image.src || (image.complete && image.naturalWidth === 0);
    if (url && isBlank && image.getAttribute('src') !== url) image.src = url;
  }
}

/** Makes content from the value. Each different `data:` image becomes a part once. */
function loaded({ view, value, onImageData }: EditorProps) {
  const parts = new Map<string, string | undefined>();
  return toFragment(view, value, (url) => {
    if (url.startsWith('data:') && !parts.has(url) && parts.size < DATA_IMAGES_MAX) {
      parts.set(url, onImageData?.(url));
    }
    return parts.get(url) ?? url;
  });
}

/** Makes content from pasted HTML, and counts the images that no recipient could see. */
function pasted(html: string, { view, imageUrl, onImageData }: EditorProps) {
  let lost = 0;
  const usable = (url: string) => {
    if (url.startsWith('data:')) return onImageData?.(url);
    return (/^cid:/i.test(url) ? imageUrl?.(url) : isSendable(url)) ? url : undefined;
  };
  // The reader shows a remote image from a `blob:` URL, which would not pass the sanitizer.
  const source = html.replace(/blob:https?:[^#"\s]{1,300}#(?=http)/g, 'data:image/remote,#');
  const fragment = toFragment(view, source, (url) => usable(originalUrl(url)) || void lost++);
  fragment.querySelectorAll('img').forEach(fitWhenLoaded);
  return { fragment, lost };
}

function LostImages({ count, onClose }: { count: number; onClose: () => void }) {
  const t = useT();
  const action = <IconButton icon={X} label={t('dismiss')} onPress={onClose} />;
  return (
    <div className="editor-notice" aria-live="polite">
      {count > 0 && (
        <Alert tone="warning" action={action}>
          {t('compose-images-lost', { count })}
        </Alert>
      )}
    </div>
  );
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
  const [lostImages, setLostImages] = useState(0);

  // In a later effect, the value would replace what was typed since the rendering.
  useLayoutEffect(() => {
    const squire = new StrictSquire(root.current as HTMLElement, {
      sanitizeToDOMFragment(html) {
        const { fragment, lost } = pasted(html, latest.current);
        setLostImages(lost);
        return fragment;
      },
      willCutCopy: toOutgoing,
      tagAttributes: { blockquote: { type: 'cite' } },
      undo: { documentSizeThreshold: 100_000, undoLimit: 50 },
      didError: reportError,
    });
    squire.addEventListener('willPaste', (event) => {
      const { fragment } = (event as CustomEvent<{ fragment?: DocumentFragment }>).detail;
      if (fragment) squire.separateList(fragment);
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

  useLayoutEffect(() => {
    if (!editor) return;
    if (value !== known.current.value) {
      editor.load(loaded(props));
      known.current = { value, markup: editor.outgoing() };
    }
    showImages(editor.getRoot(), props.imageUrl);
  });

  useImperativeHandle(props.ref, () => ({
    focus: () => root.current?.focus(),
    insertHtml: (html) => void editor?.focus().insertHTML(html),
    insertImage(url, name, width) {
      const image = document.createElement('img');
      [image.dataset.src, image.alt, image.style.maxWidth] = [url, name, '100%'];
      void Promise.resolve(width).then((pixels) => {
        if (pixels && !image.hasAttribute('width')) setWidth(image, pixels);
      });
      editor?.saveUndoState().insertElement(image);
    },
  }));

  // A browser puts the caret beside an image that is clicked, on either side.
  const selectImage = ({ target }: MouseEvent) => {
    if (!(target instanceof HTMLImageElement)) return;
    const range = new Range();
    range.selectNode(target);
    editor?.select(range);
  };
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
        onClick={selectImage}
      />
      {editor && <ImageSizes editor={editor} />}
      <LostImages count={lostImages} onClose={() => (setLostImages(0), editor?.focus())} />
      {children}
      {editor && (
        <Toolbar editor={editor} onLink={() => setLinking(true)} onImage={props.onPickImage} />
      )}
      {editor && isLinking && <LinkDialog editor={editor} onClose={endLinking} />}
    </>
  );
}
