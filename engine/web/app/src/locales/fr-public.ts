// The messages of the sign-in, the navigation and the dashboard, which keeps the first screen small.
export default import.meta.glob<string>(
  ['./{fr,*.fr}.ftl', '../features/{session,creds,dashboard}/{fr,*.fr}.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
