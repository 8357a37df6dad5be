// Groups the modules that the inbox needs into a few files. Left alone, the bundler makes fifty,
// and each costs the browser time even if it comes from the cache.

import type { Rolldown } from 'vite';

const INBOX_ROOTS = ['features/mail/Mail.tsx', 'features/mail/Host.tsx', 'app/WebmailLayout.tsx'];
/** The modules that the manager uses too, and that therefore stay out of the inbox's file. */
const SHARED = /react-(router|query)|\/src\/(ui|api|i18n|app)\/(?!WebmailLayout)/;
const COMPONENTS =
  /lucide-react|\/src\/(ui\/(Menu|Dialog|Form|display|fields|OverlayHost)|i18n\/format|app\/preferences|random)\./;

/** The groups for the folder `src`. An earlier group takes a module first. */
export function groups(src: string): Rolldown.CodeSplittingGroup[] {
  let inbox: Set<string> | undefined;
  const ofInbox = (id: string, graph: Rolldown.ChunkingContext) => {
    if (!inbox) {
      inbox = new Set(INBOX_ROOTS.map((path) => `${src}/${path}`));
      for (const module of inbox) {
        const imported = graph.getModuleInfo(module)?.importedIds ?? [];
        for (const other of imported) if (!SHARED.test(other)) inbox.add(other);
      }
    }
    return inbox.has(id) ? 'inbox' : null;
  };
  return [
    { name: 'app', tags: ['$initial'], priority: 2 },
    { name: 'components', test: COMPONENTS, priority: 1 },
    { name: ofInbox, debugName: 'inbox', includeDependenciesRecursively: false },
  ];
}
