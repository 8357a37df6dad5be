// Screens that the user may only look at. Their fields are disabled, and their buttons and menu items
// are left out, unless these say that they only read.

import { createContext, useContext, type ReactNode } from 'react';

interface Limits {
  /** Whether the user may open the screen at this path. */
  opens: (path: string) => boolean;
}

export const ReadOnly = createContext<Limits | null>(null);

export const useReadOnly = () => useContext(ReadOnly) !== null;

/** Whether a link on a read-only screen leads to a screen that the user may not open. */
export function useIsClosed(to: string | undefined) {
  const limits = useContext(ReadOnly);
  return to !== undefined && limits !== null && !limits.opens(to);
}

/** Controls that change only what is shown, and so work on a read-only screen. */
export const Interactive = ({ children }: { children: ReactNode }) => (
  <ReadOnly value={null}>{children}</ReadOnly>
);
