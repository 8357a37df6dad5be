export * from './blobs';
export * from './client';
export * from './mailboxes';
export * from './push';
export type * from './types';
