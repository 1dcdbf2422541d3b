/** Tests that the search damages snapshots, and finds a leader that does not recover from it. */
import { describe, expect, it } from 'vitest';
import { noChange } from '../../machines/rules/terms.js';
import { rule } from '../../machines/xstate/rule.js';
import { provide } from '../evidence/mutants/mutant.js';
import { type Case, drawn } from './campaign.js';
import { play } from './play.js';
import { faultKinds, schedules } from './schedules.js';

const hasDamage = ({ schedule }: Case): boolean =>
  schedule.windows.some(({ fault }) => fault.kind === 'damageSnapshot');

describe('snapshot damage', () => {
  it('is added to a few schedules, and leaves the others as they are without it', () => {
    const all = schedules();
    const others = schedules({ faults: faultKinds.filter((kind) => kind !== 'damageSnapshot') });
    const cases = Array.from({ length: 200 }, (_, number) => ({
      number,
      ...drawn(all, 1, number),
    }));
    const undamaged = cases.filter((testCase) => !hasDamage(testCase));
    expect(undamaged.length).toBeGreaterThan(180);
    expect(undamaged.length).toBeLessThan(200);
    for (const { number, ...testCase } of undamaged) {
      const other = drawn(others, 1, number);
      // The critical moments are drawn after the damage. Only they have connection signals.
      const isMoment = testCase.schedule.connectionSignals ?? other.schedule.connectionSignals;
      if (isMoment !== true) expect(testCase).toEqual(other);
    }
  });

  it('exposes a leader that keeps sending the damaged snapshot', () => {
    const machine = provide({ actions: { abandonInstallation: rule(() => noChange) } });
    const arbitrary = schedules({ faults: ['damageSnapshot', 'isolate', 'crash'], servers: 3 });
    const found = Array.from({ length: 500 }, (_, number) => drawn(arbitrary, 1, number))
      .filter(hasDamage)
      .find((testCase) => !play(testCase, { machine }).ok)!;
    expect(play(found, { machine }).violations[0]?.law).toBe('Progress');
    const run = play(found);
    expect([run.violations, run.faults['damageSnapshot']?.mattered]).toEqual([[], 1]);
  });
});
