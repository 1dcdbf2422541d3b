import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { floorLevel } from '../../actors/capabilities.js';
import { createCluster } from '../../actors/cluster.js';
import { LeaderReads } from '../../actors/pending/leaderReads.js';
import { boundMembers } from '../platform/sharding/shardable/delegateMembers.js';
import type { Instances } from './instances.js';
import { replicate } from './replicate.js';
import { activity } from './step/activity.js';
import { adoptionOf } from './testSupport/atLevel.fixture.js';
import { InstancesLog } from './testSupport/instancesLog.fixture.js';

const job = createMachine(
  { invoke: { src: 'work' } },
  { actors: { work: activity(async () => {}) } },
);
const raise = { duty: 'upgrade', rules: floorLevel };

describe('a log below the floor', () => {
  /** Returns the leader of a log at level 5 that has an activity to run. */
  function leadOldLog() {
    const log = new InstancesLog(job);
    const { instances, clock } = log;
    log.apply(adoptionOf(5));
    log.send({ type: 'go' });
    const propose = vi.fn();
    instances.lookAhead({ clock, entryAt: () => undefined, beforeAppend: () => {} } as never);
    const stepDown = instances.lead({ term: 1, clock, propose, level: () => 0 });
    return { log, instances, clock, propose, stepDown };
  }

  it('is raised by the first command of a leader, whatever it knows of its peers', () => {
    expect(leadOldLog().instances.elected(0)).toMatchObject(raise);
  });

  it('gets no other proposal, and that command again until it is applied', () => {
    const { clock, propose, stepDown } = leadOldLog();
    clock.advance(1_000);
    expect(propose.mock.calls.length).toBeGreaterThan(1);
    for (const [command] of propose.mock.calls) expect(command).toMatchObject(raise);
    stepDown();
    expect(clock.timers).toBe(0);
  });

  it('serves linearizable reads only once it is raised', () => {
    const { log, instances, clock } = leadOldLog();
    const reads = new LeaderReads({ stateMachine: instances, clock } as never);
    const read = vi.fn();
    reads.queue.takeReady = () => [read];
    reads.serveReady(log.index);
    expect(read).not.toHaveBeenCalled();
    log.apply(instances.elected(0)!);
    reads.serveReady(log.index);
    expect(read).toHaveBeenCalledExactlyOnceWith(undefined);
  });

  it('needs a snapshot once it is raised, unless it was empty', () => {
    const needs = [true, false].map((hasInstance) => {
      const log = new InstancesLog(createMachine({}));
      log.apply(adoptionOf(5));
      if (hasInstance) log.send({ type: 'go' });
      log.apply(adoptionOf(8));
      const before = log.index;
      log.apply(log.instances.elected(0)!);
      return [before, log.index].map((index) => log.instances.stateReports.snapshotNeed(index));
    });
    expect(needs).toEqual([
      ['due', undefined],
      [undefined, undefined],
    ]);
  });
});

describe('a wrapper without `lookAhead`', () => {
  const machines = replicate({ m: createMachine({}) });

  it('keeps its server from starting', async () => {
    const stateMachine = (id: string) => {
      const members = { ...boundMembers(machines(id)) };
      Reflect.deleteProperty(members, 'lookAhead');
      return members;
    };
    const started = createCluster({ servers: 1, stateMachine });
    onTestFinished(() => started.then((cluster) => cluster.stop()).catch(() => {}));
    await expect(started).rejects.toThrow('boundMembers');
  });

  it('stops its server at the first command, if it hides the start too', () => {
    const instances = machines('s1') as unknown as Instances;
    const entry = { index: 1, term: 1, at: 0, random: () => 0, purge: () => {} };
    const command = { machine: 'm', key: 'k', event: { type: 'go' } };
    expect(() => instances.apply(command, entry)).toThrow('boundMembers');
  });
});
