/** Tests the responses to watches of instances. */
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../../testSupport/sampling.js';
import type { Instances } from '../../instances.js';
import { limits } from '../../model/limits.js';
import type { InstanceChanges } from '../../model/state/instanceCommand.js';
import { replicate } from '../../replicate.js';
import type { OldInstance } from '../../step/machineVersions.js';
import { counter } from '../../testSupport/changesCounter.fixture.js';
import { InstancesLog as Log } from '../../testSupport/instancesLog.fixture.js';

const query = { machine: 'm', key: 'k', watch: true } as const;

function startLog() {
  const log = new Log(counter);
  const responses: InstanceChanges[] = [];
  const watch = (after?: number) =>
    log.instances.watch({ ...query, ...(after === undefined ? {} : { after }) }, (changes) =>
      responses.push(changes),
    );
  const queryChanges = (after: number) => log.instances.query({ ...query, after });
  return { log, responses, watch, queryChanges };
}

function versionsOf(response: InstanceChanges | undefined) {
  if (response === undefined) return undefined;
  return 'changes' in response ? response.changes.map(({ version }) => version) : 'compacted';
}

const counted = (n: number) => ({ status: 'active', value: 'on', context: { n } });

describe('a watch', () => {
  it('starts with the current state, or with none if the instance does not exist', () => {
    const { log, responses, watch } = startLog();
    watch();
    log.send({ type: 'add' });
    watch();
    expect(responses).toEqual([
      { version: 0, compacted: true },
      { version: 1, compacted: true, snapshot: counted(1) },
    ]);
  });

  it('resumes right after its version, with no gaps or duplicates', () => {
    const { log, responses, watch } = startLog();
    for (let n = 0; n < 3; n++) log.send({ type: 'add' });
    for (const after of [0, 1, 2]) watch(after);
    expect(responses.map(versionsOf)).toEqual([[1, 2, 3], [2, 3], [3]]);
    expect(responses[2]).toEqual({
      version: 3,
      changes: [{ version: 3, snapshot: counted(3), emitted: [{ type: 'added', n: 3 }] }],
    });
  });

  it('waits for the next change to its instance', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'add' });
    watch(1);
    log.send({ type: 'add' }, 0, 'another');
    expect(responses).toEqual([]);
    log.send({ type: 'add' });
    log.send({ type: 'add' });
    expect(responses).toMatchObject([{ version: 3, changes: [{ version: 3 }] }]);
  });

  it('receives nothing after it is cancelled', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'add' });
    const cancel = watch(1);
    cancel();
    cancel();
    log.send({ type: 'add' });
    expect(responses).toEqual([]);
  });

  it('receives timer steps, rejected events, the final state and the removal', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'wait' });
    log.instances.tick(10);
    log.send({ type: 'doom' }, 20);
    log.instances.tick(30);
    log.send({ type: 'end' }, 40);
    log.instances.tick(140);
    watch(0);
    const { changes } = responses[0] as Extract<InstanceChanges, { changes: unknown }>;
    const values = changes.map(({ snapshot }) => snapshot?.value);
    expect(values).toEqual(['waiting', 'on', 'doomed', 'doomed', 'off', undefined]);
    expect(changes[3]).toMatchObject({
      rejected: { event: { type: 'xstate.after.10.(machine).doomed' }, message: 'it broke' },
    });
  });

  it('waits until a lagging server has caught up', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'add' });
    watch(3);
    log.send({ type: 'add' });
    log.send({ type: 'add' });
    expect(responses).toEqual([]);
    log.send({ type: 'add' });
    expect(responses.map(versionsOf)).toEqual([[4]]);
  });

  it('returns the version to resume from when it is run as a query', () => {
    const { log, queryChanges } = startLog();
    log.send({ type: 'add' });
    for (let n = 0; n < 5; n++) log.send({ type: 'add' }, 0, 'another');
    expect(queryChanges(1)).toEqual({ version: 6, changes: [] });
    expect(queryChanges(9)).toEqual({ version: 9, changes: [] });
    expect(versionsOf(queryChanges(0))).toEqual([1]);
  });

  it('restarts from the current state if changes were dropped', () => {
    const { log, responses, watch } = startLog();
    for (let n = 0; n < 3; n++) log.send({ type: 'add' });
    log.instances.restore([...log.instances.snapshot()]);
    watch(1);
    expect(responses).toEqual([{ version: 3, compacted: true, snapshot: counted(3) }]);
    watch(3);
    log.send({ type: 'add' });
    expect(versionsOf(responses[1])).toEqual([4]);
  });

  it('is answered when a snapshot changes its instance', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'add' });
    const other = startLog().log;
    for (const key of ['k', 'x', 'x']) other.send({ type: 'add' }, 0, key);
    const same = [...other.instances.snapshot()];
    other.send({ type: 'add' });
    watch(1);
    log.instances.restore(same);
    expect(responses).toEqual([]);
    log.instances.restore([...other.instances.snapshot()]);
    expect(responses).toEqual([{ version: 4, compacted: true, snapshot: counted(2) }]);
  });

  it('restarts from the migrated state after an upgrade', () => {
    const before = replicate({ m: counter });
    const migrate = (old: OldInstance) => ({ ...old, context: { n: 100 } });
    const machines = replicate({ m: counter }, { version: 2, before, migrate });
    const log = new Log(machines('s1') as unknown as Instances);
    const after = (version: number) => log.instances.query({ ...query, after: version });
    log.apply({ machine: 'm', key: 'k', event: { type: 'add' }, release: 1 });
    log.send({ type: 'add' });
    expect(versionsOf(after(1))).toEqual([2]);
    for (let attempt = 0; attempt < 2; attempt++) {
      log.apply({ duty: 'upgrade', release: 2 });
      expect(after(1)).toEqual({ version: 2, release: 2, compacted: true, snapshot: counted(100) });
      expect(after(2)).toEqual({ version: 2, changes: [] });
    }
    log.send({ type: 'add' });
    log.apply({ duty: 'upgrade', release: 2 });
    expect(versionsOf(after(2))).toEqual([3]);
  });

  it('of a missing instance gets no state when a snapshot changes another instance', () => {
    const { log, responses, watch } = startLog();
    log.send({ type: 'add' });
    watch(1);
    log.instances.watch({ ...query, key: 'nobody', after: 1 }, (value) => responses.push(value));
    const other = startLog().log;
    for (let n = 0; n < 4; n++) other.send({ type: 'add' });
    log.instances.restore([...other.instances.snapshot()]);
    expect(responses).toEqual([
      { version: 4, compacted: true, snapshot: counted(4) },
      { version: 4, compacted: true },
    ]);
  });

  it('misses nothing while other instances overflow the buffer', slow, () => {
    const { log, responses, watch, queryChanges } = startLog();
    log.send({ type: 'add' });
    watch(1);
    for (let n = 0; n <= limits.changesMax; n++) log.send({ type: 'add' }, 0, 'another');
    expect(versionsOf(queryChanges(1))).toEqual([]);
    expect(versionsOf(queryChanges(0))).toBe('compacted');
    log.send({ type: 'add' });
    expect(responses.map(versionsOf)).toEqual([[limits.changesMax + 3]]);
  });

  it.each([-1, 1.5, Number.NaN, '1', null, {}])('is rejected for after: %j', (after) => {
    const { log } = startLog();
    const request = { ...query, after: after as number };
    expect(() => log.instances.watch(request, () => {})).toThrow('after must be a version');
    expect(() => log.instances.query(request)).toThrow('after must be a version');
  });

  it('waits, responds or throws for any query, and never changes the state', slow, async () => {
    const { log } = startLog();
    log.send({ type: 'add' });
    const digest = log.instances.digest();
    const sometimes = { held: 0, answered: 0, refused: 0 };
    const request = fc.record(
      {
        machine: fc.oneof(fc.constant('m'), fc.jsonValue()),
        key: fc.oneof(fc.constant('k'), fc.jsonValue()),
        watch: fc.oneof(fc.constant(true), fc.jsonValue()),
        after: fc.oneof(fc.nat(3), fc.jsonValue()),
      },
      { requiredKeys: [] },
    );
    const property = fc.property(
      fc.oneof({ weight: 9, arbitrary: request }, { weight: 1, arbitrary: fc.jsonValue() }),
      (value) => {
        const responses: unknown[] = [];
        try {
          log.instances.watch(value as never, (response) => responses.push(response))();
          sometimes[responses.length === 0 ? 'held' : 'answered']++;
        } catch (error) {
          expect(error).toBeInstanceOf(Error);
          expect(responses).toEqual([]);
          sometimes.refused++;
        }
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 500 });
    expect(Object.values(sometimes).filter((times) => times === 0)).toEqual([]);
    expect(log.instances.digest()).toBe(digest);
  });

  it('is rejected for a malformed query', () => {
    const { log } = startLog();
    const watching = (request: object) => () => log.instances.watch(request as never, () => {});
    expect(watching({ machine: 'm', key: 'k' })).toThrow('watch: true');
    expect(watching({ ...query, machine: 'x' })).toThrow('there is no machine x');
    expect(watching({ ...query, key: '' })).toThrow('a key must be a string');
  });
});

it('a watcher of an unchanged instance has missed nothing when the buffer overflows', () => {
  onTestFinished(overrideLimits({ changesMax: 1 }));
  const { log, queryChanges } = startLog();
  for (const key of 'kab') log.send({ type: 'add' }, 0, key);
  expect(queryChanges(1)).toEqual({ version: 3, changes: [] });
});

it('the watchers of one change share one response', () => {
  const { log, responses, watch } = startLog();
  for (let n = 0; n < 2; n++) watch(0);
  log.send({ type: 'add' });
  expect([responses.length, new Set(responses).size]).toEqual([2, 1]);
});
