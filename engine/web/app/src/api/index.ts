export * from './client';
export * from './error';
