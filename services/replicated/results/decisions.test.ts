import { expect, it } from 'vitest';
import { Decisions } from './decisions.js';

it('a scan reads each entry once, until the log is truncated', () => {
  let term = 1;
  const entryAt = (index: number) => (index <= 2 ? { index, term } : undefined);
  const decisionAt = () => ({ duty: 'verdict', index: 1, step: 0, timeoutMs: 5 });
  const decisions = new Decisions({ entryAt, decisionAt } as never, ['verdict']);
  for (let n = 0; n < 2; n++) expect(decisions.on(1)).toMatchObject([{ loggedAt: 2, term: 1 }]);
  term = 2;
  expect(decisions.on(1)).toMatchObject([{ loggedAt: 2, term: 2 }]);
});
