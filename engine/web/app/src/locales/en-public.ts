// The messages of the sign-in, the navigation and the first screens, which keeps these small.
export default import.meta.glob<string>(
  ['./{en,*.en}.ftl', '../features/{session,creds,oidc,dashboard,domains}/en.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
