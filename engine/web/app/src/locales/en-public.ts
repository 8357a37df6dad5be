// The messages of the screens that need no sign-in, which keeps the first screen small.
export default import.meta.glob<string>(
  ['./{en,*.en}.ftl', '../features/{session,creds}/{en,*.en}.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
