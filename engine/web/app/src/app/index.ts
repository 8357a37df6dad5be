export { useBranding } from '../branding';
export * from './access';
export * from './preferences';
export type { Screen, Slots } from './screens';
export * from './theme';
export * from './url';
export { preloadable } from './preloadable';
