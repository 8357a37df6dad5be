import { useAccess } from '@/app';
import { lazy, Suspense, useState } from 'react';
import { localKeys } from './local';
import { requests } from './requests';

const Dock = lazy(() => import('./Dock'));
let isLoaded = false;

/** Shows the composers. It loads them once there is a request, or a draft from before a reload. */
export function ComposeHost() {
  const { account } = useAccess();
  const [hasCopies] = useState(() => localKeys(account).length > 0);
  const hasRequests = requests.use().length > 0;
  isLoaded ||= hasRequests || hasCopies;
  return <Suspense>{isLoaded && <Dock account={account} />}</Suspense>;
}
