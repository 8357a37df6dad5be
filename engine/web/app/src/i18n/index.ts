export * from './fold';
export * from './format';
export * from './languages';
export * from './messages';
