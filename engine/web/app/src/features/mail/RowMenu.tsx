// The context menu of the list. It acts on the selection, or else on one row.

import { useT } from '@/i18n';
import { MenuItem, MenuSection, useAria } from '@/ui';
import { Forward, Reply, ReplyAll } from 'lucide-react';
import { useEffect, useRef, type MouseEvent } from 'react';
import { emailOf } from './cache';
import { commandsFor } from './commands';
import { clearSelection, cursorIndex, isSelected, placeCursor, selectedCount } from './selection';
import { answerRow } from './shortcuts';
import { rowTarget, selectionTarget } from './targets';
import { usePhone, useView, type Target, type View } from './view';

const ANSWERS = [
  ['reply', Reply],
  ['reply-all', ReplyAll],
  ['forward', Forward],
] as const;
/** How far from the left edge of a row the keyboard opens the menu, in pixels. */
const INDENT_PX = 40;

export interface RowMenuRequest {
  target: Target;
  /** The email of the row, unless several rows are selected. */
  emailId?: string;
  at: { left: number; top: number };
  isByKey: boolean;
}

/** What a `contextmenu` event of the list asks for. The keyboard sends it to the list itself. */
export function requestOf(view: View, event: MouseEvent): RowMenuRequest | undefined {
  const { list } = view;
  const isByKey = event.target === event.currentTarget;
  const row = isByKey
    ? event.currentTarget.querySelector('.wm-row.cursor')
    : (event.target as Element).closest('.wm-row');
  // A click below the last row also has the list as its target.
  if (isByKey && event.button === 2) return undefined;
  const index = isByKey ? cursorIndex(list) : Number(row?.ariaRowIndex) - 1;
  const id = list.idAt(index);
  if (!id || !emailOf(id)) return undefined;
  const count = isByKey || isSelected(list, id) ? selectedCount(list) : 0;
  if (count === 0) clearSelection();
  placeCursor(list, index, false);
  const box = (row ?? event.currentTarget).getBoundingClientRect();
  return {
    target: count > 0 ? selectionTarget(view) : rowTarget(view, id),
    emailId: count === 0 || (count === 1 && isSelected(list, id)) ? id : undefined,
    at: isByKey
      ? { left: box.left + INDENT_PX, top: box.top + box.height / 2 }
      : { left: event.clientX, top: event.clientY },
    isByKey,
  };
}

export function RowMenu({ request, onClose }: { request: RowMenuRequest; onClose: () => void }) {
  const { target, emailId, at, isByKey } = request;
  const [t, view, Aria, isPhone] = [useT(), useView(), useAria(), usePhone()];
  const anchor = useRef<HTMLSpanElement>(null);
  useEffect(() => {
    // The page behind the menu is inert, so another right click would bring the browser's menu.
    const dismiss = (event: Event) => {
      if (event.defaultPrevented) return;
      event.preventDefault();
      if (!(event.target as Element).closest('.popover')) onClose();
    };
    addEventListener('contextmenu', dismiss);
    return () => removeEventListener('contextmenu', dismiss);
  }, []);
  const isAnswerable = emailId && !emailOf(emailId)?.keywords.$draft;
  return (
    <>
      <span ref={anchor} className="wm-menu-anchor" style={at} />
      {Aria && (
        <Aria.MenuTrigger isOpen onOpenChange={onClose}>
          <Aria.Popover
            className="popover"
            triggerRef={anchor}
            aria-label={t('actions')}
            placement={isPhone ? 'bottom start' : 'right top'}
            offset={2}
          >
            <Aria.Menu className="menu" aria-label={t('actions')} autoFocus={!isByKey || 'first'}>
              {isAnswerable && (
                <MenuSection>
                  {ANSWERS.map(([mode, icon]) => (
                    <MenuItem
                      key={mode}
                      icon={icon}
                      label={t(`wm-${mode}`)}
                      onAction={() => answerRow(view, emailId, mode)}
                    />
                  ))}
                </MenuSection>
              )}
              <MenuSection>
                {Object.entries(commandsFor(view, target)).map(([name, command]) => (
                  <MenuItem key={name} {...command} />
                ))}
              </MenuSection>
            </Aria.Menu>
          </Aria.Popover>
        </Aria.MenuTrigger>
      )}
    </>
  );
}
