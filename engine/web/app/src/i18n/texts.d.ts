// The module that `scripts/languages.ts` makes.
declare module 'virtual:texts' {
  export type TextSet = 'public' | 'mail' | 'all' | 'help';
  type Loader = () => Promise<{ default: { own: string; english: string } }>;
  const loaders: Record<string, Record<TextSet, Loader>>;
  export default loaders;
}
