// The current language and its messages. Only one language is loaded at a time.

import { ApiError } from '@/api/error';
import { createStore, recall, remember } from '@/store';
import { FluentBundle, FluentResource, type FluentVariable } from '@fluent/bundle';
import type { TextSet } from 'virtual:texts';
import { closestLanguage, loadSources, type Language, type Sources } from './languages';

export type Translate = (id: string, values?: Record<string, FluentVariable>) => string;

let wantedSet: TextSet = 'public';
let loadedSet: TextSet | undefined;
let wanted: Language | undefined;
/** Whether a first screen of the manager has been opened. The mail's messages lack its own. */
let isManaging = false;

/**
 * A bundle of the messages of `own`, which may refer to those of `base`. Each language needs a bundle
 * for its plural rules.
 */
function layer(language: Language, base: FluentResource[], own: FluentResource[]) {
  const bundle = new FluentBundle(language, { useIsolating: false });
  for (const resource of [...base, ...own]) bundle.addResource(resource, { allowOverrides: true });
  return { bundle, ids: new Set(own.flatMap(({ body }) => body.map(({ id }) => id))) };
}

export function translator(language: Language, sources: Sources) {
  const parse = (texts: string[]) => texts.filter(Boolean).map((text) => new FluentResource(text));
  const english = parse(sources.english);
  const own = parse(sources.own);
  // An imported text can name a value that a later release has dropped. The built-in one then serves.
  const layers = [own, own.slice(0, 1)].map((resources) => layer(language, english, resources));
  layers.push(...[english, english.slice(0, 1)].map((resources) => layer('en', own, resources)));
  const attempt = (id: string, values?: Record<string, FluentVariable>) => {
    let text = id;
    for (const { bundle, ids } of layers) {
      const pattern = ids.has(id) && bundle.getMessage(id)?.value;
      if (!pattern) continue;
      const errors: Error[] = [];
      text = bundle.formatPattern(pattern, values, errors);
      if (errors.length === 0) return { text, complete: true };
    }
    return { text, complete: false };
  };
  const t: Translate = (id, values) => {
    const { text, complete } = attempt(id, values);
    if (!complete) console.error(`missing translation or value: ${id}`);
    return text;
  };
  return { language, t, attempt };
}

const current = createStore(translator('en', { english: [], own: [] }));

/** The language last chosen in this browser, or else the first that the browser asks for. */
export function preferredLanguage(): Language {
  return [recall('language'), ...navigator.languages].map(closestLanguage).find(Boolean) ?? 'en';
}

export async function setLanguage(language: Language): Promise<void> {
  wanted = language;
  const set = wantedSet;
  const isLoaded = () => loadedSet === set && current.get().language === language;
  if (isLoaded()) return;
  const sources = await loadSources(language, set);
  // Another language, or more messages, may have been asked for meanwhile.
  if (language !== wanted || set !== wantedSet) return setLanguage(wanted);
  if (isLoaded()) return;
  loadedSet = set;
  document.documentElement.lang = language;
  remember('language', language);
  current.set(translator(language, sources));
}

/** Adds the messages of all features. */
export async function loadAllMessages() {
  wantedSet = 'all';
  await setLanguage(wanted ?? preferredLanguage());
}

/** Makes sure of the messages of the manager's first screens. */
export async function loadManagerMessages() {
  isManaging = true;
  if (wantedSet !== 'public') await loadAllMessages();
}

/** Adds the messages that reading mail needs. */
export async function loadMailMessages() {
  if (isManaging) return loadAllMessages();
  if (wantedSet === 'public') wantedSet = 'mail';
  if (loadedSet === undefined || loadedSet === 'public')
    await setLanguage(wanted ?? preferredLanguage());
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
