import { expect, it } from 'vitest';
import { packErrorData, withErrorData } from './errorData.js';

it('an error gets its fields only from a string', () => {
  const { dataJson } = packErrorData({ status: 404 });
  expect(withErrorData(new Error('failed'), dataJson)).toHaveProperty('status', 404);
  expect(withErrorData(new Error('failed'), [dataJson])).not.toHaveProperty('status');
});
