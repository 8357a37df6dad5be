import { lazy, useState, type ComponentType } from 'react';

/**
 * Like `lazy`, but the component does not suspend once `preload` has finished. React keeps a fallback
 * on the screen for 300 ms, however soon the script arrives.
 */
export function preloadable<Props extends object>(
  load: () => Promise<{ default: ComponentType<Props> }>,
) {
  let loaded: ComponentType<Props> | undefined;
  const preload = async () => ({ default: (loaded = (await load()).default) });
  const Lazy = lazy(preload) as ComponentType<Props>;
  function Preloadable(props: Props) {
    const [Chosen] = useState(() => loaded ?? Lazy);
    return <Chosen {...props} />;
  }
  return Object.assign(Preloadable, { preload });
}
