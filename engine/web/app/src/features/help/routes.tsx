import type { Screen } from '@/app';
import { loadAllMessages } from '@/i18n';

export default [
  {
    path: '/help',
    title: 'help-title',
    // The help quotes the labels of all screens.
    load: async () => (await Promise.all([import('./Help'), loadAllMessages()]))[0],
    public: true,
  },
] satisfies Screen[];
