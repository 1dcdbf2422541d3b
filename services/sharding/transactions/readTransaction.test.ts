import { expect, it, vi } from 'vitest';
import { readTransaction } from './readTransaction.js';

it('reads nothing, and lets the caller take locks, if a query spans several groups', () => {
  const [readPart, done] = [vi.fn(), vi.fn()];
  readTransaction({ parts: () => undefined, readPart } as never, done);
  expect(done.mock.calls).toEqual([[{ type: 'changing' }]]);
  expect(readPart).not.toHaveBeenCalled();
});
