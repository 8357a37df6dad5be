import { LoaderCircle, type LucideIcon } from 'lucide-react';
import { useState, type MouseEvent, type ReactNode } from 'react';
import { Link } from './Link';
import { attempt } from './overlays';
import { useIsClosed, useReadOnly } from './readOnly';

interface ButtonProps {
  variant?: 'primary' | 'secondary' | 'ghost' | 'danger';
  icon?: LucideIcon;
  small?: boolean;
  /** While a returned promise is pending, the button is busy. An error becomes a toast. */
  onPress?: () => unknown;
  /** Keeps the button on a read-only screen, because `onPress` changes nothing. */
  reads?: boolean;
  /** The path of a screen. */
  to?: string;
  /** The URL of a document. */
  href?: string;
  download?: string | boolean;
  type?: 'button' | 'submit';
  disabled?: boolean;
  busy?: boolean;
  autoFocus?: boolean;
  /** The accessible name, where the text is missing or does not say enough. */
  label?: string;
  children?: ReactNode;
}

export function Button(props: ButtonProps) {
  const { variant = 'secondary', small, onPress, to, href, label, children, disabled } = props;
  const [pending, setPending] = useState(false);
  const [isReadOnly, isClosed] = [useReadOnly(), useIsClosed(to)];
  if (isClosed || (isReadOnly && !to && !href && !props.reads)) return null;
  const busy = pending || props.busy;
  const Icon = busy ? LoaderCircle : props.icon;
  const common = {
    className: `button ${variant}${small ? ' small' : ''}${children ? '' : ' icon-only'}`,
    'aria-label': label,
    title: children ? undefined : label,
    children: (
      <>
        {Icon && <Icon className={busy ? 'spin' : undefined} aria-hidden />}
        {children}
      </>
    ),
  };
  if (to && !disabled) return <Link to={to} {...common} />;
  if (href && !disabled)
    return <a href={href} download={props.download} rel="noreferrer" {...common} />;
  const press = (event: MouseEvent) => {
    if (busy) return event.preventDefault();
    void attempt(() => {
      const result = onPress?.();
      if (!(result instanceof Promise)) return;
      setPending(true);
      return result.finally(() => setPending(false));
    });
  };
  // A busy button is not `disabled`, because it would lose the focus.
  return (
    <button
      type={props.type ?? 'button'}
      disabled={disabled}
      aria-disabled={busy || undefined}
      autoFocus={props.autoFocus}
      onClick={press}
      {...common}
    />
  );
}

export function IconButton(
  props: Omit<ButtonProps, 'children'> & { icon: LucideIcon; label: string },
) {
  return <Button variant="ghost" small {...props} />;
}
