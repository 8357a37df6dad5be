// The current language and its messages. Only one language is loaded at a time.

import { ApiError } from '@/api/error';
import { createStore, recall, remember } from '@/store';
import { FluentBundle, FluentResource, type FluentVariable } from '@fluent/bundle';

export const LANGUAGES = { en: 'English', fr: 'Français' };
export type Language = keyof typeof LANGUAGES;
export type Translate = (id: string, values?: Record<string, FluentVariable>) => string;

const PUBLIC = { en: () => import('@/locales/en-public'), fr: () => import('@/locales/fr-public') };
const MAIL = { en: () => import('@/locales/en-mail'), fr: () => import('@/locales/fr-mail') };
const ALL = { en: () => import('@/locales/en'), fr: () => import('@/locales/fr') };
let loaders = PUBLIC;
let wanted: Language | undefined;
let loaded = PUBLIC;
let parsed: object | undefined;
/** Whether a first screen of the manager has been opened. The mail's messages lack its own. */
let isManaging = false;

function translator(language: Language, sources: string[]) {
  const bundle = new FluentBundle(language, { useIsolating: false });
  for (const source of sources) bundle.addResource(new FluentResource(source));
  const attempt = (id: string, values?: Record<string, FluentVariable>) => {
    const pattern = bundle.getMessage(id)?.value;
    const errors: Error[] = [];
    const text = pattern ? bundle.formatPattern(pattern, values, errors) : id;
    return { text, complete: Boolean(pattern) && errors.length === 0 };
  };
  const t: Translate = (id, values) => {
    const { text, complete } = attempt(id, values);
    if (!complete) console.error(`missing translation or value: ${id}`);
    return text;
  };
  return { language, t, attempt };
}

const current = createStore(translator('en', []));

export const isLanguage = (text: unknown): text is Language =>
  typeof text === 'string' && Object.hasOwn(LANGUAGES, text);

/** The language last chosen in this browser, or else the first that the browser asks for. */
export function preferredLanguage(): Language {
  const asked = navigator.languages.map((tag) => tag.slice(0, 2));
  return [recall('language'), ...asked].find(isLanguage) ?? 'en';
}

export async function setLanguage(language: Language): Promise<void> {
  wanted = language;
  const load = loaders[language];
  const { default: sources } = await load();
  // Another language, or more messages, may have been asked for meanwhile.
  if (load !== loaders[wanted]) return setLanguage(wanted);
  loaded = loaders;
  document.documentElement.lang = language;
  remember('language', language);
  if (sources !== parsed) current.set(translator(language, Object.values(sources)));
  parsed = sources;
}

/** Adds the messages of all features. */
export async function loadAllMessages() {
  loaders = ALL;
  if (loaded !== loaders) await setLanguage(wanted ?? preferredLanguage());
}

/** Makes sure of the messages of the manager's first screens. */
export async function loadManagerMessages() {
  isManaging = true;
  if (loaders !== PUBLIC) await loadAllMessages();
}

/** Adds the messages that reading mail needs. */
export async function loadMailMessages() {
  if (isManaging) return loadAllMessages();
  if (loaders === PUBLIC) loaders = MAIL;
  if (loaded === PUBLIC) await setLanguage(wanted ?? preferredLanguage());
}

export const useLanguage = () => current.use().language;
export const useT = () => current.use().t;
/** Translates outside a component. */
export const translate: Translate = (id, values) => current.get().t(id, values);

/** Translates a code of the server, which may be newer than these pages. */
export function translateOr(id: string, fallback: string, values: Record<string, string> = {}) {
  const { text, complete } = current.get().attempt(id, values);
  return complete ? text : fallback;
}

/** Explains an error in the user's language, or else in the server's words. */
export function errorText(error: unknown): string {
  if (!(error instanceof ApiError)) {
    return error instanceof Error && error.message ? error.message : translate('error-internal');
  }
  const values = { message: error.message, ...error.values };
  const { text, complete } = current.get().attempt(`error-${error.code}`, values);
  if (complete) return text;
  console.error(`missing translation or value: error-${error.code}`);
  return error.message || translate('error-internal');
}
