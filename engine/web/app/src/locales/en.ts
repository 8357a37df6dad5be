export default import.meta.glob<string>('../**/{en,*.en}.ftl', {
  query: '?raw',
  import: 'default',
  eager: true,
});
