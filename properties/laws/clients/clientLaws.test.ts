/** Tests of the client invariants: each must detect a run that violates it. */
import { describe, expect, it } from 'vitest';
import type { Applied } from '../../../actors/serverActor.js';
import type { Entry } from '../../../machines/state/entry.js';
import type { Watch } from '../../../sim/law.js';
import { entry } from '../../../testSupport/charts/script.js';
import { ScriptedRun } from '../../../testSupport/runs/scriptedRun.js';
import { slow } from '../../../testSupport/sampling.js';
import { play } from '../../search/assertLaws.js';
import { progress } from '../progress.js';
import { successorIsReady } from '../raft/transferTargetReady.js';
import { clientLaws } from './clientLaws.js';
import { definiteOutcomes } from './definiteOutcomes.js';
import { exactlyOnce } from './exactlyOnce.js';
import { nothingAcknowledgedIsLost } from './nothingAcknowledgedIsLost.js';
import { snapshotsAgree } from './snapshotsAgree.js';

/** The third command of session 2, as the entry at `index`. */
function copyAt(index: number): Entry {
  return { ...entry(index, 1), kind: 'command', sessionId: 2, sequence: 3 };
}

/** Reports that a server applied the command to its state machine. */
function executes(watch: Watch, logEntry: Entry): string | undefined {
  const bytes = new Uint8Array(0);
  const outcome = {
    type: 'answered',
    answer: { index: logEntry.index, threw: false, bytes },
  } as const;
  const violation = watch.executed?.('a', logEntry.index, logEntry.term);
  return violation ?? watch.applied?.('a', { entry: logEntry, outcome });
}

/** Reports that a server returned a result without running its state machine. */
function returnsCached(
  watch: Watch,
  logEntry: Entry,
  outcome: Applied['outcome'],
): string | undefined {
  return watch.applied?.('a', { entry: logEntry, outcome });
}

const done = { type: 'settled', client: 7, outcome: 'done', index: 5 } as const;
const notDone = { type: 'settled', client: 7, outcome: 'notDone', index: undefined } as const;

describe('Exactly Once', () => {
  it('breaks when a session command is applied at a second index', () => {
    const watch = exactlyOnce.watch();
    expect(executes(watch, copyAt(5))).toBeUndefined();
    expect(executes(watch, copyAt(5))).toBeUndefined();
    expect(executes(watch, copyAt(8))).toContain('at 5 and 8');
  });

  it('breaks when a duplicate gets the result of an entry that was not applied', () => {
    const watch = exactlyOnce.watch();
    executes(watch, copyAt(5));
    const answer = (index: number) => ({ index, threw: false, bytes: new Uint8Array(0) });
    const cachedOutcome = { type: 'answered', answer: answer(5) } as const;
    expect(returnsCached(watch, copyAt(8), cachedOutcome)).toBeUndefined();
    expect(returnsCached(watch, copyAt(9), { ...cachedOutcome, answer: answer(6) })).toContain(
      'result of entry 6',
    );
    expect(watch.sometimes['a retried command got its stored result']).toBe(2);
  });

  it('holds for commands without a session, however often they are applied', () => {
    const watch = exactlyOnce.watch();
    for (const index of [5, 6]) expect(executes(watch, entry(index, 1))).toBeUndefined();
  });
});

describe('Definite Outcomes', () => {
  const names = [{ sessionId: 2, sequence: 3 }];

  it('breaks when a command is applied before or after it was reported as not done', () => {
    const before = definiteOutcomes.watch();
    executes(before, copyAt(5));
    expect(before.client?.({ ...notDone, names })).toContain('applied at 5');
    const after = definiteOutcomes.watch();
    expect(after.client?.({ ...notDone, names })).toBeUndefined();
    expect(executes(after, copyAt(5))).toContain('client 7');
  });

  it('identifies a command without a session by its index and term', () => {
    const watch = definiteOutcomes.watch();
    watch.client?.({ ...notDone, names: [{ index: 5, term: 1 }] });
    expect(watch.executed?.('a', 5, 2)).toBeUndefined();
    expect(watch.executed?.('a', 5, 1)).toContain('client 7');
  });

  it('breaks when a command reported as done was not applied at that index', () => {
    const watch = definiteOutcomes.watch();
    expect(watch.client?.({ ...done, names })).toContain('entry 5');
    executes(watch, copyAt(5));
    expect(watch.client?.({ ...done, names })).toBeUndefined();
    expect(watch.client?.({ ...done, names, index: 6 })).toContain('entry 6');
  });

  it('holds for any fate of a command whose outcome is unknown', () => {
    const watch = definiteOutcomes.watch();
    expect(watch.client?.({ ...notDone, names, outcome: 'unknown' })).toBeUndefined();
    expect(executes(watch, copyAt(5))).toBeUndefined();
    expect(watch.sometimes['a request had an unknown outcome']).toBe(1);
  });
});

describe('Nothing Acknowledged Is Lost', () => {
  it('breaks when a later leader lacks an acknowledged entry', () => {
    const run = new ScriptedRun(nothingAcknowledgedIsLost);
    run.becomes('a', { role: 'leader', term: 2, log: [1, 1, 1, 1, 2] });
    run.applies('a', entry(5, 2));
    run.watch.client?.({ ...done, names: [] });
    expect(run.becomes('b', { role: 'leader', term: 3, log: [1, 1, 1, 1, 2] })).toBeUndefined();
    expect(run.becomes('c', { role: 'leader', term: 2, log: [1] })).toBeUndefined();
    expect(run.becomes('d', { role: 'leader', term: 4, log: [1, 1, 1, 1] })).toContain('entry 5');
  });
});

describe('Snapshots Agree', () => {
  it('breaks when two snapshots of one entry differ', () => {
    const watch = snapshotsAgree.watch();
    expect(watch.snapshotPlaced?.('a', 5, 'one')).toBeUndefined();
    expect(watch.snapshotPlaced?.('b', 5, 'one')).toBeUndefined();
    expect(watch.snapshotPlaced?.('b', 6, 'two')).toBeUndefined();
    expect(watch.snapshotPlaced?.('c', 5, 'two')).toContain('entry 5 on c');
  });
});

describe('Successor Is Ready', () => {
  const timeoutNowEffect = {
    type: 'send',
    to: 'b',
    message: { type: 'TimeoutNowRequest', from: 'a', atMs: 0, term: 2 },
    awaits: 0,
  } as const;

  it('breaks when TimeoutNow goes to a server that lacks the end of the log', () => {
    const run = new ScriptedRun(successorIsReady);
    run.becomes('b', { log: [1, 1] });
    const leading = { role: 'leader', term: 2, log: [1, 1, 2] } as const;
    expect(run.becomes('a', leading, [timeoutNowEffect])).toContain('does not have entry 3');
    run.becomes('b', { log: [1, 1, 2] });
    expect(run.becomes('a', leading, [timeoutNowEffect])).toContain('does not know term 2');
    run.becomes('b', { term: 2 });
    expect(run.becomes('a', leading, [timeoutNowEffect])).toBeUndefined();
  });

  it('holds if the server has entered a later term, in which it ignores the request', () => {
    const run = new ScriptedRun(successorIsReady);
    const leading = { role: 'leader', term: 2, log: [1, 1, 2] } as const;
    run.becomes('b', { term: 2, log: [1, 1] });
    expect(run.becomes('a', leading, [timeoutNowEffect])).toContain('does not have entry 3');
    run.becomes('b', { term: 3, log: [1, 1, 3] });
    expect(run.becomes('a', leading, [timeoutNowEffect])).toBeUndefined();
  });
});

describe('Progress', () => {
  it('breaks when an undisturbed cluster commits nothing', () => {
    const watch = progress.watch();
    expect(watch.leftAlone?.(40)).toBeUndefined();
    expect(watch.leftAlone?.(undefined)).toContain('nothing was committed');
  });

  it('is required only while a majority survives', slow, () => {
    const crashes = (servers: readonly number[]) => ({
      servers: 3,
      forMs: 1e3,
      quietMs: 2e3,
      load: [],
      deviations: [],
      windows: servers.map((server) => ({
        at: 900,
        dur: 1e4,
        fault: {
          kind: 'crash',
          server,
        } as const,
      })),
    });
    const playWithCrashes = (servers: readonly number[]) =>
      play({ schedule: crashes(servers), seed: 1 });
    const progressCount = (servers: readonly number[]) =>
      playWithCrashes(servers).sometimes['the cluster made progress after the faults'];
    expect([progressCount([]), progressCount([0]), progressCount([0, 1])]).toEqual([1, 1, 0]);
    expect(playWithCrashes([0, 1]).violations).toEqual([]);
  });
});

describe('a client with a session', () => {
  it('learns that its session has expired, and continues with a new one', slow, () => {
    const ahead = (server: number) => ({ kind: 'clockJump', server, ms: 100 * 60_000 }) as const;
    const load = [600, 610, 2_000, 2_400].map((at) => ({ at, client: 5, command: 1 }));
    const between = [1_500, 1_600].map((at) => ({ at, client: 0, command: 1 }));
    const schedule = {
      servers: 3,
      forMs: 3e3,
      deviations: [],
      load: [...load, ...between],
      // Running servers ignore a clock jump, and adopt the new time when they restart.
      windows: [0, 1, 2].flatMap((server) => [
        { at: 700, dur: 1e4, fault: ahead(server) },
        { at: 800, dur: 100, fault: { kind: 'crash', server } as const },
      ]),
    };
    const { violations, history, sometimes } = play({ schedule, seed: 1 });
    expect(violations).toEqual([]);
    expect(sometimes['a session had expired']).toBeGreaterThan(0);
    const outcomes = history.filter(({ client }) => client === 5).map(({ outcome }) => outcome);
    expect(outcomes).toEqual(['done', 'done', 'done', 'done']);
  });
});

describe('the client invariants', () => {
  it('are each stated in a sentence, and start each run with fresh counters', () => {
    for (const law of [...clientLaws, progress, successorIsReady]) {
      expect(law.sentence).toMatch(/^[A-Z].*\.$/u);
      const watch = law.watch();
      expect(Object.values(watch.sometimes).every((count) => count === 0)).toBe(true);
      expect(law.watch().sometimes).not.toBe(watch.sometimes);
    }
  });
});
