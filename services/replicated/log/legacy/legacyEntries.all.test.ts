import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { playRandomLog } from './randomLog.fixture.js';

const library = { assign, createMachine, raise, activity, replicate, sendToInstance };

// Release 0.5.0 has given these hashes, as the `library` of the same calls.
it.each([
  [1, 1, '50606e25de80'],
  [1, 2, '7b9376d2c187'],
  [2, 4, 'f6513c6a10bb'],
  [4, 4, 'ce1a8b925843'],
  [4, 5, '8adb06f007e8'],
  [5, 5, 'be4011682ec7'],
  [5, 6, 'e6edc015a475'],
  [6, 6, 'cb12e7689f3f'],
  // Release 0.7.0 has given these.
  [6, 7, '760cc80dca99'],
  [7, 7, '851385c487d6'],
  [7, 8, '5460463ebf5c'],
  [8, 8, 'df4a682c7584'],
  // Release 0.8.0 has given these.
  [8, 9, '3cd97af5be77'],
  [9, 9, 'df38c6b599ac'],
])('logs under rules %i and then %i keep their results and snapshots', (rules, later, expected) => {
  const hash = createHash('sha1');
  for (const seed of [1, 2, 3, 4])
    hash.update(playRandomLog(library, rules, later, seed).join('\n'));
  expect(hash.digest('hex').slice(0, 12)).toBe(expected);
});
