// The composer's menu of templates, and the dialog that saves one.

import { FORWARD_PREFIX } from '@/features/mail/message/text';
import { errorText, translate, useT } from '@/i18n';
import { checked, jmap, JmapError, mailboxByRole } from '@/jmap';
import type { Email, GetResponse, SetResponse } from '@/jmap';
import { Dialog, Form, Menu, MenuItem, MenuSection, TextField, toast, useForm } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { NotepadText, Plus } from 'lucide-react';
import { useState } from 'react';
import type { Composition } from './composition';
import { BODY_ARGUMENTS, contentOf } from './content';
import { parser } from './desk';
import { attachmentsIn, cidUrl, toContent, type Draft } from './draft';
import { parseBody, SIGNATURE_CLASS } from './html';
import { addToLibrary, listTemplates } from './library';

/** The line that introduces a forwarded message, in any language. */
const FORWARDED = /^-{8} [^-\n]+ -{8}/m;

const hasQuote = ({ answers, inReplyTo, references, subject }: Draft) =>
  answers !== undefined || inReplyTo.length + references.length > 0 || FORWARD_PREFIX.test(subject);

/** The body of a draft without its signature, and without the message that it quotes. */
function ownWords(draft: Draft) {
  const [{ body, isHtml }, isReply] = [draft, hasQuote(draft)];
  if (!isHtml) {
    const unquoted = isReply
      ? body
          .split(FORWARDED)[0]
          .replace(/^.*:\n(?=>)/m, '')
          .replace(/^>.*\n?/gm, '')
      : body;
    return unquoted.split(/^-- $/m)[0].trimEnd();
  }
  const root = parseBody(parser.get(), body);
  const quotes = isReply ? [...root.querySelectorAll(':scope > blockquote[type=cite]')] : [];
  const introduction = quotes[0]?.previousElementSibling;
  const heading = introduction?.textContent ?? '';
  if (heading.endsWith(':') || FORWARDED.test(heading)) introduction?.remove();
  for (const one of [...quotes, ...root.querySelectorAll(`:scope > .${SIGNATURE_CLASS}`)])
    one.remove();
  while (root.lastElementChild?.innerHTML === '<br>') root.lastElementChild.remove();
  return root.innerHTML;
}

/** Stores a template. One with the same subject moves to the Trash. */
async function saveTemplate(composition: Composition, subject: string) {
  await composition.uploaded();
  // A pending save would replace the blobs of the attachments.
  const [templates] = await Promise.all([listTemplates(), composition.save()]);
  const { draft } = composition;
  const body = ownWords(draft);
  const attachments = draft.attachments.filter(({ cid, isQuoted }) =>
    cid ? body.includes(`"${cidUrl(cid)}"`) : !isQuoted,
  );
  const lost = attachments.find(({ blobId }) => !blobId);
  if (lost) throw new Error(translate('compose-attachment-lost', { name: lost.name }));
  const own = await attachmentsIn('', attachments);
  const content = toContent(parser.get(), { ...draft, body, attachments: own });
  await addToLibrary('template', { ...content, from: [draft.from], subject });
  const replaced = templates.filter((one) => one.subject === subject);
  if (replaced.length === 0) return;
  const mailboxIds = { [(await mailboxByRole('trash')).id]: true };
  const update = Object.fromEntries(replaced.map(({ id }) => [id, { mailboxIds }]));
  checked(await jmap<SetResponse>('Email/set', { update }));
}

function SaveDialog({ composition, onClose }: { composition: Composition; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { title: hasQuote(composition.draft) ? '' : composition.draft.subject },
    guard: false,
    submit: async ({ title }) => {
      await saveTemplate(composition, title.replace(/[\p{Cc} ]+/gu, ' ').trim());
    },
    onDone: () => (onClose(), toast(t('compose-template-saved'))),
  });
  return (
    <Dialog title={t('compose-template-save')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <TextField
          {...form.field('title')}
          label={t('compose-template-subject')}
          help={t('compose-template-help')}
          required
          autoFocus
        />
      </Form>
    </Dialog>
  );
}

interface TemplatesProps {
  composition: Composition;
  /** Puts text in the format of the draft at the cursor. */
  insert: (body: string) => void;
}

async function insertTemplate({ composition, insert }: TemplatesProps, id: string) {
  const properties = ['subject', 'htmlBody', 'attachments', 'bodyValues'];
  const args = { ...BODY_ARGUMENTS, ids: [id], properties };
  const [email] = (await jmap<GetResponse<Email>>('Email/get', args)).list;
  if (!email) throw new JmapError({ type: 'notFound' });
  const { draft, phase } = composition.state.get();
  if (phase !== 'editing') return;
  const { body, attachments } = contentOf(parser.get(), email, draft.isHtml, draft.attachments);
  composition.edit({
    subject: draft.subject || (email.subject ?? ''),
    attachments: [...draft.attachments, ...attachments],
  });
  insert(body);
}

/** The items exist only while the menu is open, so each opening reads the templates. */
function Items(props: TemplatesProps) {
  const t = useT();
  const { data, error } = useQuery({
    queryKey: ['templates'],
    queryFn: listTemplates,
    staleTime: 0,
    gcTime: 0,
  });
  const items = (data ?? [])
    .map(({ id, subject }) => ({ id, label: subject || t('mail-no-subject') }))
    .sort((a, b) => a.label.localeCompare(b.label));
  const state = error ? errorText(error) : data ? t('compose-no-templates') : t('loading');
  return (
    <MenuSection title={t('compose-template-insert')}>
      {items.length === 0 && <MenuItem label={state} disabled />}
      {items.map((item) => (
        <MenuItem key={item.id} {...item} onAction={() => insertTemplate(props, item.id)} />
      ))}
    </MenuSection>
  );
}

export function Templates(props: TemplatesProps) {
  const t = useT();
  const [isSaving, setSaving] = useState(false);
  return (
    <>
      <Menu
        className="button ghost small icon-only"
        label={t('wm-folder-templates')}
        trigger={<NotepadText aria-hidden />}
      >
        <Items {...props} />
        <MenuSection>
          <MenuItem
            label={t('compose-template-save')}
            icon={Plus}
            onAction={() => setSaving(true)}
          />
        </MenuSection>
      </Menu>
      {isSaving && <SaveDialog composition={props.composition} onClose={() => setSaving(false)} />}
    </>
  );
}
