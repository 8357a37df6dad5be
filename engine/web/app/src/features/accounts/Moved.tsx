// Leads from the former path of an account, below its domain, to the account's own screens.

import { path, useAccount, useNavigate, useSearchParam } from '@/app';
import { useEffect } from 'react';

/** The tabs that are now part of another screen. The others are tabs of `administration`. */
const SCREENS = new Map([
  ['', 'administration'],
  ['addresses', 'addresses'],
  ['sharing', 'sharing'],
  ['password', 'security'],
]);

export default function Moved() {
  const [account, [tab], navigate] = [useAccount(), useSearchParam('tab'), useNavigate()];
  const screen = SCREENS.get(tab) ?? path`administration?tab=${tab}`;
  useEffect(() => void navigate(path`/accounts/${account}/` + screen, { replace: true }), []);
  return null;
}
