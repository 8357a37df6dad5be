// The messages of the sign-in, the navigation and the dashboard, which keeps the first screen small.
export default import.meta.glob<string>(
  ['./{en,*.en}.ftl', '../features/{session,creds,dashboard}/{en,*.en}.ftl'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);
