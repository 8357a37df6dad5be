// Shows HTML mail in a sandboxed frame that is as tall as its content.
//
// The frame has the page's origin but runs no script, so the page fills it, measures it and listens
// to it. Mail that chooses colours stays on white in the dark theme; other mail follows the theme.

import { SILENCE_MAX_MS } from '@/api';
import { useDark } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button } from '@/ui';
import { CatchBoundary } from '@tanstack/react-router';
import { useEffect, useRef, useState } from 'react';
import { FRAME_PATH, FRAME_SANDBOX, sanitize } from '../sanitize';
import { highlight } from '../search';
import { useView } from '../view';
import { followMailto } from './PlainText';
import { foldQuote } from './quote';
import { reflow, REFLOW_STYLE } from './reflow';
import { detachImages, loadImages, type RemoteImage } from './remote';

/** Mail that cannot be reflowed is made smaller down to this scale, and then scrolls. */
const SCALE_MIN = 0.8;
/** Bounds a layout that grows whenever the frame does. */
const HEIGHT_MAX_PX = 200_000;
const RESIZES_MAX = 1200;
const COLOURED = /\b(bgcolor|background(-color|-image)?|color|text)\s*[=:]/i;

/** The mail's own styles come later, and override these. */
function baseStyle(isThemed: boolean) {
  const page = getComputedStyle(document.documentElement);
  const token = (name: string, light: string) => (isThemed ? page.getPropertyValue(name) : light);
  return `${REFLOW_STYLE}
    html { color-scheme: ${isThemed ? page.colorScheme : 'light'}; overflow: auto hidden !important;
      color: ${token('--text', '#171a23')}; font: 14px/1.45 ${page.getPropertyValue('--font')} }
    html, body { height: auto !important; min-height: 0 !important }
    :where(body) { margin: 0; overflow-wrap: break-word }
    body { display: flow-root !important }
    :where(pre) { white-space: pre-wrap }
    :where(body > img, :not(td *) > img:not(td img)) { max-width: 100%; object-fit: contain }
    :where(blockquote[type=cite]) { margin: 8px 0; padding-left: 12px; border-left: 2px solid #8b93a3 }
    .estafette-quote > summary { margin: 8px 0; cursor: pointer; font: 13px system-ui; opacity: 0.75 }
    ::highlight(match) { background: #fde68a; color: #171a23 }`;
}

/** Keeps the frame's height that of its content. Returns what ends this. */
function fit(frame: HTMLIFrameElement, { documentElement: html, body }: Document) {
  let [width, resizes, request] = [0, 0, 0];
  const measure = () => {
    if (frame.clientWidth !== width) [width, resizes] = [frame.clientWidth, 0];
    if (width === 0 || ++resizes > RESIZES_MAX) return;
    body.style.removeProperty('zoom');
    const scale = Math.max(SCALE_MIN, reflow(html, body));
    if (scale < 1) body.style.setProperty('zoom', String(scale));
    const scrollbar = frame.clientHeight - html.clientHeight;
    const overflowing = html.scrollHeight > html.clientHeight ? html.scrollHeight : 0;
    const content = Math.max(
      html.getBoundingClientRect().height,
      body.scrollHeight * scale,
      overflowing,
    );
    frame.style.height = `${Math.min(HEIGHT_MAX_PX, Math.ceil(content) + scrollbar)}px`;
  };
  // A change of size inside the observer's callback would be reported as an error.
  const measureSoon = () => {
    cancelAnimationFrame(request);
    request = requestAnimationFrame(measure);
  };
  const observer = new ResizeObserver(measureSoon);
  // An image can make the content wider without changing the size of the body.
  body.addEventListener('load', measureSoon, true);
  measure();
  observer.observe(frame);
  observer.observe(body);
  return () => {
    observer.disconnect();
    body.removeEventListener('load', measureSoon, true);
    cancelAnimationFrame(request);
  };
}

function onClick(event: MouseEvent) {
  const link = (event.target as Element).closest?.('[href^="#"]');
  if (!link) return followMailto(event);
  event.preventDefault();
  const name = CSS.escape(link.getAttribute('href')?.slice(1) ?? '');
  if (name) link.ownerDocument.querySelector(`#${name}, a[name=${name}]`)?.scrollIntoView();
}

/** Lets the shortcuts work while the frame has the focus. */
function onKeyDown(event: KeyboardEvent) {
  if ((event.target as Element).closest?.('input, textarea, select')) return;
  const copy = new KeyboardEvent('keydown', event);
  if (!document.body.dispatchEvent(copy)) event.preventDefault();
}

interface HtmlProps {
  html: string;
  embedded: (cid: string) => string | undefined;
  loadsRemote: boolean;
  foldsQuote: boolean;
  /** Called if the HTML refers to remote content. */
  onRemote: () => void;
}

function Retry({ text, onPress }: { text: string; onPress: () => void }) {
  const t = useT();
  return (
    <div className="wm-notice" role="status">
      <span>{text}</span>
      <Button small onPress={onPress}>
        {t('retry')}
      </Button>
    </div>
  );
}

/** Loads the remote images of a frame, and tells the reader if some are missing. */
function ImageLoader({ images }: { images: Map<string, RemoteImage> }) {
  const [t, [fetched]] = [useT(), useState(new Map<string, Blob>())];
  const [[missing, setMissing], [attempt, setAttempt]] = [useState<number>(), useState(0)];
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    setMissing(undefined);
    void loadImages(images, fetched, signal).then((count) => signal.aborted || setMissing(count));
    return () => controller.abort();
  }, [images, attempt]);
  // A printout must be able to tell that images are on their way.
  if (missing === undefined) return <span hidden aria-busy />;
  if (missing === 0) return null;
  const text = t('wm-remote-missing', { count: missing });
  return <Retry text={text} onPress={() => setAttempt(attempt + 1)} />;
}

function Frame({ html, embedded, loadsRemote, foldsQuote, onRemote }: HtmlProps) {
  const [t, isDark, words] = [useT(), useDark(), useView().search?.words ?? []];
  const frame = useRef<HTMLIFrameElement>(null);
  const [page, setPage] = useState<Document | null>();
  const [images, setImages] = useState<Map<string, RemoteImage>>();
  const isThemed = !COLOURED.test(html);
  useEffect(() => {
    if (!frame.current || !page?.defaultView) return;
    const { root } = sanitize(page.defaultView, html, { embedded, remote: true });
    const style = root.ownerDocument.createElement('style');
    style.textContent = baseStyle(isThemed);
    root.prepend(style);
    const body =
      root.querySelector('body') ?? root.appendChild(root.ownerDocument.createElement('body'));
    if (foldsQuote && words.length === 0) foldQuote(body, t('wm-quoted'));
    const remote = detachImages(root);
    setImages(remote);
    if (remote.size > 0) onRemote();
    page.documentElement.replaceWith(root);
    // The colours of links belong to the document in which they were set.
    for (const name of ['link', 'vlink', 'alink']) {
      const colour = body.getAttribute(name);
      body.removeAttribute(name);
      if (colour) body.setAttribute(name, colour);
    }
    root.addEventListener('click', onClick);
    root.addEventListener('keydown', onKeyDown);
    const stops = [fit(frame.current, page), highlight(body, words)];
    return () => stops.forEach((stop) => stop?.());
  }, [page, html, isDark, words.join()]);
  useEffect(() => {
    if (page !== undefined) return;
    const timer = setTimeout(() => setPage(null), SILENCE_MAX_MS);
    return () => clearTimeout(timer);
  }, [page]);
  if (page === null) return <Retry text={t('error-network')} onPress={() => setPage(undefined)} />;
  return (
    <>
      <div className={`wm-html${isThemed ? '' : ' paper'}`} aria-busy={!page}>
        <iframe
          ref={frame}
          title={t('wm-content')}
          sandbox={FRAME_SANDBOX}
          src={FRAME_PATH}
          onLoad={({ currentTarget }) => setPage(currentTarget.contentDocument)}
        />
      </div>
      {loadsRemote && images && <ImageLoader images={images} />}
    </>
  );
}

function Failure() {
  const t = useT();
  return <Alert tone="danger">{t('wm-not-shown')}</Alert>;
}

/** Markup that the sanitizer cannot handle must not take the whole screen with it. */
export const HtmlFrame = (props: HtmlProps) => (
  <CatchBoundary getResetKey={() => props.html} errorComponent={Failure}>
    <Frame {...props} />
  </CatchBoundary>
);
