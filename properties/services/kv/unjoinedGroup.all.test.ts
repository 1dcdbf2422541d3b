import { expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { playKv } from './playKv.js';

it.each(['KEYS *', 'SCAN', 'FLUSHALL'])(
  '%s covers all keys, also at a process whose group is about to join',
  (request) => {
    const schedule = {
      ...benignGroups(['main', 'main/2'], 1, 2_000),
      sites: [['main'], ['main/2']],
      load: [
        { at: 500, client: 0, command: ['SET a v1.'] },
        { at: 580, client: 1, command: [request] },
        { at: 1_900, client: 0, command: ['GET a'] },
      ],
    };
    const { violations, history } = playKv({ schedule, seed: 1 });
    expect(violations).toEqual([]);
    expect(history.map(({ outcome }) => outcome)).toEqual(['done', 'done', 'done']);
  },
);
