import { useGet } from '@/api';
import { mayInDomain, useAccess } from '@/app';

/**
 * Shows the address of an account that the API names by its username. An address stays as it is,
 * and so does the username for a delegate who may not list the accounts.
 */
export function AccountAddress({ name, domain }: { name: string; domain: string }) {
  const access = useAccess();
  const enabled = !name.includes('@') && mayInDomain('accounts')(access, { domain });
  // The list is used because reading the account itself would be recorded as opening it.
  const query = { search: name, sort: 'username', limit: 20 };
  const { data } = useGet('/accounts', { params: { query } }, { enabled });
  const account = data?.items.find(({ username }) => username === name);
  return account?.addresses[0]?.address ?? name;
}
