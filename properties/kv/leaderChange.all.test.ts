/** Replaces a leader under a stream of writes, in several layouts of groups and processes. */
import { describe, expect, it } from 'vitest';
import { leaderChangeSchedule } from '../mutants/leaderChangeSchedule.js';
import { triesAll } from '../testSupport/sampling.js';
import { playKv } from './playKv.js';

const seedCount = Number(process.env.LEADER_CHANGE_SEEDS ?? 1);

const layouts = [
  { name: 'one group', sites: [['main']] },
  { name: 'two groups in the same processes', sites: [['main', 'main/2']] },
  { name: 'two groups in different processes', sites: [['main'], ['main/2']] },
];

describe.runIf(triesAll).each(layouts)('with $name', ({ sites }) => {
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

it.runIf(triesAll)('a busy process gets every reply when the leader of a remote group dies', () => {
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
