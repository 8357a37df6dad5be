// The messages of the mail screen, with those of en-public.ts.
export default import.meta.glob<string>(
  [
    './{en,*.en}.ftl',
    '../jmap/en.ftl',
    '../features/{session,creds,dashboard,domains,mail,compose}/en.ftl',
  ],
  { query: '?raw', import: 'default', eager: true },
);
