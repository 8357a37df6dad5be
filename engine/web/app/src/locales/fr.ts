export default import.meta.glob<string>('../**/{fr,*.fr}.ftl', {
  query: '?raw',
  import: 'default',
  eager: true,
});
