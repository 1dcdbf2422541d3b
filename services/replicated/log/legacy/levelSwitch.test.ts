import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { boundMembers } from '../../../platform/sharding/shardable/delegateMembers.js';
import { replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

// The leader asks for the deadline before each read, and first fires the timers that are due.
it.each([4, 5])('a log that leaves feature level %i never hides its next timer', async (level) => {
  const machines = replicate({ m: createMachine({ after: { 60_000: {} } }) });
  const deployment = new Deployment(atLevel(level, machines), 1);
  await deployment.settle(machines.actor(deployment.connection, 'm', 'k').start());
  const deadlines = new Set<number | undefined>();
  const observed = new Proxy(machines, {
    apply(target, _, [id, surroundings]) {
      const inner = target(id, surroundings);
      const apply: typeof inner.apply = (...args) => {
        const hadTimer = inner.dueMs!() !== undefined;
        const result = inner.apply(...args);
        if (hadTimer) deadlines.add(inner.dueMs!());
        return result;
      };
      return { ...boundMembers(inner), apply };
    },
  });
  await deployment.deploy(observed);
  expect([...deadlines]).toEqual([expect.any(Number)]);
});
