import { expect, it } from 'vitest';
import { aimReport } from './aimReport.js';

it('adds up the searches, and shows the pairs and phases that no fault has reached', () => {
  const lines = aimReport([
    { 'crash at the phase begun of move': 2, 'a leader was elected': 9 },
    { 'crash at the phase ended of move': 3, 'pause at the phase offered of claim': 1 },
  ]);
  expect(lines.map((line) => line.replaceAll(/ +/gu, ' '))).toEqual([
    'aimed fault move claim',
    'crash 5 0',
    'pause 0 1',
    'Faults by phase of move: begun 2, chunk 0, decided 0, ended 3',
    'Faults by phase of claim: offered 1, accepted 0, settled 0',
  ]);
});
