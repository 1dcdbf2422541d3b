import { describe, expect, it, onTestFinished } from 'vitest';
import { type AnyActorLogic, assign, createMachine, fromCallback } from 'xstate';
import { createCluster } from '../../../../actors/cluster.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { slow } from '../../../../testSupport/sampling.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { createActivityLog } from '../../testSupport/activityLog.fixture.js';

function createLog(src: AnyActorLogic, hasOnError = true) {
  const onError = { actions: assign({ code: ({ event }: any) => event.error.code }) };
  const machine = createMachine({ invoke: { src, ...(hasOnError && { onError }) } } as never);
  const { log, runs } = createActivityLog(machine, { effects: 'leader' });
  log.adoptNewestSemantics().send({ type: 'begin' });
  let term = 0;
  /** Lets `count` leaders in a row run the activity for `ms`, and then lose their leadership. */
  const loseLeaders = (count: number, ms = 0) => {
    for (let n = 0; n < count; n++) {
      log.becomeLeader(++term).commit().clock.advance(ms);
      log.commit().stepDown();
    }
  };
  return { log, runs, loseLeaders, code: () => Object(log.state()?.context).code };
}

describe('an activity whose leaders keep dying at feature level 5', () => {
  it.each([
    [{}, 5],
    [{ interruptionsMax: 2 }, 2],
  ])('with %o ends after %i attempts, whatever its retries allow', (options, count) => {
    const { runs, loseLeaders, code } = createLog(
      activity(async () => {}, { retry: { attempts: 100 }, ...options }),
    );
    loseLeaders(8);
    expect([runs.length, code()]).toEqual([count, 'ACTIVITY_INTERRUPTED']);
  });

  it('fails its instance without onError, and runs again after a retry', () => {
    const { log, runs, loseLeaders } = createLog(
      activity(async () => {}),
      false,
    );
    loseLeaders(8);
    expect(log.instances.failures().first[0]?.error).toContain('of m/k was interrupted 5 times');
    log.apply({ duty: 'retry', machine: 'm', key: 'k' });
    loseLeaders(1);
    expect(runs).toHaveLength(6);
  });

  it('is a callback that outlives any number of leaders, if each has run it for a minute', () => {
    const { loseLeaders, code } = createLog(fromCallback(() => {}));
    loseLeaders(8, 60_000);
    expect(code()).toBeUndefined();
    loseLeaders(6, 1_000);
    expect(code()).toBe('ACTIVITY_INTERRUPTED');
  });
});

it('transfers of leadership do not count as interruptions', slow, async () => {
  let attemptCount = 0;
  const src = activity(
    () =>
      new Promise(() => {
        attemptCount++;
      }),
    { interruptionsMax: 3 },
  );
  const machines = replicate({ m: createMachine({ invoke: { src } }) });
  const cluster = await createCluster({ servers: 3, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'm', 'k');
  await logic.start();
  for (let count = 1; count <= 5; count++) {
    await eventually(() => expect(attemptCount).toBeGreaterThanOrEqual(count));
    await cluster.leader()!.transferLeadership();
  }
  expect((await logic.read()).status).toBe('active');
});
