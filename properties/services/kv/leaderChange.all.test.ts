/** Replaces a leader under a stream of writes, in several layouts of groups and processes. */

import { describe, expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { leaderChangeSchedule } from '../../evidence/mutants/leaderChangeSchedule.js';
import { slotOfKey } from './kvHistory.js';
import { playKv } from './playKv.js';

const seedCount = Number(process.env.LEADER_CHANGE_SEEDS ?? 1);

const layouts = [
  { name: 'one group', sites: [['main']] },
  { name: 'two groups in the same processes', sites: [['main', 'main/2']] },
  { name: 'two groups in different processes', sites: [['main'], ['main/2']] },
];

describe.each(layouts)('with $name', ({ sites }) => {
  it.each(['kill', 'isolate'] as const)(
    'every write gets its reply, after the fault %s',
    (kind) => {
      let delayedCount = 0;
      for (let seed = 1; seed <= seedCount; seed++) {
        const { violations, history } = playKv({
          schedule: leaderChangeSchedule(sites, kind),
          seed,
        });
        expect(violations, `seed ${seed}`).toEqual([]);
        const writes = history.filter((operation) => operation.kind === 'command');
        const failed = writes.filter(({ outcome }) => outcome !== 'done');
        // Only the client of a killed process loses its connection.
        const failedClients = new Set(failed.map(({ client }) => client));
        expect(failedClients.size, `seed ${seed}`).toBeLessThanOrEqual(kind === 'kill' ? 1 : 0);
        delayedCount += writes.filter(({ called, returned }) => returned! > called + 30).length;
      }
      expect(delayedCount).toBeGreaterThan(10);
    },
  );
});

it('a busy process gets every reply when the leader of a remote group dies', () => {
  const schedule = leaderChangeSchedule([['main'], ['main/2']], 'kill');
  // Each write has its own connection to a process of the first group, so none waits for another.
  const load = Array.from({ length: 150 }, (_, number) => ({
    at: schedule.windows[0]!.at - 40 + Math.floor(number / 2),
    client: 6 * Math.floor(number / 3) + (number % 3),
    command: [`INCR key${number}`],
  }));
  for (let seed = 1; seed <= 5 * seedCount; seed++) {
    const { violations, history } = playKv({ schedule: { ...schedule, load }, seed });
    const writes = history.filter(({ kind }) => kind === 'command');
    expect(violations, `seed ${seed}`).toEqual([]);
    expect(writes.filter(({ outcome }) => outcome === 'done').length, `seed ${seed}`).toBe(
      load.length,
    );
    expect(writes.some(({ called, returned }) => returned! > called + 30)).toBe(true);
  }
});

it.each(['main', 'main/2'])(
  'a write across groups gets its reply when the remote leader of %s dies',
  (group) => {
    const schedule = leaderChangeSchedule([['main'], ['main/2']], 'kill');
    const window = { ...schedule.windows[0]!, group };
    const keys = Array.from({ length: 200 }, (_, number) => `key${number}`);
    const low = keys.filter((key) => slotOfKey(key) < 8_192);
    const high = keys.filter((key) => slotOfKey(key) >= 8_192);
    // The fault meets transactions at every step. The clients use the other group's processes.
    const load = Array.from({ length: 40 }, (_, n) => ({
      at: window.at - 70 + 2 * n,
      client: 6 * (n + 10) + (n % 3) + (group === 'main' ? 3 : 0),
      command: [`MULTI; INCR ${low[n]}; INCR ${high[n]}; GET ${low[n]}; EXEC`],
    }));
    for (let seed = 1; seed <= 2 * seedCount; seed++) {
      const { violations, history } = playKv({
        schedule: { ...schedule, windows: [window], load },
        seed,
      });
      const writes = history.filter(({ kind }) => kind === 'command');
      expect(violations, `seed ${seed}`).toEqual([]);
      expect(
        writes.map(({ outcome }) => outcome),
        `seed ${seed}`,
      ).toEqual(load.map(() => 'done'));
    }
  },
);

it.each([
  ['leader', []],
  ['follower', [{ at: 1_050, dur: 5, fault: { kind: 'kill', server: 'leader' } }]],
] as const)('a %s that learns of a new term by a snapshot ends its lost writes', (server, more) => {
  const isolation = { at: 1_000, dur: 1_000, fault: { kind: 'isolate', server } } as const;
  const schedule = {
    ...benignGroups(['main'], 3, 3_000),
    settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0 },
    windows: [isolation, ...more].map((window) => ({ ...window, group: 'main' })),
  };
  // Only one process has clients, so no entry follows the snapshot.
  for (const target of [0, 1, 2]) {
    const load = [0, 1, 2, 3].map((n) => ({
      at: 1_001 + 5 * n,
      client: target + 3 * n,
      command: [`INCR key${n}`],
    }));
    const { violations, history } = playKv({ schedule: { ...schedule, load }, seed: 1 });
    expect(violations).toEqual([]);
    expect(history.filter(({ returned }) => returned === undefined)).toEqual([]);
  }
});
