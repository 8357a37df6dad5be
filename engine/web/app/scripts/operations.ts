// Extracts from the OpenAPI document what the client of the API needs to know at run time.
// vite.config.ts compiles the result into the pages, so no generated file can be out of date.

import { readFileSync } from 'node:fs';

const DOCUMENT = new URL('../../../../docs/reference/openapi.json', import.meta.url);

/** A path of the document has other members too, such as `servers`. */
const METHODS = ['get', 'post', 'put', 'patch', 'delete'];
/** The values of `security` that mean "anybody" and "any web session, even an incomplete one". */
const WITHOUT_LOGIN = ['[{}]', '[{"session":[]}]'];

/** Lists of operations. Each is named by its method and template, as in `GET /plans/{plan}`. */
export interface Operations {
  /** Those that go through much data, or wait for other servers, before they respond. */
  long: string[];
  /** Those that need no completed sign-in. */
  withoutLogin: string[];
}

type Paths = Record<string, Record<string, { 'x-duration'?: string; security?: object[] }>>;

/** Reads the committed document. Throws if an operation does not state its duration. */
export function readOperations(): Operations {
  const { paths } = JSON.parse(readFileSync(DOCUMENT, 'utf8')) as { paths: Paths };
  const found: Operations = { long: [], withoutLogin: [] };
  for (const [template, methods] of Object.entries(paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      if (!METHODS.includes(method)) continue;
      const name = `${method.toUpperCase()} ${template}`;
      const duration = operation['x-duration'];
      if (!duration) throw new Error(`${name} has no x-duration in ${DOCUMENT.pathname}`);
      if (duration === 'long') found.long.push(name);
      if (WITHOUT_LOGIN.includes(JSON.stringify(operation.security))) found.withoutLogin.push(name);
    }
  }
  return found;
}
