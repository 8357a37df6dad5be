// Makes the HTML of a message safe to show, and keeps its styling.
//
// There are three independent barriers: DOMPurify, the frame's sandbox, and the frame's content
// security policy. URLs are rewritten here so that the browser does not even try a request that the
// policy would refuse. The result is a tree and is never parsed again.

import { ApiError, watchdog } from '@/api';
import DOMPurify, { type WindowLike } from 'dompurify';
import { rewriteSerialized, rewriteSheet } from './css';

/** An empty page whose policy allows inline styles and embedded images, and nothing else. */
export const FRAME_PATH = '/mail/frame';
export const FRAME_SANDBOX = 'allow-same-origin allow-popups allow-popups-to-escape-sandbox';

const FORBIDDEN_TAGS = ['form', 'audio', 'video', 'source', 'track', 'template', 'dialog'];
const FORBIDDEN_ATTRIBUTES = ['srcset', 'action', 'poster', 'autofocus', 'popover', 'download'];
const SCHEMES = 'mailto|tel|sms|sips?|callto|xmpp|geo|webcals?';
const LINK = new RegExp(`^(https?://|(${SCHEMES}):)`, 'i');
/** DOMPurify applies this to most attributes, so it also passes any value that has no scheme. */
const URI = new RegExp(`^((https?|cid|${SCHEMES}):|(?![a-z][a-z+.-]*:))`, 'i');
/** A base URL is repeated in every link. */
const BASE_MAX_LETTERS = 2000;
/** A noncharacter, which mail does not contain. */
const MARK = '\ufdd0';

export interface SanitizeOptions {
  /** Returns the URL of the part with a Content-ID or a Content-Location. */
  embedded?: (cid: string) => string | undefined;
  /** Keeps the URLs of remote images. */
  remote?: boolean;
  /** Keeps `cid:` URLs, for HTML that will be sent. */
  keepCid?: boolean;
}

interface Sanitized {
  /** The `html` element, in a document that loads nothing. */
  root: HTMLElement;
  /** The references to embedded parts that were resolved or kept. */
  cids: Set<string>;
}

function decoded(text: string) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Whether a URL leads to another site. */
export const isRemote = (url: string) =>
  /^https?:\/\//i.test(url) && URL.canParse(url) && new URL(url).host !== location.host;

/** Notes in a local URL which remote image it stands for, so that the image can be copied. */
export const standingFor = (local: string, remote: string) =>
  `${local}#${encodeURIComponent(new URL(remote).href)}`;

/** Undoes `standingFor`, and returns any other URL as it is. */
export function originalUrl(url: string) {
  const remote = decoded(/^(?:blob|data):[^#]*#(.*)/.exec(url)?.[1] ?? '');
  return isRemote(remote) ? remote : url;
}

/** Returns the function that resolves a URL against the base element of a parsed document. */
function resolverOf(parsed: HTMLElement) {
  const withScheme = (url: string) => url.trim().replace(/^\/\//, 'https://');
  const hrefs = Array.from(parsed.getElementsByTagName(`base${MARK}`), (one) =>
    one.getAttribute('href'),
  );
  const base = withScheme(hrefs.find(Boolean) ?? '');
  const hasBase = base.length <= BASE_MAX_LETTERS && isRemote(base);
  return (text: string) => {
    const url = withScheme(text);
    const isRelative = hasBase && /^[^#]/.test(url) && !URL.canParse(url);
    return isRelative && URL.canParse(url, base) ? new URL(url, base).href : url;
  };
}

/**
 * Parses HTML for DOMPurify, which would drop a paragraph that has a comment.
 *
 * The browser logs an error as soon as it parses a base element or an event handler, so these are
 * renamed first. That is for a quiet console, and is not what makes the result safe.
 */
function parse(view: Window, html: string) {
  const source = html
    .replace(/<base(?=[\s/>])/gi, `$&${MARK}`)
    .replace(/(?<=[\s"'/])on[a-z]{3,30}(?=\s{0,80}[=>])/gi, `${MARK}$&`);
  const realm = view as unknown as typeof globalThis;
  const parsed = new realm.DOMParser().parseFromString(source, 'text/html');
  // An element's name can hide a member of its document, so the prototype's members are used.
  const walker = document.createTreeWalker(parsed);
  const comments: Comment[] = [];
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    if (node.nodeType === Node.COMMENT_NODE) comments.push(node as Comment);
    // The mark also lands in text and in values.
    for (const one of node instanceof realm.HTMLFormElement
      ? []
      : [node, ...((node as Element).attributes ?? [])]) {
      if (one.nodeValue?.includes(MARK)) one.nodeValue = one.nodeValue.replaceAll(MARK, '');
    }
  }
  for (const comment of comments) comment.remove();
  return Reflect.get(Document.prototype, 'documentElement', parsed);
}

/**
 * Sanitizes a document or a fragment. `view` is the window of a frame from `FRAME_PATH`, because
 * the policy of the page itself would reject the styles while they are parsed.
 */
export function sanitize(view: Window, html: string, options: SanitizeOptions = {}): Sanitized {
  const [parsed, cids] = [parse(view, html), new Set<string>()];
  const absolute = resolverOf(parsed);
  const resolve = (text: string) => {
    const url = absolute(text);
    if (/^data:(image|font)\//i.test(url)) return url;
    const isCid = /^cid:/i.test(url);
    const written = text.trim();
    const name = isCid ? decoded(url.slice(4)) : options.embedded?.(written) ? written : url;
    const part = options.embedded?.(name) ?? (isCid && options.keepCid ? url : undefined);
    if (part) {
      cids.add(name);
      return part;
    }
    if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) return undefined;
    // A request to this server would carry the reader's session.
    if (new URL(url).host === location.host && !options.keepCid) return undefined;
    return options.remote ? url : undefined;
  };
  for (const sheet of parsed.querySelectorAll('style')) {
    sheet.textContent = rewriteSheet(view, sheet.textContent ?? '', resolve);
  }
  const purifier = DOMPurify(view as unknown as WindowLike);
  purifier.addHook('afterSanitizeAttributes', (element) => {
    const rewrite = (name: string, change: (value: string) => string | undefined) => {
      const value = element.getAttribute(name);
      const changed = value === null ? undefined : change(value);
      if (changed) element.setAttribute(name, changed);
      else element.removeAttribute(name);
    };
    rewrite('src', (url) => (element.localName === 'img' ? resolve(url) : undefined));
    rewrite('background', resolve);
    rewrite('style', () => rewriteSerialized((element as HTMLElement).style.cssText, resolve));
    rewrite('href', absolute);
    rewrite('href', (url) => (LINK.test(url) || url.startsWith('#') ? url : undefined));
    if (element.hasAttribute('href') && !options.keepCid) {
      element.setAttribute('target', '_blank');
      element.setAttribute('rel', 'noopener noreferrer');
    }
  });
  const root = purifier.sanitize(parsed, {
    USE_PROFILES: { html: true },
    WHOLE_DOCUMENT: true,
    RETURN_DOM: true,
    ALLOW_DATA_ATTR: false,
    ALLOWED_URI_REGEXP: URI,
    ADD_ATTR: ['text', 'link', 'vlink', 'alink', 'bordercolor', 'hspace', 'vspace'],
    ADD_URI_SAFE_ATTR: ['text', 'link', 'vlink', 'alink', 'bgcolor', 'color', 'face'],
    FORBID_TAGS: FORBIDDEN_TAGS,
    FORBID_ATTR: FORBIDDEN_ATTRIBUTES,
  }) as HTMLElement;
  return { root, cids };
}

let inert: Promise<Window> | undefined;

/** The window of a hidden frame, for `sanitize`. */
export function inertWindow(): Promise<Window> {
  inert ??= new Promise((resolve, reject) => {
    const frame = document.createElement('iframe');
    frame.setAttribute('sandbox', 'allow-same-origin');
    frame.hidden = true;
    frame.src = FRAME_PATH;
    const fail = () => {
      inert = undefined;
      frame.remove();
      reject(new ApiError(0, { code: 'network' }));
    };
    const silence = watchdog();
    silence.signal.onabort = fail;
    frame.onload = () => {
      silence.stop();
      if (frame.contentDocument && frame.contentWindow) resolve(frame.contentWindow);
      else fail();
    };
    document.body.append(frame);
  });
  return inert;
}
