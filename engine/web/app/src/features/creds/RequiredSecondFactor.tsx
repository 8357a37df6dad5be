import { useState } from 'react';
import { Enrolment, RecoveryCodes } from './Enrolment';
import type { RequiredProps } from './RequiredPassword';

/** The step of a sign-in in which the user must set up a second factor. */
export default function RequiredSecondFactor({ account, password, onDone }: RequiredProps) {
  const [codes, setCodes] = useState<string[]>();
  if (codes) return <RecoveryCodes account={account} codes={codes} onDone={() => onDone()} />;
  return <Enrolment account={account} password={password} onDone={setCodes} />;
}
