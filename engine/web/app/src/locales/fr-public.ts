// The messages of the screens that need no sign-in, which keeps the first screen small.
export default import.meta.glob<string>(
  ['./{fr,*.fr}.ftl', '../features/{session,creds}/{fr,*.fr}.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
