import { useT } from '@/i18n';
import { Check, ChevronDown, Ellipsis, type LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';
import * as Aria from 'react-aria-components';
import { attempt } from './overlays';

export interface MenuAction {
  label: string;
  icon?: LucideIcon;
  danger?: boolean;
  hidden?: boolean;
  disabled?: boolean;
  onAction: () => unknown;
}

export function MenuItem(props: Partial<MenuAction> & { id?: string; children?: ReactNode }) {
  const { id, label, icon: Icon, danger, hidden, disabled, onAction, children } = props;
  if (hidden) return null;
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
  children: ReactNode;
}) {
  return (
    <Aria.MenuTrigger>
      <Aria.Button className={props.className} aria-label={props.label}>
        {props.trigger}
      </Aria.Button>
      <Aria.Popover className="popover" placement="bottom end" offset={4}>
        <Aria.Menu className="menu">{props.children}</Aria.Menu>
      </Aria.Popover>
    </Aria.MenuTrigger>
  );
}

/** A menu of actions behind three dots, or behind a button with `text`. */
export function ActionMenu(props: { label?: string; text?: string; items: MenuAction[] }) {
  const t = useT();
  const items = props.items.filter((item) => !item.hidden);
  if (items.length === 0) return null;
  const Icon = props.text ? ChevronDown : Ellipsis;
  return (
    <Menu
      className={props.text ? 'button secondary' : 'button ghost small icon-only'}
      label={props.text ? undefined : (props.label ?? t('actions'))}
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
