// The languages that the server offers, and the sources of their texts.

import { exchange } from '@/api/transport';
import builtIn, { type TextSet } from 'virtual:texts';

/** A language tag, such as `de` or `pt-BR`. */
export type Language = string;

interface Choice {
  tag: Language;
  name: string;
  /** The version of the texts that an operator has imported. */
  version?: string | null;
}

/** The texts of one set. In each list, a later source replaces the texts of an earlier one. */
export interface Sources {
  english: string[];
  own: string[];
}

/** A slow server delays a screen no longer than this for the sake of imported texts. */
const IMPORTED_SILENCE_MAX_MS = 10_000;

const meta = globalThis.document?.querySelector<HTMLMetaElement>('meta[name=languages]');
/** The server has written them into the start page. */
export const LANGUAGES: Choice[] = meta
  ? JSON.parse(meta.content)
  : [{ tag: 'en', name: 'English' }];

export const LANGUAGE_OPTIONS = LANGUAGES.map(({ tag, name }) => ({ value: tag, label: name }));

/** A tag and its shorter forms, beginning with the shortest: `pt`, `pt-BR`. */
const lineage = (tag: string) =>
  tag.split('-').map((_, index, parts) => parts.slice(0, index + 1).join('-'));

/** The offered language that is closest to a tag (RFC 4647 §3.4). */
export function closestLanguage(wanted?: string | null): Language | undefined {
  const tags = lineage(wanted?.toLowerCase() ?? '').reverse();
  return tags.flatMap((one) => LANGUAGES.filter(({ tag }) => tag.toLowerCase() === one))[0]?.tag;
}

/** Without a connection, the built-in texts serve. */
async function imported(language: Language, set: TextSet) {
  const version = LANGUAGES.find(({ tag }) => tag === language)?.version;
  if (!version) return '';
  const options = { silenceMaxMs: IMPORTED_SILENCE_MAX_MS };
  const path = `/branding/texts/${language}/${set}/${version}`;
  const response = await exchange(path, options).catch(() => undefined);
  return response?.ok ? response.text() : '';
}

export async function loadSources(language: Language, set: TextSet): Promise<Sources> {
  const tags = lineage(language).filter((tag) => tag !== 'en');
  const base = tags.findLast((tag) => Object.hasOwn(builtIn, tag)) ?? 'en';
  const [{ default: texts }, english, ...own] = await Promise.all([
    builtIn[base][set](),
    imported('en', set),
    ...tags.map((tag) => imported(tag, set)),
  ]);
  return { english: [texts.english, english], own: [texts.own, ...own] };
}
