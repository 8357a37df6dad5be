// Toasts and questions, which any code may raise. `Overlays` shows them.

import { errorText } from '@/i18n';
import { createStore } from '@/store';
import type { ReactNode } from 'react';

export type Tone = 'neutral' | 'info' | 'success' | 'warning' | 'danger';

export interface Toast {
  id: number;
  text: string;
  tone?: Tone;
  undo?: () => unknown;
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
export function toast(text: string, options: Pick<Toast, 'tone' | 'undo'> = {}) {
  const others = toasts.get().filter((other) => other.text !== text || other.undo);
  toasts.set([...others, { id: ++lastId, text, ...options }].slice(-TOASTS_MAX));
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
