// The messages of the mail screen, with those of the sign-in.
export default import.meta.glob<string>(
  ['./{fr,*.fr}.ftl', '../jmap/fr.ftl', '../features/{session,creds,oidc,mail,compose}/fr.ftl'],
  { query: '?raw', import: 'default', eager: true },
);
