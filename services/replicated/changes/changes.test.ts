/** Tests of the changes that watches of instances are answered with. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { InstanceChanges } from '../instanceCommand.js';
import type { Instances } from '../instances.js';
import { InstancesLog as Log } from '../instancesLog.fixture.js';
import { limits } from '../limits.js';
import type { OldInstance } from '../releases.js';
import { replicate } from '../replicate.js';
import { counter } from './changesCounter.fixture.js';

const query = { machine: 'm', key: 'k', watch: true } as const;

function startLog() {
  const log = new Log(counter);
  const answers: InstanceChanges[] = [];
  const watch = (after?: number) =>
    log.instances.watch({ ...query, ...(after === undefined ? {} : { after }) }, (changes) =>
      answers.push(changes),
    );
  const present = (after: number) => log.instances.query({ ...query, after });
  return { log, answers, watch, present };
}

function versionsOf(answer: InstanceChanges | undefined) {
  if (answer === undefined) return undefined;
  return 'changes' in answer ? answer.changes.map(({ version }) => version) : 'compacted';
}

const counted = (n: number) => ({ status: 'active', value: 'on', context: { n } });

describe('a watch', () => {
  it('begins with what there is, or that there is nothing', () => {
    const { log, answers, watch } = startLog();
    watch();
    log.send({ type: 'add' });
    watch();
    expect(answers).toEqual([
      { version: 0, compacted: true },
      { version: 1, compacted: true, snapshot: counted(1) },
    ]);
  });

  it('goes on right after the version that it has, without loss or doubling', () => {
    const { log, answers, watch } = startLog();
    for (let n = 0; n < 3; n++) log.send({ type: 'add' });
    for (const after of [0, 1, 2]) watch(after);
    expect(answers.map(versionsOf)).toEqual([[1, 2, 3], [2, 3], [3]]);
    expect(answers[2]).toEqual({
      version: 3,
      changes: [{ version: 3, snapshot: counted(3), emitted: [{ type: 'added', n: 3 }] }],
    });
  });

  it('waits where there is nothing new, for the next change to its instance', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'add' });
    watch(1);
    log.send({ type: 'add' }, 0, 'another');
    expect(answers).toEqual([]);
    log.send({ type: 'add' });
    log.send({ type: 'add' });
    expect(answers).toMatchObject([{ version: 3, changes: [{ version: 3 }] }]);
  });

  it('is told nothing any more once it is taken back', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'add' });
    const cancel = watch(1);
    cancel();
    cancel();
    log.send({ type: 'add' });
    expect(answers).toEqual([]);
  });

  it('hears of what timers do, of refusals, and of the end', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'wait' });
    log.instances.tick(10);
    log.send({ type: 'doom' }, 20);
    log.instances.tick(30);
    log.send({ type: 'end' }, 40);
    log.instances.tick(140);
    watch(0);
    const { changes } = answers[0] as Extract<InstanceChanges, { changes: unknown }>;
    const values = changes.map(({ snapshot }) => snapshot?.value);
    expect(values).toEqual(['waiting', 'on', 'doomed', 'doomed', 'off', undefined]);
    expect(changes[3]).toMatchObject({
      rejected: { event: { type: 'xstate.after.10.(machine).doomed' }, message: 'it broke' },
    });
  });

  it('of a server that is behind waits until that has come further', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'add' });
    watch(3);
    log.send({ type: 'add' });
    log.send({ type: 'add' });
    expect(answers).toEqual([]);
    log.send({ type: 'add' });
    expect(answers.map(versionsOf)).toEqual([[4]]);
  });

  it('asked for what there is says how far to go on from', () => {
    const { log, present } = startLog();
    log.send({ type: 'add' });
    for (let n = 0; n < 5; n++) log.send({ type: 'add' }, 0, 'another');
    expect(present(1)).toEqual({ version: 6, changes: [] });
    expect(present(9)).toEqual({ version: 9, changes: [] });
    expect(versionsOf(present(0))).toEqual([1]);
  });

  it('starts from the state where changes are forgotten', () => {
    const { log, answers, watch } = startLog();
    for (let n = 0; n < 3; n++) log.send({ type: 'add' });
    log.instances.restore([...log.instances.snapshot()]);
    watch(1);
    expect(answers).toEqual([{ version: 3, compacted: true, snapshot: counted(3) }]);
    watch(3);
    log.send({ type: 'add' });
    expect(versionsOf(answers[1])).toEqual([4]);
  });

  it('that waits is told that a snapshot has come, if its instance is another there', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'add' });
    const other = startLog().log;
    for (const key of ['k', 'x', 'x']) other.send({ type: 'add' }, 0, key);
    const same = [...other.instances.snapshot()];
    other.send({ type: 'add' });
    watch(1);
    log.instances.restore(same);
    expect(answers).toEqual([]);
    log.instances.restore([...other.instances.snapshot()]);
    expect(answers).toEqual([{ version: 4, compacted: true, snapshot: counted(2) }]);
  });

  it('starts from the state, as it is now, where the machines have another version', () => {
    const before = replicate({ m: counter });
    const migrate = (old: OldInstance) => ({ ...old, context: { n: 100 } });
    const make = replicate({ m: counter }, { version: 2, before, migrate });
    const log = new Log(make('s1') as unknown as Instances);
    const after = (version: number) => log.instances.query({ ...query, after: version });
    log.apply({ machine: 'm', key: 'k', event: { type: 'add' }, release: 1 });
    log.send({ type: 'add' });
    expect(versionsOf(after(1))).toEqual([2]);
    for (let twice = 0; twice < 2; twice++) {
      log.apply({ duty: 'upgrade', release: 2 });
      expect(after(1)).toEqual({ version: 2, release: 2, compacted: true, snapshot: counted(100) });
      expect(after(2)).toEqual({ version: 2, changes: [] });
    }
    log.send({ type: 'add' });
    log.apply({ duty: 'upgrade', release: 2 });
    expect(versionsOf(after(2))).toEqual([3]);
  });

  it('of nothing is told that there is nothing, beside one of what a snapshot has changed', () => {
    const { log, answers, watch } = startLog();
    log.send({ type: 'add' });
    watch(1);
    log.instances.watch({ ...query, key: 'nobody', after: 1 }, (one) => answers.push(one));
    const other = startLog().log;
    for (let n = 0; n < 4; n++) other.send({ type: 'add' });
    log.instances.restore([...other.instances.snapshot()]);
    expect(answers).toEqual([
      { version: 4, compacted: true, snapshot: counted(4) },
      { version: 4, compacted: true },
    ]);
  });

  it('misses nothing while others change more than is remembered', () => {
    const { log, answers, watch, present } = startLog();
    log.send({ type: 'add' });
    watch(1);
    for (let n = 0; n <= limits.changesMax; n++) log.send({ type: 'add' }, 0, 'another');
    expect(versionsOf(present(1))).toEqual([]);
    expect(versionsOf(present(0))).toBe('compacted');
    log.send({ type: 'add' });
    expect(answers.map(versionsOf)).toEqual([[limits.changesMax + 3]]);
  });

  it.each([-1, 1.5, Number.NaN, '1', null, {}])('is refused for after: %j', (after) => {
    const { log } = startLog();
    const asked = { ...query, after: after as number };
    expect(() => log.instances.watch(asked, () => {})).toThrow('after is a version');
    expect(() => log.instances.query(asked)).toThrow('after is a version');
  });

  it('waits, is answered or is refused, whatever is asked, and leaves nothing behind', () => {
    const { log } = startLog();
    log.send({ type: 'add' });
    const digest = log.instances.digest();
    const sometimes = { held: 0, answered: 0, refused: 0 };
    const asked = fc.record(
      {
        machine: fc.oneof(fc.constant('m'), fc.jsonValue()),
        key: fc.oneof(fc.constant('k'), fc.jsonValue()),
        watch: fc.oneof(fc.constant(true), fc.jsonValue()),
        after: fc.oneof(fc.nat(3), fc.jsonValue()),
      },
      { requiredKeys: [] },
    );
    const property = fc.property(
      fc.oneof({ weight: 9, arbitrary: asked }, { weight: 1, arbitrary: fc.jsonValue() }),
      (one) => {
        const answers: unknown[] = [];
        try {
          log.instances.watch(one as never, (answer) => answers.push(answer))();
          sometimes[answers.length === 0 ? 'held' : 'answered']++;
        } catch (error) {
          expect(error).toBeInstanceOf(Error);
          expect(answers).toEqual([]);
          sometimes.refused++;
        }
      },
    );
    fc.assert(property, { seed: 1, numRuns: 500 });
    expect(Object.values(sometimes).filter((times) => times === 0)).toEqual([]);
    expect(log.instances.digest()).toBe(digest);
  });

  it('is refused for what is no such query', () => {
    const { log } = startLog();
    const watching = (asked: object) => () => log.instances.watch(asked as never, () => {});
    expect(watching({ machine: 'm', key: 'k' })).toThrow('watch: true');
    expect(watching({ ...query, machine: 'x' })).toThrow('there is no machine x');
    expect(watching({ ...query, key: '' })).toThrow('a key is a text');
  });
});
