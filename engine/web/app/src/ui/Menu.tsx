import { useT } from '@/i18n';
import { Check, ChevronDown, Ellipsis, type LucideIcon } from 'lucide-react';
import { useId, useRef, useState, type KeyboardEvent, type ReactNode } from 'react';
import { attempt } from './overlays';
import { useReadOnly } from './readOnly';
import { useAria } from './useAria';

export interface MenuAction {
  label: string;
  icon?: LucideIcon;
  danger?: boolean;
  hidden?: boolean;
  /** Keeps the item on a read-only screen, because it changes nothing. */
  reads?: boolean;
  disabled?: boolean;
  onAction: () => unknown;
}

export function MenuItem(props: Partial<MenuAction> & { id?: string; children?: ReactNode }) {
  const { id, label, icon: Icon, danger, hidden, disabled, onAction, children } = props;
  const Aria = useAria();
  if (hidden || !Aria) return null;
  return (
    <Aria.MenuItem
      id={id}
      className={`menu-item${danger ? ' danger' : ''}`}
      textValue={label ?? (typeof children === 'string' ? children : undefined)}
      isDisabled={disabled}
      onAction={onAction && (() => void attempt(onAction))}
    >
      {({ isSelected }) => (
        <>
          {Icon && <Icon aria-hidden />}
          <span>{children ?? label}</span>
          {isSelected && <Check aria-hidden />}
        </>
      )}
    </Aria.MenuItem>
  );
}

/** A group of items. With `selected`, it is a choice of one among the items' ids. */
export function MenuSection(props: { title?: string; selected?: string; children: ReactNode }) {
  const { title, selected, children } = props;
  const choice = selected ? { selectionMode: 'single' as const, selectedKeys: [selected] } : {};
  const Aria = useAria();
  if (!Aria) return null;
  return (
    <Aria.MenuSection className="menu-section" {...choice}>
      {title && <Aria.Header className="menu-title">{title}</Aria.Header>}
      {children}
    </Aria.MenuSection>
  );
}

export function Menu(props: {
  trigger: ReactNode;
  className: string;
  label?: string;
  onOpen?: () => void;
  children: ReactNode;
}) {
  // While the menu is open, where its focus starts: on an item, or with `true` on the menu itself.
  const [focus, setFocus] = useState<boolean | 'first' | 'last'>(false);
  const [id, button, Aria] = [useId(), useRef<HTMLButtonElement>(null), useAria(Boolean(focus))];
  const openByArrow = (event: KeyboardEvent) => {
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return;
    event.preventDefault();
    props.onOpen?.();
    setFocus(event.key === 'ArrowDown' ? 'first' : 'last');
  };
  return (
    <>
      <button
        ref={button}
        id={id}
        type="button"
        className={props.className}
        aria-label={props.label}
        aria-haspopup="menu"
        aria-expanded={Boolean(focus)}
        onKeyDown={openByArrow}
        onClick={({ currentTarget, detail }) => {
          // Safari does not focus a button that is clicked, and the focus must return here.
          currentTarget.focus();
          props.onOpen?.();
          setFocus(detail === 0 ? 'first' : true);
        }}
      >
        {props.trigger}
      </button>
      {Aria && focus && (
        <Aria.MenuTrigger isOpen onOpenChange={() => setFocus(false)}>
          <Aria.Popover
            className="popover"
            triggerRef={button}
            aria-labelledby={id}
            placement="bottom end"
            offset={4}
          >
            <Aria.Menu className="menu" aria-labelledby={id} autoFocus={focus}>
              {props.children}
            </Aria.Menu>
          </Aria.Popover>
        </Aria.MenuTrigger>
      )}
    </>
  );
}

/** A menu of actions behind three dots, or behind a button with `text`. */
export function ActionMenu(props: {
  label?: string;
  text?: string;
  items: MenuAction[];
  onOpen?: () => void;
}) {
  const t = useT();
  const isReadOnly = useReadOnly();
  const items = props.items.filter((item) => !item.hidden && (item.reads || !isReadOnly));
  if (items.length === 0) return null;
  const Icon = props.text ? ChevronDown : Ellipsis;
  return (
    <Menu
      className={props.text ? 'button secondary' : 'button ghost small icon-only'}
      label={props.text ? undefined : (props.label ?? t('actions'))}
      onOpen={props.onOpen}
      trigger={
        <>
          {props.text}
          <Icon aria-hidden />
        </>
      }
    >
      {items.map((item) => (
        <MenuItem key={item.label} {...item} />
      ))}
    </Menu>
  );
}
