import { useT } from '@/i18n';
import { Badge, Card, Muted, Row, Select, toast } from '@/ui';
import { changePolicy, useCheckName, useIsFrozen, type Policy, type Scope } from './scope';

/** The checks in running order. A change applies at once. */
export function Checks({ scope, policy }: { scope: Scope; policy: Policy }) {
  const [t, nameOf, disabled] = [useT(), useCheckName(), useIsFrozen()];
  const set = (name: string, on: boolean | null) => changePolicy(scope, { stages: { [name]: on } });
  return (
    <Card description={t('filter-checks-help')}>
      <ol className="filter-checks">
        {policy.checks.map(({ name, ...check }) => {
          const own = name in policy.stages ? policy.stages[name] : null;
          const inherited = {
            value: t(check.inherited_enabled ? 'on' : 'off'),
            source: check.inherited_source,
          };
          const change = async (choice: string) => {
            await set(name, choice ? choice === 'on' : null);
            toast(t('saved'), { undo: () => set(name, own) });
          };
          return (
            <li key={name}>
              <div>
                <Row>
                  <strong>{nameOf(name)}</strong>
                  {!check.enabled && <Badge tone="warning">{t('off')}</Badge>}
                  {!check.available && <Badge>{t('filter-check-unavailable')}</Badge>}
                </Row>
                <Muted>{t(`check-${name.replaceAll('_', '-')}-help`)}</Muted>
              </div>
              <Select
                label={nameOf(name)}
                hideLabel
                disabled={disabled || check.mandatory}
                onChange={change}
                value={(own === null ? '' : own ? 'on' : 'off') as string}
                options={[
                  {
                    value: '',
                    label: check.mandatory
                      ? t('filter-check-mandatory')
                      : t('filter-inherited', inherited),
                  },
                  { value: 'on', label: t('on') },
                  { value: 'off', label: t('off') },
                ]}
              />
            </li>
          );
        })}
      </ol>
    </Card>
  );
}
