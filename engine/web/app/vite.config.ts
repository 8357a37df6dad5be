import react from '@vitejs/plugin-react';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vite';
import { groups } from './scripts/chunks.ts';
import { languages } from './scripts/languages.ts';
import { readOperations } from './scripts/operations.ts';

const src = fileURLToPath(new URL('src', import.meta.url));

export default defineConfig({
  plugins: [react(), languages(src)],
  define: { API_OPERATIONS: JSON.stringify(readOperations()) },
  resolve: { alias: { '@': src } },
  build: {
    manifest: true,
    reportCompressedSize: false,
    // The content security policy allows no data: URLs.
    assetsInlineLimit: 0,
    rolldownOptions: {
      output: { codeSplitting: { groups: groups(src) } },
      // Lets a screen load only the components that it uses, although it imports all of `@/ui`.
      treeshake: { moduleSideEffects: (id) => !/\/src\/(ui|app|api|i18n)\/.*\.tsx?$/.test(id) },
    },
  },
});
