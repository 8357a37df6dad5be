import { api, call, useGet } from '@/api';
import { useT } from '@/i18n';
import { Loaded } from '@/ui';
import { Limits } from './Limits';

/** The sending limits on all domains of a customer, for an operator. */
export function CustomerLimits({ customer }: { customer: string }) {
  const [t, params] = [useT(), { path: { customer } }];
  return (
    <Loaded query={useGet('/customers/{customer}/sending', { params })}>
      {(sending) => (
        <Limits
          {...sending}
          help={t('limits-customer-help')}
          save={(limits) =>
            call(api.PATCH('/customers/{customer}/sending', { params, body: { limits } }))
          }
        />
      )}
    </Loaded>
  );
}
