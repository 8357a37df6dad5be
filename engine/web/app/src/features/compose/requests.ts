// The requests to open a composer, which wait here until its script has loaded.

import { createStore } from '@/store';
import { holdText } from './earlyText';

/** The email that a draft answers or forwards, and the keyword that it gets when that is sent. */
export interface Source {
  id: string;
  keyword: '$answered' | '$forwarded';
}

export type ComposeRequest =
  | {
      mode: 'new';
      to?: { name?: string | null; email: string }[];
      subject?: string;
      /** The shared account to write from, if the user may. */
      account?: string;
    }
  | { mode: 'mailto'; url: string; account?: string }
  | {
      mode: 'reply' | 'reply-all' | 'reply-list' | 'forward' | 'edit-as-new' | 'draft';
      emailId: string;
      /** For a draft whose sending was cancelled, which no longer names its source. */
      source?: Source;
      /** For a draft, the submission that must be cancelled first. */
      cancels?: string;
    }
  | { mode: 'forward-attached'; emailIds: string[] };

export const requests = createStore<ComposeRequest[]>([]);

/** Opens a composer, which receives all that is typed from now on. */
export function compose(request: ComposeRequest) {
  holdText();
  requests.set([...requests.get(), request]);
}
