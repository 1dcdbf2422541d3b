/** Checks, on whole processes in virtual time, what waiting, bursts and a new group cost. */
import { expect, it } from 'vitest';
import type { SiteProcess } from '../../../sim/groups/groupPlacement.js';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import { KvClients } from './kvClients.js';
import { KvOperator } from './kvOperator.js';
import { joinEventFor, type KvSchedule } from './kvSchedules.js';
import { launchKvProcess } from './simulatedProcess.js';

type Request = readonly [atMs: number, words: readonly string[]];

/** Sends each request to the first process, on a new connection. A second group joins at 1.5 s. */
function play(schedule: Omit<KvSchedule, 'load'>, requests: readonly Request[]) {
  const full = { ...schedule, load: [], quietMs: 0, sites: schedule.groups.map((name) => [name]) };
  const watchTimesMs: number[] = [];
  let clients!: KvClients;
  const { violations } = simulateGroups({
    schedule: full,
    seed: 1,
    workload(context) {
      const { clock } = context;
      clients = new KvClients(context);
      for (const [n, [atMs, words]] of requests.entries())
        clock.schedule(atMs, () => clients.send(n * full.groups.length, [[words]], {}));
      for (const group of full.groups.slice(1))
        clock.schedule(1_500, () => new KvOperator(context).change(joinEventFor(full, [group])));
      const launch = (site: SiteProcess): void => {
        const connect: SiteProcess['connect'] = (addresses) => {
          const port = site.connect(addresses);
          return {
            close: (done) => port.close(done),
            request(request, done) {
              if (request.kind === 'watch') watchTimesMs.push(clock.nowMs);
              port.request(request, done);
            },
          };
        };
        launchKvProcess({ ...site, connect }, full, context);
      };
      return { history: [], laws: [], request: () => {}, launch };
    },
  });
  expect(violations).toEqual([]);
  return { watchTimesMs, outputs: clients.history.map(({ output }) => output) };
}

it('a new group inherits the limit on scripts, and waiting for it costs one heartbeat', () => {
  // The tag {a} belongs to the second group.
  const keys = Array.from({ length: 100 }, (_, n) => `{a}${n}`);
  const { watchTimesMs, outputs } = play(benignGroups(['main', 'main/2'], 1, 11_000), [
    [1_000, ['RAFTCHART', 'SCRIPT-LIMIT', '100000']],
    [5_000, ['EVAL_SET_SLOWLY', '{a}x', '{a}y', '1', '2']],
    [6_000, ['BLPOP', ...keys, '0']],
    [10_000, ['RPUSH', '{a}99', 'job']],
  ]);
  expect(JSON.stringify(outputs[1])).toContain('limit of steps');
  expect(outputs[2]).toEqual(['{a}99', 'job']);
  expect(watchTimesMs.filter((ms) => ms > 7_000 && ms < 10_000)).toHaveLength(2);
});

it('a burst of writes may fill the free memory', () => {
  const value = 'x'.repeat(100_000);
  const burst = Array.from({ length: 60 }, (_, n): Request => [1_000, ['SET', `k${n}`, value]]);
  const { outputs } = play({ ...benignGroups(['main'], 1, 3_000), dataBytes: 8_000_000 }, burst);
  expect(outputs).toEqual(burst.map(() => 'OK'));
});
