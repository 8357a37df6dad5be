import { useT } from '@/i18n';

export default function Mail() {
  return <h1 className="sr-only">{useT()('wm-title')}</h1>;
}
