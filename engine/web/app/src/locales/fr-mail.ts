// The messages of the mail screen, with those of fr-public.ts.
export default import.meta.glob<string>(
  [
    './{fr,*.fr}.ftl',
    '../jmap/fr.ftl',
    '../features/{session,creds,dashboard,domains,mail,compose}/fr.ftl',
  ],
  { query: '?raw', import: 'default', eager: true },
);
