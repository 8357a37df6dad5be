// The form of one message. It stands in a conversation, floats above the page, or fills a phone.

import { useAccess } from '@/app';
import { preloadRecipients } from '@/features/contacts/recipients';
import { usePhone } from '@/features/mail/view';
import { translate, useFormat, useT } from '@/i18n';
import { knownSession } from '@/jmap';
import { ActionMenu, Alert, attempt, Button, confirm, IconButton, toast } from '@/ui';
import { Maximize2, Minimize2, Minus, Paperclip, Save, SendHorizontal } from 'lucide-react';
import { MailCheck, PictureInPicture2, Trash2, Type, X } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import type { ClipboardEvent, DragEvent, KeyboardEvent, RefObject } from 'react';
import { explain, isResendAgreed, omission, recipientsError } from './checks';
import type { Composition } from './composition';
import { active, hasSlot, otherAuthors, parser, returnFocus, show } from './desk';
import { cidUrl, imageUrlIn, isSignatureImage } from './draft';
import { Editor, type EditorHandle } from './Editor';
import { FIELDS } from './earlyText';
import { fileOf, FilePicker, INLINE_TYPE } from './files';
import { useFocus } from './focus';
import { htmlToText, textToHtml } from './html';
import { usualWidth } from './images';
import { Attachments, Header } from './parts';
import { SendLater } from './SendLater';
import { getMailSettings } from './settings';
import { Templates } from './Templates';

/** Closes a composer, and says where its draft is. */
export async function close(composition: Composition, savedText: string) {
  const known = composition.conflict;
  const isClosed = await composition.close();
  const { conflict, emailIds } = composition;
  if (!isClosed) return void (document.activeElement?.closest(FIELDS) || show(composition));
  if (!conflict && emailIds.length > 0) toast(savedText);
  if (conflict && conflict !== known) {
    toast(translate(`compose-conflict-${conflict}`), { tone: 'danger' });
  }
}

function useActions(composition: Composition, frame: RefObject<HTMLElement | null>) {
  const [t, f, editor] = [useT(), useFormat(), useRef<EditorHandle>(null)];
  const [notice, setNotice] = useState<string>();
  const isAsking = useRef(false);
  const focus = (selector: string) => frame.current?.querySelector<HTMLElement>(selector)?.focus();

  const attach = (files: File[], isInline: boolean) => {
    const limit = knownSession()?.maxSizeAttachments ?? Infinity;
    setNotice(undefined);
    for (const file of files) {
      const total = composition.draft.attachments.reduce((sum, { size }) => sum + size, file.size);
      if (total > limit) {
        setNotice(t('compose-file-too-large', { name: file.name, limit: f.size(limit) }));
        continue;
      }
      const isShown = isInline && composition.draft.isHtml && INLINE_TYPE.test(file.type);
      const { cid } = composition.attach(file, isShown);
      if (cid) editor.current?.insertImage(cidUrl(cid), file.name, usualWidth(file));
    }
  };

  const send = async (time?: Date) => {
    if (isAsking.current || composition.state.get().phase !== 'editing') return;
    const error = recipientsError(composition.draft, f);
    setNotice(error);
    if (error) return focus('[name=to]');
    isAsking.current = true;
    try {
      const { conflict } = composition;
      if (!(await isResendAgreed(conflict))) return;
      const omitted = await omission(parser.get(), composition.draft);
      const target = omitted === 'subject' ? '[name=subject]' : '.composer-attach button';
      // The dialog first gives the focus back to where it was.
      if (omitted) return void setTimeout(() => focus(target), 100);
      const when = time ?? (await getMailSettings()).undoSeconds;
      frame.current?.focus();
      void composition.send(when, conflict);
    } finally {
      isAsking.current = false;
    }
  };

  const discard = async () => {
    const isEmpty = !composition.isDirty && composition.emailIds.length === 0;
    const question = { title: t('compose-discard-title'), body: t('compose-discard-body') };
    if (
      isEmpty ||
      (await confirm({ ...question, action: t('compose-discard-action'), danger: true }))
    ) {
      await composition.discard();
    }
  };

  const switchFormat = async () => {
    const { isHtml, body } = composition.draft;
    if (!isHtml) return composition.edit({ isHtml: true, body: textToHtml(body) });
    const question = { title: t('compose-plain-title'), body: t('compose-plain-body') };
    const isFormatted = /<(?!div|br)\w/.test(body);
    if (isFormatted && !(await confirm({ ...question, action: t('compose-plain') }))) return;
    const attachments = composition.draft.attachments
      .filter(({ cid }) => !cid || body.includes(`"${cidUrl(cid)}"`))
      .filter((one) => !isSignatureImage(one))
      .map((one) => ({ ...one, cid: undefined }));
    composition.edit({ isHtml: false, body: htmlToText(parser.get(), body), attachments });
  };

  const insert = (text: string) => {
    if (editor.current) return editor.current.insertHtml(text);
    const field = frame.current?.querySelector('textarea');
    field?.setRangeText(text, field.selectionStart, field.selectionEnd, 'end');
    field?.focus();
    composition.edit({ body: field?.value ?? text + composition.draft.body });
  };

  return { editor, insert, notice, focus, attach, send, discard, switchFormat };
}

type Actions = ReturnType<typeof useActions>;

function Body({ composition, actions }: { composition: Composition; actions: Actions }) {
  const [t, picker] = [useT(), useRef<HTMLInputElement>(null)];
  const { draft } = composition.state.use();
  const onChange = (body: string) => composition.edit({ body });
  const files = (
    <Attachments
      composition={composition}
      onRemoved={() => actions.focus('.composer-attach button')}
    />
  );
  if (!draft.isHtml) {
    return (
      <>
        <textarea
          className="editor"
          aria-label={t('compose-body')}
          value={draft.body}
          onChange={({ target }) => onChange(target.value)}
        />
        {files}
      </>
    );
  }
  const imageUrl = (url: string) => imageUrlIn(composition.draft.attachments, url);
  const onImageData = (url: string) => {
    const file = fileOf(url);
    const cid = file && composition.attach(file, true).cid;
    return cid && cidUrl(cid);
  };
  return (
    <Editor
      {...{ onChange, imageUrl, onImageData }}
      ref={actions.editor}
      view={parser.get()}
      label={t('compose-body')}
      value={draft.body}
      onPickImage={() => picker.current?.click()}
    >
      {files}
      <FilePicker ref={picker} accept="image/*" onPick={(picked) => actions.attach(picked, true)} />
    </Editor>
  );
}

function Footer({ composition, actions }: { composition: Composition; actions: Actions }) {
  const [t, picker] = [useT(), useRef<HTMLInputElement>(null)];
  const { draft, phase, saved, conflict } = composition.state.use();
  const toggleReceipt = () =>
    composition.edit({ receiptTo: draft.receiptTo ? undefined : [draft.from] });
  const items = [
    { label: t('compose-save'), icon: Save, onAction: () => composition.save() },
    {
      label: draft.isHtml ? t('compose-plain') : t('compose-rich'),
      icon: Type,
      onAction: actions.switchFormat,
    },
    {
      label: draft.receiptTo ? t('compose-receipt-off') : t('compose-receipt'),
      icon: MailCheck,
      onAction: toggleReceipt,
    },
  ];
  const isGone = saved === 'saved' && conflict && conflict !== 'changed';
  const isQuiet = isGone || saved === 'untouched' || saved === 'unsaved' || phase === 'sending';
  return (
    <div className="composer-foot">
      <span className="composer-send" title={t('compose-send-keys')}>
        <Button
          variant="primary"
          icon={SendHorizontal}
          busy={phase === 'sending'}
          onPress={() => void attempt(() => actions.send())}
        >
          {t('compose-send')}
        </Button>
        <SendLater onPick={(time) => void attempt(() => actions.send(time))} />
      </span>
      <span className="composer-attach">
        <IconButton
          icon={Paperclip}
          label={t('compose-attach')}
          onPress={() => picker.current?.click()}
        />
        <FilePicker ref={picker} onPick={(files) => actions.attach(files, false)} />
      </span>
      <Templates composition={composition} insert={actions.insert} />
      <ActionMenu label={t('compose-more')} items={items} />
      {draft.receiptTo && (
        <span className="composer-receipt" title={t('compose-receipt-on')}>
          <MailCheck role="img" aria-label={t('compose-receipt-on')} />
        </span>
      )}
      <span className={`composer-saved ${saved}`}>{!isQuiet && t(`compose-state-${saved}`)}</span>
      <IconButton icon={Trash2} label={t('compose-discard')} onPress={actions.discard} />
    </div>
  );
}

function Problem({ composition, notice }: { composition: Composition; notice?: string }) {
  const [t, f] = [useT(), useFormat()];
  const { draft, phase, problem, conflict } = composition.state.use();
  const { permissions } = useAccess();
  if (phase === 'unconfirmed') {
    const retry = (
      <Button small onPress={() => void composition.resume()}>
        {t('retry')}
      </Button>
    );
    return (
      <Alert tone="danger" title={t('compose-unconfirmed')} action={retry}>
        {t('compose-unconfirmed-body')}
      </Alert>
    );
  }
  if (notice) return <Alert tone="danger">{notice}</Alert>;
  if (!permissions.submission && !conflict && problem?.step !== 'save')
    return <Alert tone="warning">{t('compose-sending-off')}</Alert>;
  if (conflict && !problem)
    return <Alert tone="warning">{t(`compose-conflict-${conflict}`)}</Alert>;
  return (
    problem && (
      <Alert tone="danger" title={t(`compose-failed-${problem.step}`)}>
        {explain(problem.error, draft, f)}
      </Alert>
    )
  );
}

/** Says that somebody else who writes from the mailbox is answering too. */
function OtherDrafts({ composition }: { composition: Composition }) {
  const [t, f] = [useT(), useFormat()];
  const authors = otherAuthors.get(composition) ?? [];
  const known = authors.filter(Boolean);
  if (authors.length === 0) return null;
  return (
    <Alert tone="warning">
      {t('compose-other-drafts', { count: known.length, list: f.list(known) })}
    </Alert>
  );
}

export function Composer(props: { composition: Composition; isInline: boolean }) {
  const { composition, isInline } = props;
  const [t, frame] = [useT(), useRef<HTMLDivElement>(null)];
  const { draft, phase, conflict } = composition.state.use();
  const actions = useActions(composition, frame);
  const isPhone = usePhone();
  const [isLarge, setLarge] = useState(false);
  const [isDropping, setDropping] = useState(false);
  const title = draft.subject.trim() || t('compose-new');
  const isEditing = phase === 'editing';

  useEffect(preloadRecipients, []);
  useFocus(composition, frame);

  const minimize = () => {
    if (!isInline) active.set(undefined);
    if (hasSlot(composition)) show(composition);
    else returnFocus(composition);
  };
  const popOut = () => (active.set(composition), show(composition));
  const leave = () => (isEditing ? close(composition, t('compose-kept')) : minimize());
  const onKeyDown = (event: KeyboardEvent) => {
    // The keys of a menu or a dialog pass through here too.
    if (!event.currentTarget.contains(event.target as Node)) return;
    // The shortcuts of the page behind do not apply.
    event.stopPropagation();
    if (event.defaultPrevented || event.nativeEvent.isComposing) return;
    const key = (event.ctrlKey || event.metaKey ? 'Ctrl-' : '') + event.key;
    const keys: Record<string, (() => unknown) | undefined> = {
      'Ctrl-Enter': () => actions.send(),
      'Ctrl-s': () => composition.save(),
      Escape: leave,
    };
    const action = keys[key];
    if (action) (event.preventDefault(), void attempt(action));
  };
  const takeFiles = (event: DragEvent | ClipboardEvent, data: DataTransfer) => {
    if (data.files.length === 0 || !isEditing) return;
    event.preventDefault();
    event.stopPropagation();
    actions.attach([...data.files], Boolean((event.target as Element).closest('.editor')));
  };
  const hasFiles = (event: DragEvent) => event.dataTransfer.types.includes('Files');
  return (
    <div
      ref={frame}
      className={`composer${isInline ? ' inline' : isLarge ? ' large' : ''}${isDropping ? ' dropping' : ''}`}
      role={isInline ? 'group' : 'dialog'}
      aria-label={t('compose-window')}
      aria-modal={isInline ? undefined : isPhone}
      tabIndex={-1}
      data-drop={t('compose-drop')}
      onKeyDown={onKeyDown}
      onDragOver={(event) => hasFiles(event) && (event.preventDefault(), setDropping(true))}
      onDragLeave={() => setDropping(false)}
      onDropCapture={(event) => (setDropping(false), takeFiles(event, event.dataTransfer))}
      onPasteCapture={(event) => {
        // An office program adds a picture of the text that was copied.
        const { types } = event.clipboardData;
        const isText = types.includes('text/plain') && types.includes('text/html');
        if (!isText) takeFiles(event, event.clipboardData);
      }}
    >
      <div className="composer-head">
        {isInline ? <h3>{title}</h3> : <h2>{title}</h2>}
        <IconButton
          icon={isInline ? PictureInPicture2 : Minus}
          label={isInline ? t('compose-pop-out') : t('compose-minimize')}
          onPress={isInline ? popOut : minimize}
        />
        {!isPhone && !isInline && (
          <IconButton
            icon={isLarge ? Minimize2 : Maximize2}
            label={isLarge ? t('compose-shrink') : t('compose-enlarge')}
            onPress={() => setLarge(!isLarge)}
          />
        )}
        <IconButton icon={X} label={t('compose-close')} onPress={leave} />
      </div>
      <OtherDrafts composition={composition} />
      <Problem composition={composition} notice={actions.notice} />
      <p className="sr-only" role="status">
        {phase === 'sending' ? t('compose-sending') : conflict && t('compose-conflict')}
      </p>
      <div className="composer-main" inert={!isEditing}>
        <Header composition={composition} onSubjectDone={() => actions.focus('.editor')} />
        <Body composition={composition} actions={actions} />
        <Footer composition={composition} actions={actions} />
      </div>
    </div>
  );
}
