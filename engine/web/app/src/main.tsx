import './styles/index.css';

import { QueryClientProvider } from '@tanstack/react-query';
import { RouterProvider } from '@tanstack/react-router';
import { createRoot } from 'react-dom/client';
import { queryClient } from './api';
import { preloadWebmail, router } from './app/router';
import { startTheme } from './app/theme';
import { preferredLanguage, setLanguage } from './i18n';
import { preloadAria } from './ui/useAria';

startTheme();
preloadAria();
const messages = setLanguage(preferredLanguage());
// The screen tries again what the preload has failed at, and reports the error.
void Promise.all([messages, preloadWebmail(messages).catch(() => undefined)]).then(() => {
  createRoot(document.getElementById('root') as HTMLElement).render(
    <QueryClientProvider client={queryClient}>
      <RouterProvider router={router} />
    </QueryClientProvider>,
  );
});
