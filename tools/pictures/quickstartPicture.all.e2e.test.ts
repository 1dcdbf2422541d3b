import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { quickstartPicture, quickstartPicturePath } from './quickstartPicture.js';

it('the picture of the diagram quickstart is up to date', () => {
  const committed = readFileSync(quickstartPicturePath, 'utf8');
  expect(committed, 'run npm run diagrams').toBe(quickstartPicture());
});
