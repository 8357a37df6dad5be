// The addresses that the user sends from, with their names and signatures (RFC 8621 §6).

import { inertWindow } from '@/features/mail/sanitize';
import { useT } from '@/i18n';
import { checked, jmap, JmapError, type Address, type SetResponse } from '@/jmap';
import { Button, Card, confirm, Dialog, Form, IconButton, ListField, Loaded } from '@/ui';
import { TextField, useForm } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Pencil, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { isValid } from './addresses';
import { includesOwn } from './domainSignature';
import { getIdentities, templateInUse, type Identity } from './draft';
import { htmlToText, textToHtml } from './html';
import { releaseImages, SignatureField, useSignatureImages } from './Signature';

const emails = (list: Address[] | null | undefined) => (list ?? []).map(({ email }) => email);
const addresses = (list: string[]) => list.map((email) => ({ name: null, email }));

interface DialogProps {
  account: string;
  identity?: Identity;
  view: Window;
  onSaved: () => Promise<unknown>;
  onClose: () => void;
}

function IdentityDialog({ account, identity, view, onSaved, onClose }: DialogProps) {
  const [t, images] = [useT(), useSignatureImages(view, account, identity)];
  const wrong = (list: string[]) => {
    const invalid = emails(addresses(list).filter((one) => !isValid(one)));
    const values = { list: invalid.join(', '), count: invalid.length };
    return invalid.length > 0 && t('compose-invalid-recipients', values);
  };
  const form = useForm({
    initial: {
      email: identity?.email ?? '',
      name: identity?.name ?? '',
      replyTo: emails(identity?.replyTo),
      bcc: emails(identity?.bcc),
      signature: identity?.htmlSignature || textToHtml(identity?.textSignature ?? ''),
    },
    validate: ({ email, replyTo, bcc }) => ({
      email: !identity && email !== '' && wrong([email.trim()]),
      replyTo: wrong(replyTo),
      bcc: wrong(bcc),
    }),
    submit: async ({ email, name, replyTo, bcc, signature }) => {
      const textSignature = htmlToText(view, signature).trimEnd();
      const properties = {
        name: name.trim(),
        replyTo: replyTo.length > 0 ? addresses(replyTo) : null,
        bcc: bcc.length > 0 ? addresses(bcc) : null,
        textSignature,
        htmlSignature: textSignature || signature.includes('<img') ? signature : '',
      };
      const change = identity
        ? { update: { [identity.id]: properties } }
        : { create: { new: { ...properties, email: email.trim() } } };
      await images.store(signature, { name: null, email: email.trim() });
      try {
        checked(await jmap<SetResponse>('Identity/set', { accountId: account, ...change }));
      } catch (error) {
        if (!(error instanceof JmapError && error.type === 'forbiddenFrom')) throw error;
        return false;
      }
      await releaseImages(account, identity);
      await onSaved();
      return true;
    },
    onDone: (isSaved): void =>
      isSaved ? onClose() : form.setError('email', t('mail-settings-forbidden')),
  });
  return (
    <Dialog title={identity?.email ?? t('mail-settings-add-identity')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        {!identity && (
          <TextField
            {...form.field('email')}
            label={t('address')}
            help={t('mail-settings-address-help')}
            type="email"
            required
            autoFocus
          />
        )}
        <TextField {...form.field('name')} label={t('mail-settings-name')} autoFocus={!!identity} />
        {/* Such an address would go on serving a member who has been removed. */}
        {!account && (
          <>
            <ListField
              {...form.field('replyTo')}
              label={t('mail-settings-reply-to')}
              help={t('mail-settings-reply-to-help')}
            />
            <ListField
              {...form.field('bcc')}
              label={t('mail-settings-bcc')}
              help={t('mail-settings-bcc-help')}
            />
          </>
        )}
        <SignatureField
          {...{ view, images }}
          value={form.values.signature}
          onChange={(html) => form.set('signature', html)}
        />
        {identity?.template && (
          <p className="muted">
            {t(
              includesOwn(identity.template)
                ? 'mail-settings-domain-adds'
                : 'mail-settings-domain-default',
            )}
          </p>
        )}
      </Form>
    </Dialog>
  );
}

/** `account` is that of a team, or '' for the user's own. */
export function Identities({ account = '' }: { account?: string }) {
  const t = useT();
  const query = useQuery({
    queryKey: ['identities', account],
    queryFn: () => getIdentities(account),
  });
  const [edited, setEdited] = useState<{ identity?: Identity; view: Window }>();
  const edit = async (identity?: Identity) => setEdited({ identity, view: await inertWindow() });
  const remove = async ({ id, email, images }: Identity) => {
    const title = t('mail-settings-delete-identity', { address: email });
    const body = t('mail-settings-delete-identity-body');
    if (!(await confirm({ title, body, action: t('delete'), danger: true }))) return;
    checked(await jmap<SetResponse>('Identity/set', { destroy: [id] }));
    await releaseImages(account, { images });
    await query.refetch();
  };
  return (
    <Card
      title={t('mail-settings-identities')}
      description={t('mail-settings-identities-help')}
      actions={
        <Button small icon={Plus} onPress={() => edit()}>
          {t('mail-settings-add-identity')}
        </Button>
      }
    >
      <Loaded query={query}>
        {(list) => (
          <ul className="setting-rows">
            {list.map((identity) => (
              <li key={identity.id}>
                <span
                  className="avatar"
                  data-initial={[...(identity.name || identity.email)][0]}
                  aria-hidden
                />
                <div>
                  <strong>{identity.name || identity.email}</strong>{' '}
                  {identity.name && <span className="muted">{identity.email}</span>}
                  <p className="muted">
                    {identity.textSignature ||
                      (identity.htmlSignature
                        ? t('mail-settings-image-only')
                        : t(
                            templateInUse(identity)
                              ? 'mail-settings-domain-signature'
                              : 'mail-settings-no-signature',
                          ))}
                  </p>
                </div>
                {identity.mayDelete && (
                  <IconButton
                    icon={Trash2}
                    label={t('remove-entry', { name: identity.email })}
                    onPress={() => remove(identity)}
                  />
                )}
                <IconButton
                  icon={Pencil}
                  label={t('mail-settings-edit', { name: identity.email })}
                  onPress={() => edit(identity)}
                />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      {edited && (
        <IdentityDialog
          {...edited}
          account={account}
          onSaved={query.refetch}
          onClose={() => setEdited(undefined)}
        />
      )}
    </Card>
  );
}
