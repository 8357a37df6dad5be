import type { Address } from '@/jmap';

export const Addresses = ({ list }: { list: Address[] }) =>
  list.map(({ name, email }, index) => (
    <span key={index}>
      {index > 0 && ', '}
      <bdi>{name || email}</bdi> {name && <bdi className="muted">{email}</bdi>}
    </span>
  ));
