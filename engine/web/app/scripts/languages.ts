// Makes the modules with the texts of each language, from the files `LANGUAGE.ftl`, `*.LANGUAGE.ftl`
// and `features/help/LANGUAGE.txt`. A language exists if `locales/` has its file.
//
//   virtual:texts               a loader for each language and set
//   virtual:texts/LANGUAGE/SET  its texts, and the English ones that it lacks
//
// The English texts are also written to `dist/texts/`. The server checks imported files against them.

import { globSync, readdirSync, readFileSync } from 'node:fs';
import type { Plugin } from 'vite';

const MODULE = 'virtual:texts';
/** The English files of each set. The first screens load only theirs, which keeps them small. */
const SETS: Record<string, string[]> = {
  public: ['locales/*.ftl', 'features/{session,creds,oidc,dashboard,domains}/en.ftl'],
  mail: ['locales/*.ftl', 'jmap/en.ftl', 'features/{session,creds,oidc,mail,compose}/en.ftl'],
  all: ['**/*.ftl'],
  help: ['features/help/en.txt'],
};
const ENGLISH_FILE = /(?<=[/.])en(?=\.(ftl|txt)$)/;

/** Splits a file into its messages, and leaves out the comments. */
const entries = (source: string) =>
  source
    .replace(/^#.*\n/gm, '')
    .split(/^(?=-?[a-z][\w-]* *=)/im)
    .map((entry) => entry.trimEnd())
    .filter(Boolean);
const idOf = (entry: string) => /^[\w-]+/.exec(entry)?.[0];

export function languages(src: string): Plugin {
  const englishFiles = (set: string) =>
    globSync(SETS[set], { cwd: src })
      .filter((name) => ENGLISH_FILE.test(name))
      .sort();
  const read = (language: string, set: string) =>
    englishFiles(set)
      .flatMap((name) => globSync(name.replace(ENGLISH_FILE, language), { cwd: src }))
      .map((name) => readFileSync(`${src}/${name}`, 'utf8'))
      .join('\n');

  function loaders() {
    const tags = readdirSync(`${src}/locales`).flatMap(
      (name) => /^([a-zA-Z\d-]+)\.ftl$/.exec(name)?.[1] ?? [],
    );
    const sets = (tag: string) =>
      Object.keys(SETS).map((set) => `${set}: () => import('${MODULE}/${tag}/${set}')`);
    return `{${tags.map((tag) => `'${tag}': {${sets(tag).join()}}`).join()}}`;
  }

  function texts(language: string, set: string) {
    const own = language === 'en' ? '' : read(language, set);
    const english = read('en', set);
    if (set === 'help') return { own, english };
    const translated = new Set(entries(own).map(idOf));
    const missing = entries(english).filter((entry) => !translated.has(idOf(entry)));
    return { own: entries(own).join('\n'), english: missing.join('\n') };
  }

  return {
    name: 'languages',
    resolveId: (id) => (id.startsWith(MODULE) ? `\0${id}` : null),
    load(id) {
      if (!id.startsWith(`\0${MODULE}`)) return null;
      const [, language, set] = id.split('/');
      return `export default ${set ? JSON.stringify(texts(language, set)) : loaders()};`;
    },
    generateBundle() {
      for (const set of Object.keys(SETS))
        this.emitFile({ type: 'asset', fileName: `texts/${set}.txt`, source: read('en', set) });
    },
  };
}
