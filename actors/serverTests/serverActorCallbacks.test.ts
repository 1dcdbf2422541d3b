/** Tests callbacks and listeners that call the server in the middle of a step or an entry. */
import { filter, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { server } from '../../machines/server.js';
import { proposal } from '../../machines/state/entry.js';
import { appendEntries, appended } from '../../testSupport/charts/script.js';
import {
  ActorHarness,
  listHarness,
  stateMachineOf,
} from '../../testSupport/harnesses/actorHarness.js';

/** Returns a leader that answers reads at once. */
function leaderWithLease() {
  const { s1, state } = listHarness({ settings: { leaseReads: true } });
  const { term, lastIndex } = s1.asServing().status;
  s1.receives({ ...appended({ term, match: lastIndex }), sentMs: s1.clock.monotonicMs() });
  return { s1, state };
}

/** Calls `listener` in the step that commits a further entry. */
function inNextCommit(s1: ActorHarness, listener: () => void) {
  s1.actor.applied$.pipe(take(1)).subscribe(listener);
  s1.proposes(1);
  s1.clock.settle();
  s1.isReplicated();
}

describe('a proposal from a callback', () => {
  it.each<[string, (s1: ActorHarness, callback: () => void) => unknown]>([
    ['a lease read', ({ actor }, callback) => actor.read(callback)],
    ['rpcs$', ({ actor }, callback) => actor.rpcs$.pipe(take(1)).subscribe(callback)],
    ['an inspector', ({ actor }, callback) => actor.steps$.pipe(take(1)).subscribe(callback)],
  ])('of %s is appended before a transfer of the same tick', (_, listen) => {
    const { s1, state } = leaderWithLease();
    let late: ReturnType<typeof s1.proposes>;
    s1.proposes(1);
    listen(s1, () => (late = s1.proposes(2)));
    expect(s1.actor.transferLeadership('S3')).toBeUndefined();
    s1.clock.settle();
    s1.isReplicated();
    expect(state).toEqual([1, 2]);
    expect(late!.endings).toEqual([{ type: 'done', index: late!.index, value: 2 }]);
  });

  it('gets its own result while a single server changes its members', () => {
    const s1 = listHarness({ voters: ['S1'] }).s1.asServing();
    const proposals: ReturnType<typeof s1.proposes>[] = [];
    s1.actor.changeMembers({ move: { S1: 'elsewhere' } }, () => {});
    s1.actor.steps$.subscribe(() => proposals.length < 20 && proposals.push(s1.proposes(7)));
    s1.reads();
    s1.clock.advance(2_000);
    expect(s1.status.members[0]!.address).toBe('elsewhere');
    for (const [n, accepted] of proposals.entries())
      expect(accepted!.endings).toEqual([{ type: 'done', index: accepted!.index, value: n + 1 }]);
  });

  it('is never acknowledged if the statechart drops it', () => {
    const machine = server.provide({ actions: { clientRequest: () => {} } });
    const s1 = new ActorHarness({ machine }).asServing();
    const { endings } = s1.proposes(1)!;
    s1.clock.settle();
    expect(endings).toMatchObject([{ type: 'unknown' }]);
    expect(s1.failures).toMatchObject([{ law: 'Promised Position' }]);
  });
});

describe('a listener', () => {
  it('learns whether its transfer starts', () => {
    const s1 = new ActorHarness().asServing();
    let results: unknown;
    inNextCommit(s1, () => {
      results = ['S9', 'S3', 'S2'].map((to) => s1.actor.transferLeadership(to));
    });
    const [noVoter, busy] = ['not another voter', 'handing over'].map((text) =>
      expect.stringContaining(text),
    );
    expect(results).toEqual([noVoter, undefined, busy]);
    expect(s1.eventsOf('transferStarted')).toMatchObject([{ to: 'S3' }]);
  });

  it('that starts a transfer makes a change of the members in the same tick retryable', () => {
    const { s1 } = leaderWithLease();
    Object.defineProperty(s1.actor.dependencies.transport, 'featureLevels', { value: undefined });
    let result: unknown;
    s1.actor.changeMembers({ remove: ['S3'] }, (...args) => (result = args));
    s1.actor.read(() => s1.actor.transferLeadership('S3'));
    s1.clock.settle();
    expect(result).toEqual([expect.stringContaining('handing leadership over'), undefined, true]);
    expect(s1.status.membersWanted).toEqual([]);
  });

  it('gets a snapshot of whole entries', () => {
    const snapshots: number[] = [];
    let total = 0;
    const stateMachine = stateMachineOf({
      apply: ([amount]) => [s1.actor.takeSnapshot(), (total += amount!)],
      snapshot: () => [Uint8Array.of(snapshots.push(total))],
    });
    const s1: ActorHarness = new ActorHarness({ voters: ['S1'], stateMachine }).asServing();
    const { index } = s1.proposes(5)!;
    s1.clock.settle();
    expect(snapshots).toEqual([5]);
    expect(s1.eventsOf('snapshotTaken')).toMatchObject([{ index }]);
  });

  it('reads no half-applied entry of a backlog', () => {
    const seen: string[] = [];
    const apply = () => {
      seen.push('begin');
      s1.actor.read(() => seen.push('read'));
      if (seen.length < 9) s1.actor.propose(proposal('tick'), () => {});
      s1.actor.flush();
      seen.push('end');
    };
    const s1: ActorHarness = new ActorHarness({
      voters: ['S1'],
      stateMachine: stateMachineOf({ apply }),
      turnLimits: { entriesPerTurnMax: 1 },
    }).asServing();
    for (const byte of [1, 2]) s1.proposes(byte);
    s1.clock.settle();
    expect(seen).toEqual(['begin', 'end', 'begin', 'end', 'read', 'read']);
  });
});

describe('a listener that stops the server', () => {
  it('prevents the remaining entries of the batch, and its snapshot', () => {
    const { s1, state } = listHarness({ settings: { snapshotAfterEntries: 3 } });
    s1.asServing().proposes(9);
    s1.store.createSnapshot = () => void state.push(-1);
    inNextCommit(s1, () => s1.actor.stop(() => {}));
    expect(state).toEqual([9]);
  });

  it('prevents the remaining effects of the step', () => {
    const s1 = new ActorHarness().asServing();
    const writes: unknown[] = [];
    s1.store.append = (write) => void writes.push(write);
    s1.actor.rpcs$.pipe(take(1)).subscribe(() => s1.actor.stop(() => {}));
    const { endings } = s1.proposes(1)!;
    s1.clock.settle();
    expect(writes).toEqual([]);
    expect(endings).toMatchObject([{ type: 'unknown' }]);
  });

  it('leaves the other listeners with the last status', () => {
    const s1 = new ActorHarness({ voters: ['S1'] });
    const changes$ = s1.actor.events$.pipe(filter((event) => event.type === 'changed'));
    const roles: string[] = [];
    changes$.subscribe(({ status }) => status.role === 'leader' && s1.actor.stop(() => {}));
    changes$.subscribe(({ status }) => roles.push(status.role));
    s1.asLeader();
    expect(roles.slice(-2)).toEqual(['leader', 'stopped']);
  });

  it('in the hook `lead` has its cleanup called', () => {
    let cleanups = 0;
    const lead = () => {
      s1.actor.stop(() => {});
      return () => {
        cleanups++;
      };
    };
    const s1: ActorHarness = new ActorHarness({ stateMachine: stateMachineOf({ lead }) });
    s1.asServing();
    expect(cleanups).toBe(1);
  });
});

it("a change of the members does not take a newer leader's configuration for its own", () => {
  // With this listener, messages wait in the mailbox behind queued proposals.
  const stateMachine = stateMachineOf({
    lookAhead(log) {
      log.beforeAppend(() => {});
      return () => true;
    },
  });
  const s1 = new ActorHarness({ stateMachine }).asServing();
  Object.defineProperty(s1.actor.dependencies.transport, 'featureLevels', { value: undefined });
  const { term, lastIndex } = s1.status;
  const entries = [
    { ...s1.log.entryAt(1)!, index: lastIndex + 1, term: term + 1, stampMs: s1.log.lastStampMs },
  ];
  let result: unknown;
  s1.sendToActor({
    ...appendEntries({ term: term + 1 }),
    prevLogIndex: lastIndex,
    prevLogTerm: term,
    entries,
  });
  s1.actor.changeMembers({ remove: ['S3'] }, (...args) => (result = args));
  s1.proposes(1);
  s1.clock.settle();
  expect(s1.log.entryAt(lastIndex + 1)?.kind).toBe('configuration');
  expect(result).toEqual([expect.stringContaining('handing leadership over'), undefined, true]);
});
