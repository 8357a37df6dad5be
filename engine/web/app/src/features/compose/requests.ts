// The requests to open a composer, which wait here until its script has loaded.

import { createStore } from '@/store';

/** The email that a draft answers or forwards, and the keyword that it gets when that is sent. */
export interface Source {
  id: string;
  keyword: '$answered' | '$forwarded';
}

export type ComposeRequest =
  | { mode: 'new'; to?: { name?: string | null; email: string }[]; subject?: string }
  | { mode: 'mailto'; url: string }
  | {
      mode: 'reply' | 'reply-all' | 'reply-list' | 'forward' | 'edit-as-new' | 'draft';
      emailId: string;
      /** For a draft whose sending was cancelled, which no longer names its source. */
      source?: Source;
    }
  | { mode: 'forward-attached'; emailIds: string[] };

export const requests = createStore<ComposeRequest[]>([]);

/** Opens a composer. */
export function compose(request: ComposeRequest) {
  requests.set([...requests.get(), request]);
}
