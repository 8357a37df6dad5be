// The messages of the mail screen and the composer, with those of en-public.ts.
export default import.meta.glob<string>(
  [
    './{en,*.en}.ftl',
    '../jmap/en.ftl',
    '../features/{session,creds,dashboard,domains,mail,compose}/{en,*.en}.ftl',
  ],
  { query: '?raw', import: 'default', eager: true },
);
