import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { instance } from '../../step/messages/instanceLogic.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { playRandomLog } from './randomLog.fixture.js';
import { scriptedLogs } from './scriptedLogs.fixture.js';

const library = { assign, createMachine, raise, activity, instance, replicate, sendToInstance };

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
])('logs under rules %i and then %i keep their results and snapshots', (level, later, expected) => {
  const hash = createHash('sha1');
  for (const seed of [1, 2, 3, 4])
    hash.update(playRandomLog(library, level, later, seed).join('\n'));
  expect(hash.digest('hex').slice(0, 12)).toBe(expected);
});

it.each([
  // Release 0.4.0 has given these hashes.
  ['reports', 4, '47e231f19658'],
  ['reports', 5, '0361872eefb1'],
  ['fullInbox', 5, 'd2f55bb0e3ee'],
  // Release 0.5.0 has given these.
  ['reports', 6, '8635991e3a47'],
  ['fullInbox', 6, '1d4ef7267877'],
  // Release 0.6.0 has given these.
  ['heldTimer', 5, '3ea10af897f4'],
  ['heldTimer', 6, 'cca99d7b0858'],
  ['missingReceiver', 5, 'c84a3d9007a2'],
  ['missingReceiver', 6, 'c0c44a76d7b1'],
  ['missingReceiver', 7, '6ce21333edeb'],
  ['reports', 7, 'af4369b29acd'],
  ['fullInbox', 7, 'cd1c786f0448'],
  ['endedLinks', 7, '4314b04e44bf'],
] as const)(
  'the log %s under rules %i keeps its results and snapshots',
  (name, level, expected) => {
    const hash = createHash('sha1').update(scriptedLogs[name](library, level).join('\n'));
    expect(hash.digest('hex').slice(0, 12)).toBe(expected);
  },
);
