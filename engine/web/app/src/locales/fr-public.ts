// The messages of the sign-in, the navigation and the first screens, which keeps these small.
export default import.meta.glob<string>(
  ['./{fr,*.fr}.ftl', '../features/{session,creds,oidc,dashboard,domains}/fr.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
