/** Tests the server actor's startup, proposals, and observable streams and status. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { roleOf } from '../../machines/server.js';
import { configuration, encodeConfiguration } from '../../machines/state/configuration.js';
import { proposal } from '../../machines/state/entry.js';
import {
  appendEntries,
  conflicted,
  entry,
  members,
  requestVote,
} from '../../testSupport/charts/script.js';
import {
  ActorHarness,
  clusterId,
  stateMachineOf,
} from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';
import { ownFeatureLevel, ownRelease } from '../capabilities.js';
import type { LogStore } from '../store/logStore.js';
import { memoryStore } from '../store/memoryStore.js';
import { memoryNetwork } from '../transport/memoryTransport.js';
import type { Transport } from '../transport/transport.js';

/** Returns a stage whose store has these bytes as its configuration entry. */
function withFirstEntry(bytes: Uint8Array): ActorHarness {
  const stage = new ActorHarness();
  const identity = { clusterId, serverId: 'S1', storeId: 'store' };
  const first = entry(1, 1, bytes, 'configuration');
  stage.store.open(() => stage.store.found(identity, 1, [first], () => {}));
  return stage;
}

/** Returns a transport that fails to open because its port is in use. */
function portInUseTransport(): Transport {
  const transport = memoryNetwork({ defer: (run) => run() }).transport('S1');
  transport.open = (_options, done) => done(new Error('the port is taken'));
  return transport;
}

describe('startup', () => {
  it('recovers term, vote and log, and starts as a follower', () => {
    const before = new ActorHarness().asServing();
    before.proposes(7);
    before.clock.settle();
    before.actor.stop(() => {});
    before.clock.settle();
    const s1 = new ActorHarness({ store: before.store });
    expect(s1.status).toMatchObject({ role: 'stopped', term: 0, lastIndex: 0 });
    expect(s1.starts().started).toEqual([undefined]);
    expect(s1.status).toMatchObject({ role: 'follower', term: 2, lastIndex: 3, commitIndex: 0 });
    expect(s1.actor.snapshot!.context.votedFor).toBe('S1');
    expect(s1.log.entryAt(3)!.bytes).toEqual(Uint8Array.of(7));
  });

  it('is preceded by no timers, writes or messages', () => {
    const s1 = new ActorHarness().bootstrapped();
    s1.clock.advance(10_000);
    expect([s1.clock.timers, s1.store.writes.length, s1.sent.length]).toEqual([0, 0, 0]);
  });

  it('fails on a store that was never bootstrapped', () => {
    const s1 = new ActorHarness().starts();
    expect(s1.started).toMatchObject([{ code: 'RAFT_NOT_FOUNDED' }]);
    expect(s1.started[0]!.message).toContain('call bootstrapServer');
  });

  it('fails on the store of another cluster or server', () => {
    for (const identity of [{ cluster: 'another' }, { id: 'S9' }]) {
      const s1 = new ActorHarness().bootstrapped(identity).starts();
      expect(s1.started).toMatchObject([{ code: 'RAFT_WRONG_CLUSTER' }]);
      expect(s1.started[0]!.message).toContain(identity.cluster ?? identity.id);
      expect(s1.store.closed).toBe(1);
      expect(s1.clock.timers).toBe(0);
    }
  });

  it('fails if the store or the transport cannot be opened', () => {
    const broken: LogStore = {
      ...memoryStore({ defer: (run) => run() }),
      open: (done) => done(new Error('no such folder'), undefined as never),
    };
    expect(new ActorHarness({ store: broken }).starts().started).toEqual([
      new Error('no such folder'),
    ]);

    const second = new ActorHarness({ transport: portInUseTransport() }).asFollower();
    expect(second.started).toEqual([new Error('the port is taken')]);
    expect(second.store.closed).toBe(1);
    expect(second.clock.timers).toBe(0);
  });

  it('fails cleanly on an unreadable configuration', () => {
    const s1 = withFirstEntry(new TextEncoder().encode('{')).starts();
    expect(s1.started).toHaveLength(1);
    expect(s1.started[0]).toBeInstanceOf(Error);
    expect(s1.store.closed).toBe(1);
    expect(s1.clock.timers).toBe(0);
    const empty = encodeConfiguration({ members: [], outgoing: [] });
    expect(withFirstEntry(empty).starts().started).toEqual([undefined]);
  });

  it('queues messages that arrive during recovery', () => {
    const s1 = new ActorHarness().bootstrapped();
    const heartbeat = appendEntries({ term: 4, prevIndex: 1, prevTerm: 1, terms: [4], commit: 2 });
    s1.receives(heartbeat); // dropped: the server is not listening yet
    s1.actor.start((error) => s1.started.push(error));
    s1.sendToActor(heartbeat);
    s1.clock.settle();
    expect(s1.started).toEqual([undefined]);
    expect(s1.status).toMatchObject({ term: 4, leaderId: 'S2', commitIndex: 2, lastApplied: 2 });
  });

  it('records the store ids of its peers', () => {
    const s1 = new ActorHarness().asServing();
    expect(s1.store.remembered).toEqual([
      ['S2', 'S2'],
      ['S3', 'S3'],
    ]);
  });

  it('leads to an election if no leader is heard', () => {
    const s1 = new ActorHarness().asFollower();
    s1.clock.advance(199);
    expect(s1.sent).toEqual([]);
    s1.clock.advance(1);
    expect(s1.sentOf('PreVoteRequest')).toHaveLength(1);
    expect(s1.asLeader().status).toMatchObject({ role: 'leader', term: 2, leaderId: 'S1' });
  });
});

describe('a follower', () => {
  it('acknowledges entries only once they are durable', () => {
    const s1 = new ActorHarness().asFollower();
    s1.sendToActor(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2, 2] }));
    s1.clock.turn(); // the message arrives and the write starts
    expect(s1.status.lastIndex).toBe(3);
    expect(s1.actor.durableWrite).toBe(0);
    expect(s1.sent).toEqual([]);
    s1.clock.settle();
    expect(s1.actor.durableWrite).toBe(2);
    expect(s1.sentOf('AppendEntriesResponse')).toMatchObject([{ success: true, matchIndex: 3 }]);
  });

  it('keeps handling messages while it applies a backlog in slices', slow, () => {
    const s1 = new ActorHarness({ settings: { electionTimeoutMinMs: 200 } }).asFollower();
    const terms = Array<number>(12_287).fill(2);
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms }));
    s1.sendToActor(appendEntries({ term: 2, prevIndex: 12_288, prevTerm: 2, commit: 12_000 }));
    s1.clock.turn();
    expect(s1.status).toMatchObject({ commitIndex: 12_000, lastApplied: 4_096 });
    s1.sendToActor(appendEntries({ term: 2, prevIndex: 12_288, prevTerm: 2, commit: 12_100 }));
    s1.sendToActor(appendEntries({ term: 2, prevIndex: 12_288, prevTerm: 2, commit: 12_288 }));
    let before = s1.status.lastApplied;
    while (s1.clock.deferred > 0) {
      s1.clock.turn();
      expect(s1.status.lastApplied - before).toBeLessThanOrEqual(4_096);
      before = s1.status.lastApplied;
    }
    expect(s1.status.lastApplied).toBe(12_288);
    expect(s1.applied.map(({ index }) => index)).toEqual(terms.concat(0).map((_, i) => i + 1));
  });
});

describe('a proposal', () => {
  it('is accepted only by a leader', () => {
    const s1 = new ActorHarness().asFollower();
    expect(s1.proposes(1)).toBeUndefined();
    s1.clock.advance(200);
    expect(s1.status.role).toBe('preCandidate');
    expect(s1.proposes(1)).toBeUndefined();
    expect(s1.asLeader().proposes(1)).toMatchObject({ index: 3, term: 2 });
  });

  it('returns its position immediately, and is done once applied', () => {
    const s1 = new ActorHarness({
      stateMachine: stateMachineOf({ apply: (bytes) => bytes[0]! * 2 }),
    }).asServing();
    const proposed = s1.proposes(21)!;
    expect(proposed).toMatchObject({ index: 3, term: 2, endings: [] });
    s1.clock.settle();
    expect(proposed.endings).toEqual([]);
    s1.isReplicated();
    expect(proposed.endings).toEqual([{ type: 'done', index: 3, value: 42 }]);
    expect(s1.log.entryAt(3)).toMatchObject({ term: 2, bytes: Uint8Array.of(21) });
  });

  it('shares one write and one message with the others of its tick', () => {
    const s1 = new ActorHarness().asServing();
    const writes = s1.store.writes.length;
    const messages = s1.sentOf('AppendEntriesRequest').length;
    const positions = Array.from({ length: 100 }, (_, i) => s1.proposes(i)!);
    expect(positions.map(({ index }) => index)).toEqual(positions.map((_, i) => 3 + i));
    s1.clock.settle();
    expect(s1.store.writes).toHaveLength(writes + 1);
    const sent = s1.sentOf('AppendEntriesRequest').slice(messages);
    expect(sent.map(({ entries }) => entries.length)).toEqual([100]);
    expect(sent[0]!.entries.map(({ index, bytes }) => [index, bytes[0]])).toEqual(
      positions.map(({ index }, i) => [index, i]),
    );
  });

  it('gets the right index when made during an apply', () => {
    const s1 = new ActorHarness().asServing();
    const positions: (number | undefined)[] = [];
    s1.actor.applied$.subscribe(({ entry: { bytes } }) => {
      if (bytes[0] === 1) for (const byte of [2, 3]) positions.push(s1.proposes(byte)?.index);
    });
    positions.push(s1.proposes(1)?.index, s1.proposes(4)?.index);
    s1.clock.settle();
    s1.isReplicated();
    expect(positions).toEqual([3, 4, 5, 6]);
    expect([3, 4, 5, 6].map((index) => s1.log.entryAt(index)!.bytes[0])).toEqual([1, 4, 2, 3]);
  });

  it('gets the right index when made right after the election', () => {
    const s1 = new ActorHarness();
    const positions: (number | undefined)[] = [];
    s1.actor.events$.subscribe(({ type }) => {
      if (type === 'electionWon') positions.push(s1.proposes(1)?.index);
    });
    s1.asLeader();
    expect(positions).toEqual([3]);
    expect(s1.log.slice(2, 9).map(({ kind }) => kind)).toEqual(['noOp', 'command']);
  });

  it('is rejected during the step that deposes the leader', () => {
    const s1 = new ActorHarness().asServing();
    const accepted: unknown[] = [];
    s1.actor.steps$.subscribe(({ after }) => {
      if (roleOf(after) === 'follower') accepted.push(s1.proposes(1));
    });
    s1.receives(appendEntries({ term: 9 }));
    expect(s1.status).toMatchObject({ role: 'follower', term: 9 });
    expect(new Set(accepted)).toEqual(new Set([undefined]));
  });

  it('is notDone if the next leader overwrites its entry', () => {
    const s1 = new ActorHarness().asServing();
    const [kept, lost] = [s1.proposes(1)!, s1.proposes(2)!];
    s1.clock.settle();
    const others = [entry(4, 3)];
    s1.receives(appendEntries({ term: 3, prevIndex: 3, prevTerm: 2, entries: others, commit: 4 }));
    expect(kept.endings).toMatchObject([{ type: 'done', index: 3 }]);
    expect(lost.endings).toMatchObject([{ type: 'notDone' }]);
  });

  it('stays pending after losing leadership, and is unknown at its deadline', () => {
    const s1 = new ActorHarness({ proposalTimeoutMs: 700 }).asServing();
    const proposed = s1.proposes(1)!;
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2 }));
    expect(s1.status).toMatchObject({ role: 'follower', leaderId: 'S2' });
    s1.clock.advance(699);
    expect(proposed.endings).toEqual([]);
    s1.clock.advance(1);
    expect(proposed.endings).toMatchObject([{ type: 'unknown' }]);
  });

  it('reports the state machine’s error with the applied index', () => {
    const error = new Error('no such account');
    const stateMachine = stateMachineOf({
      apply: () => {
        throw error;
      },
    });
    const s1 = new ActorHarness({ stateMachine }).asServing();
    const proposed = s1.proposes(1)!;
    s1.clock.settle();
    s1.isReplicated();
    expect(proposed.endings).toEqual([{ type: 'threw', index: 3, error }]);
    expect(s1.status).toMatchObject({ role: 'leader', lastApplied: 3 });
  });

  it('ends according to the entry at its index, under random events', slow, async () => {
    const action = fc.oneof(
      fc.constant('propose'),
      fc.constant('turn'),
      fc.constant('replicate'),
      fc.constant('depose'),
      fc.constant('elect'),
    );
    const property = fc.property(fc.array(action, { maxLength: 40, size: 'max' }), (actions) => {
      const s1 = new ActorHarness({ proposalTimeoutMs: 1_000_000 }).asServing();
      const accepted: NonNullable<ReturnType<ActorHarness['proposes']>>[] = [];
      const propose = () => {
        const proposed = s1.proposes(accepted.length);
        if (proposed !== undefined) accepted.push(proposed);
      };
      s1.actor.applied$.subscribe(({ entry: { bytes } }) => bytes[0]! % 3 === 0 && propose());
      for (const step of actions) {
        const { term, lastIndex, commitIndex, role } = s1.status;
        if (step === 'propose') propose();
        else if (step === 'turn') s1.clock.turn();
        else if (step === 'elect') s1.asLeader();
        else if (step === 'replicate' && role === 'leader') s1.isReplicated();
        else if (step === 'depose') {
          const prevIndex = Math.max(commitIndex, lastIndex - 1);
          const prevTerm = s1.log.termAt(prevIndex)!;
          const others = [entry(prevIndex + 1, term + 1), entry(prevIndex + 2, term + 1)];
          const append = { term: term + 1, prevIndex, prevTerm, entries: others };
          s1.receives(appendEntries({ ...append, commit: prevIndex }));
        }
      }
      s1.asLeader().isReplicated();
      s1.isReplicated();
      for (const [number, { index, term, endings }] of accepted.entries()) {
        if (endings.length === 0) continue; // proposed during the final apply
        const isInLog = s1.log.termAt(index) === term;
        expect(endings).toMatchObject([{ type: isInLog ? 'done' : 'notDone' }]);
        if (isInLog) expect(s1.log.entryAt(index)!.bytes[0]).toBe(number);
      }
      expect(accepted.filter(({ endings }) => endings.length === 0).length).toBeLessThan(9);
    });
    await fc.assert(property, { seed: 1, numRuns: 20 });
  });
});

describe('a server reports', () => {
  it('each change of role, term or leader once', () => {
    const s1 = new ActorHarness();
    const changes: unknown[][] = [];
    s1.actor.events$.subscribe((event) => {
      if (event.type !== 'changed') return;
      const { role, term, leaderId } = event.status;
      changes.push([role, term, leaderId]);
    });
    s1.asServing().isReplicated();
    expect(changes).toEqual([
      ['preCandidate', 1, undefined],
      ['candidate', 2, undefined],
      ['leader', 2, 'S1'],
    ]);
    changes.length = 0;
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2 }));
    s1.receives(appendEntries({ term: 3, prevIndex: 2, prevTerm: 2 }));
    s1.receives(appendEntries({ term: 5, prevIndex: 2, prevTerm: 2 })); // re-elected in between
    s1.receives(appendEntries({ from: 'S3', term: 6, prevIndex: 2, prevTerm: 2 }));
    s1.actor.stop(() => {});
    expect(changes).toEqual([
      ['follower', 3, 'S2'],
      ['follower', 5, 'S2'],
      ['follower', 6, 'S3'],
      ['stopped', 6, 'S3'],
    ]);
  });

  it('each step with its snapshots and effects', () => {
    const s1 = new ActorHarness().bootstrapped();
    const steps: [string | undefined, number, number, number][] = [];
    s1.actor.steps$.subscribe(({ event, before, after, effects }) => {
      const terms = [before?.context.currentTerm ?? 0, after.context.currentTerm] as const;
      steps.push([event?.type, ...terms, effects.length]);
    });
    s1.starts();
    expect(steps).toEqual([[undefined, 0, 1, 1]]);
    s1.receives(requestVote({ term: 4 }));
    // The effects are two writes (term and vote), the response and the timer restart.
    expect(steps.slice(1)).toMatchObject([
      ['RequestVoteRequest', 1, 4, expect.any(Number)],
      ['persisted', 4, 4, 0],
    ]);
  });

  it('each applied entry with its result', () => {
    const stateMachine = stateMachineOf({ apply: ([byte]) => `got ${byte}` });
    const s1 = new ActorHarness({ stateMachine }).bootstrapped();
    const applied: unknown[][] = [];
    s1.actor.applied$.subscribe(({ entry: { index, kind }, outcome }) =>
      applied.push([index, kind, outcome]),
    );
    s1.asServing().proposes(9);
    s1.clock.settle();
    s1.isReplicated();
    expect(applied).toEqual([
      [1, 'configuration', { type: 'done', index: 1, value: undefined }],
      [2, 'noOp', { type: 'done', index: 2, value: undefined }],
      [3, 'command', { type: 'done', index: 3, value: 'got 9' }],
    ]);
  });

  it('its current status', () => {
    const s1 = new ActorHarness();
    s1.asServing().proposes(1);
    s1.clock.settle();
    expect(s1.status).toEqual({
      id: 'S1',
      role: 'leader',
      release: ownRelease,
      featureLevel: { active: ownFeatureLevel, supported: ownFeatureLevel },
      term: 2,
      leaderId: 'S1',
      commitIndex: 2,
      lastApplied: 2,
      lastIndex: 3,
      baseIndex: 0,
      snapshotIndex: 0,
      logTimeMs: 0, // no-ops do not advance log time
      sessions: 0,
      disk: 'ok',
      transferTo: undefined,
      members: Object.entries({ S1: 0, S2: 1, S3: 3 }).map(([id, lagEntries]) => ({
        id,
        address: id,
        role: 'voter',
        lagEntries,
      })),
      membersIndex: 1,
      membersWanted: [],
      followers: { S2: expect.anything(), S3: expect.anything() },
    });
    s1.isReplicated();
    expect(s1.status.logTimeMs).toBe(s1.clock.wallMs());
  });
});

describe('a running server', () => {
  it('emits the failures and warnings of its state machine', () => {
    const [whenFailed, whenWarned] = [vi.fn(), vi.fn()];
    const s1 = new ActorHarness({ stateMachine: stateMachineOf({ whenFailed, whenWarned }) });
    whenFailed.mock.lastCall![0]({ key: 'a' });
    whenWarned.mock.lastCall![0]({ type: 'warning' });
    s1.clock.settle();
    expect(s1.events).toEqual([{ type: 'instanceFailed', key: 'a' }, { type: 'warning' }]);
  });

  it('lets the state machine add limits only to commands, and appends them on `flush`', () => {
    const stateMachine = stateMachineOf({ withLimits: () => Uint8Array.of(9) });
    const s1 = new ActorHarness({ stateMachine }).asServing();
    for (const kind of ['command', 'tick'] as const) s1.actor.propose(proposal(kind), () => {});
    s1.actor.flush();
    expect(s1.log.slice(3, 2)).toMatchObject([
      proposal('level5Command', Uint8Array.of(9)),
      proposal('tick'),
    ]);
  });

  it('sends an overdue heartbeat on `breathe`', () => {
    const s1 = new ActorHarness().asServing();
    s1.sent.length = 0;
    s1.clock.stall(100);
    s1.actor.breathe();
    s1.clock.settle();
    expect(s1.sentOf('AppendEntriesRequest')).toHaveLength(1);
  });

  it('writes a new term and its vote together', () => {
    const s1 = new ActorHarness().asFollower().receives(requestVote({ term: 2 }));
    expect(s1.store.writes).toMatchObject([{ currentTerm: 2, votedFor: 'S2' }]);
  });

  it('reports a follower that has lost acknowledged entries', () => {
    const s1 = new ActorHarness().asServing();
    s1.clock.advance(50);
    const rejection = conflicted({ term: 2, prevIndex: 2, conflictTerm: 0, conflictIndex: 2 });
    s1.receives({ ...rejection, sentMs: s1.clock.monotonicMs() });
    expect(s1.eventsOf('entriesForgotten')).toMatchObject([{ by: 'S2', index: 2 }]);
  });

  it('logs the store ids that it knows with a change of members', () => {
    const s1 = new ActorHarness().asServing();
    s1.actor.changeMembers({ remove: ['S3'] }, () => {});
    s1.clock.settle();
    const storeIds = s1.actor.snapshot!.context.configuration.members.map(({ storeId }) => storeId);
    expect(storeIds).toEqual([expect.stringMatching(/^\w{24}$/u), 'S2']);
  });

  it('stops once its removal is committed', () => {
    const others = configuration(2, members(['S2', 'S3']), [], { level: 3, retired: ['S1'] });
    const entries = [entry(2, 2, encodeConfiguration(others), 'configuration')];
    const s1 = new ActorHarness().asFollower();
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, entries, commit: 2 }));
    expect([s1.status.role, s1.events.at(-1)]).toEqual(['stopped', { type: 'removed' }]);
  });

  it('reports only its stop, and that once, if an observer of steps stops it', () => {
    const [s1, seen] = [new ActorHarness().asServing(), [] as unknown[]];
    s1.store.close = () => {};
    s1.actor.events$.subscribe(({ type }) => seen.push(type));
    s1.actor.steps$.subscribe(({ event }) => {
      seen.push(event!.type);
      s1.actor.stop(() => {});
    });
    s1.actor.transferLeadership('S2');
    s1.actor.stop(() => {});
    expect(seen).toEqual(['TransferLeadership', 'changed']);
  });

  it('takes no step for a proposal that waits when it stops', () => {
    const s1 = new ActorHarness().asServing();
    s1.proposes(1);
    s1.actor.stop(() => {});
    s1.clock.settle();
    expect(s1.status.lastIndex).toBe(2);
  });

  it('delivers its last events if a listener stops it and everything closes at once', () => {
    const [s1, roles] = [new ActorHarness().asFollower(), [] as string[]];
    const { store, transport } = s1.actor.dependencies;
    store.close = transport.close = (done) => done();
    s1.actor.events$.subscribe(() => s1.actor.stop(() => {}));
    s1.actor.events$.subscribe(
      (event) => event.type === 'changed' && roles.push(event.status.role),
    );
    s1.receives(appendEntries({ term: 2 }));
    expect(roles).toEqual(['follower', 'stopped']);
  });

  it('names itself and its full disk when it rejects a proposal during a handover', () => {
    const s1 = new ActorHarness().asServing();
    s1.actor.transferLeadership('S2');
    s1.store.reportFreeSpace(false);
    expect(s1.refusal(1)!.reason).toMatch(/^server S1 .* S2, because the disk/u);
  });
});
