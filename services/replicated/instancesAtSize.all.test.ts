import { describe, expect, it } from 'vitest';
import { setup } from 'xstate';
import { triesAll } from '../../testSupport/sampling.js';
import type { Instances } from './instances.js';
import { limits } from './model/limits.js';
import { replicate } from './replicate.js';
import { InstancesLog } from './testSupport/instancesLog.fixture.js';

const turnstile = setup({}).createMachine({
  initial: 'locked',
  states: { locked: { on: { coin: 'unlocked' } }, unlocked: { after: { 1_000: 'locked' } } },
});
const count = triesAll ? 100_000 : 5_000;

describe(`${count} instances`, () => {
  it('with a timer each fit in one snapshot, and their timers fire after a restore', () => {
    const machines = replicate({ m: turnstile }, { traps: false });
    const [original, restored] = ['s1', 's2'].map(
      (id) => new InstancesLog(machines(id) as unknown as Instances),
    ) as [InstancesLog, InstancesLog];
    for (let n = 0; n < count; n++) original.send({ type: 'coin' }, n % 500, `gate${n}`);
    expect(original.instances.size).toMatchObject({ instances: count, timers: count });
    restored.instances.restore(original.instances.snapshot());
    expect(restored.instances.digest()).toBe(original.instances.digest());
    // Timers were armed from 0 to 499 ms, so the first tenth is due.
    let ticks = 0;
    for (; restored.instances.dueMs()! < 1_050; ticks++) restored.instances.tick(1_049);
    expect(ticks).toBe(Math.ceil(count / 10 / limits.firedPerTickMax));
    expect(restored.instances.size.timers).toBe((count * 9) / 10);
    expect(['gate49', 'gate50'].map((key) => restored.state(key)!.value)).toEqual([
      'locked',
      'unlocked',
    ]);
    expect(original.state('gate49')!.value).toBe('unlocked');
  });
});
