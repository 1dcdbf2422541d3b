import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { transactionPicture, transactionPicturePath } from './transactionPicture.js';

it('the picture of a transaction is up to date', () => {
  const committed = readFileSync(transactionPicturePath, 'utf8');
  expect(committed, 'run npm run diagrams').toBe(transactionPicture());
});
