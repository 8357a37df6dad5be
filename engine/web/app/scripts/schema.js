// Writes src/api/schema.d.ts from the committed OpenAPI document, or with --live from the document
// of the program that ESTAFETTE_PROGRAM names.

import { readFileSync, writeFileSync } from 'node:fs';
import openapiTS, { astToString } from 'openapi-typescript';
import { execFileSync } from 'node:child_process';

const text = process.argv.includes('--live')
  ? execFileSync(process.env.ESTAFETTE_PROGRAM, ['openapi'], { maxBuffer: 2 ** 26 })
  : readFileSync(new URL('../../../../docs/reference/openapi.json', import.meta.url));
// A member with a default may be left out of a request.
const types = await openapiTS(JSON.parse(text), { defaultNonNullable: false });
writeFileSync(new URL('../src/api/schema.d.ts', import.meta.url), astToString(types));
