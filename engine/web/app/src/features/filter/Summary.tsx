import { useT } from '@/i18n';

/** The subject of a message, which opens it, above a second line. */
export function Summary(props: {
  subject: string | null | undefined;
  line: string;
  onOpen: () => void;
}) {
  const t = useT();
  return (
    <div className="mail-summary">
      <button type="button" onClick={props.onOpen}>
        <bdi>{props.subject || t('mail-no-subject')}</bdi>
      </button>
      <span className="muted">
        <bdi>{props.line}</bdi>
      </span>
    </div>
  );
}
