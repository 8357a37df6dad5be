// The messages of the mail screen, with those of the sign-in.
export default import.meta.glob<string>(
  ['./{en,*.en}.ftl', '../jmap/en.ftl', '../features/{session,creds,oidc,mail,compose}/en.ftl'],
  { query: '?raw', import: 'default', eager: true },
);
