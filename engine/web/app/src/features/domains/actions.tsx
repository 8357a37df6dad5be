import { api, call, type Schemas } from '@/api';
import { translate } from '@/i18n';
import { confirm, toast } from '@/ui';
import { inDomain } from './shared';

export const changeDomain = (domain: string, body: Schemas['DomainUpdate']) =>
  call(api.PATCH('/domains/{domain}', { ...inDomain(domain), body }));

export const restoreDomain = (id: number, plan?: string) =>
  call(api.POST('/deleted/domains/{id}/restore', { params: { path: { id } }, body: { plan } }));

export async function suspendDomain(domain: string, suspended: boolean) {
  await changeDomain(domain, { suspended });
  toast(translate(suspended ? 'domains-suspended-done' : 'domains-resumed-done', { domain }), {
    undo: () => changeDomain(domain, { suspended: !suspended }),
  });
}

/** The number of days for which a deletion can be undone, rounded down. */
export async function keptDays() {
  const { keep_ms } = await call(api.GET('/deleted/settings'));
  return Math.floor(keep_ms / 86_400_000);
}

/** Asks, deletes and offers Undo. `leave` runs first, for a screen that shows the domain. */
export async function deleteDomain(domain: string, leave?: () => unknown) {
  const { accounts, aliases } = await call(api.GET('/domains/{domain}', inDomain(domain)));
  const body = (
    <>
      <p>{translate('domains-delete-body', { accounts, aliases })}</p>
      <p>{translate('deleted-kept', { days: await keptDays() })}</p>
    </>
  );
  const title = translate('domains-delete-title', { domain });
  if (
    !(await confirm({ title, body, action: translate('delete'), danger: true, typeName: domain }))
  )
    return;
  await leave?.();
  const params = { path: { domain }, query: { confirm: domain } };
  const { id } = await call(api.DELETE('/domains/{domain}', { params }));
  toast(translate('deleted-done', { name: domain }), { undo: () => restoreDomain(id) });
}
