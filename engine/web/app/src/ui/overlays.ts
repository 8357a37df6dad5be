// Toasts and questions, which any code may raise. `Overlays` shows them.

import { errorText } from '@/i18n';
import { createStore } from '@/store';
import type { ReactNode } from 'react';

export type Tone = 'neutral' | 'info' | 'success' | 'warning' | 'danger';

export interface Toast {
  id: number;
  text: string;
  /** A second line. */
  detail?: string;
  tone?: Tone;
  undo?: () => unknown;
  /** It remains until the user dismisses it. */
  stays?: boolean;
}

export interface ConfirmOptions {
  title: string;
  /** Names what will be lost. */
  body?: ReactNode;
  /** The label of the button that agrees. */
  action: string;
  /** The label of the button that declines, or false for a notice that has none. */
  cancel?: string | false;
  danger?: boolean;
  /** A name that the user must type to agree. */
  typeName?: string;
}

export type Question = ConfirmOptions & { id: number; answer: (agreed: boolean) => void };

const TOASTS_MAX = 3;
let lastId = 0;
export const toasts = createStore<Toast[]>([]);
export const questions = createStore<Question[]>([]);

/** Reports what has just happened, and offers to undo it if `undo` is given. */
export function toast(text: string, options: Omit<Toast, 'id' | 'text'> = {}) {
  const isSame = (other: Toast) => other.text === text && other.detail === options.detail;
  const others = toasts.get().filter((other) => !isSame(other) || other.undo);
  const all = [...others, { id: ++lastId, text, ...options }];
  const latest = all.filter(({ stays }) => !stays).slice(-TOASTS_MAX);
  toasts.set(all.filter((each) => each.stays || latest.includes(each)));
}

export const toastError = (error: unknown) => toast(errorText(error), { tone: 'danger' });

/** Runs an action that has no form, and shows its error as a toast. */
export async function attempt(action: () => unknown) {
  try {
    await action();
  } catch (error) {
    toastError(error);
  }
}

/** Asks before something that cannot be undone. */
export function confirm(options: ConfirmOptions): Promise<boolean> {
  return new Promise((resolve) => {
    const id = ++lastId;
    const answer = (agreed: boolean) => {
      questions.set(questions.get().filter((question) => question.id !== id));
      resolve(agreed);
    };
    questions.set([...questions.get(), { ...options, id, answer }]);
  });
}
