import { useRouter } from '@tanstack/react-router';
import type { ComponentProps, MouseEvent } from 'react';
import { useIsClosed } from './readOnly';

/** A link to a screen. `to` is a path, with a query if needed. */
export function Link({ to, onClick, ...props }: { to: string } & ComponentProps<'a'>) {
  const router = useRouter();
  if (useIsClosed(to)) return <span className={props.className}>{props.children}</span>;
  const follow = (event: MouseEvent<HTMLAnchorElement>) => {
    onClick?.(event);
    if (event.defaultPrevented || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
      return;
    event.preventDefault();
    void router.navigate({ href: to });
  };
  return <a {...props} href={to} onClick={follow} />;
}
