/** Checks, in virtual time, that a push wakes a blocked client long before its watch times out. */
import { describe, expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import { KvClients } from './kvClients.js';
import { launchKvProcess } from './simulatedProcess.js';

interface Scenario {
  readonly groups: readonly string[];
  /** The process of the consumer. */
  readonly process: number;
  /** The keys on which the consumer blocks. Elements are pushed to the last one. */
  readonly keys: readonly string[];
  /** The number of other keys on which clients of the same process block. */
  readonly otherKeyCount: number;
  /** The time from a delivery to the next push, in ms. The consumer blocks again meanwhile. */
  readonly pauseMs: number;
}

const firstPushMs = 2_000;
const pushCount = 6;
const keysPerCommand = 1_000;

/**
 * Runs a consumer that pops in a loop, and a producer that pushes one element at a time. Returns
 * the virtual ms from each push to its delivery.
 */
function deliveryDelays({ groups, process, keys, otherKeyCount, pauseMs }: Scenario): number[] {
  const schedule = { ...benignGroups(groups, 3, firstPushMs + 2_000), quietMs: 0 };
  const delays: number[] = [];
  const { violations } = simulateGroups({
    schedule,
    seed: 1,
    workload(context) {
      const { clock } = context;
      const clients = new KvClients(context);
      const send = (client: number, words: string[], done?: () => void) =>
        clients.send(client, [[words]], { done: () => done?.() });
      let pushedMs = 0;
      const push = () => {
        pushedMs = clock.nowMs;
        send(0, ['RPUSH', keys.at(-1)!, 'job']);
      };
      const pop = () =>
        send(3 + process, ['BLPOP', ...keys, '0'], () => {
          if (delays.push(clock.nowMs - pushedMs) === pushCount) return;
          pop();
          clock.schedule(pauseMs, push);
        });
      clock.schedule(firstPushMs - 500, () => {
        for (let first = 0; first < otherKeyCount; first += keysPerCommand) {
          const others = Array.from({ length: keysPerCommand }, (_, n) => `idle${first + n}`);
          send(6 + 3 * first + process, ['BLPOP', ...others, '0.9']);
        }
        pop();
      });
      clock.schedule(firstPushMs, push);
      return {
        history: [],
        laws: [],
        request: () => {},
        launch: (site) => launchKvProcess(site, schedule, context),
      };
    },
  });
  expect(violations).toEqual([]);
  return delays;
}

function expectPromptDeliveries(scenario: Scenario): void {
  const delays = deliveryDelays(scenario);
  expect(delays).toHaveLength(pushCount);
  expect(Math.max(...delays)).toBeLessThan(100);
}

describe('a push wakes a blocked client', () => {
  it.each([0, 1])('of process %i, if it restores the size that the last check saw', (process) => {
    // With 2,000 watches, the server checks them 20 ms after an entry.
    const load = { otherKeyCount: 2_000, pauseMs: 12 };
    expectPromptDeliveries({ groups: ['main'], process, keys: ['jobs'], ...load });
  });

  it('whose keys are read in one batch, in a cluster of three groups', () => {
    const keys = ['{a}urgent', '{a}normal', '{a}slow'];
    const groups = ['main', 'main/2', 'main/3'];
    expectPromptDeliveries({ groups, process: 0, keys, otherKeyCount: 0, pauseMs: 60 });
  });
});
