import { describe, expect, it } from 'vitest';
import { type AnyActorLogic, assign, createMachine, fromCallback } from 'xstate';
import { createActivityLog } from '../testSupport/activityLog.fixture.js';
import { activity } from './activity.js';

function createLog(src: AnyActorLogic, hasOnError = true) {
  const onError = { actions: assign({ code: ({ event }: any) => event.error.code }) };
  const machine = createMachine({ invoke: { src, ...(hasOnError && { onError }) } } as never);
  const { log, runs } = createActivityLog(machine, { effects: 'leader' });
  log.adoptNewestRules().send({ type: 'begin' });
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

describe('an activity whose leaders keep dying', () => {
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
