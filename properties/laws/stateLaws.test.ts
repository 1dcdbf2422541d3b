/** Tests of the invariants on state that derives from the log: each must detect a violation. */
import { describe, expect, it } from 'vitest';
import { type CachedResult, DeferredAnswer } from '../../actors/applying/sessions.js';
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import type { Applied } from '../../actors/serverActor.js';
import { DeferredBytes, LongString } from '../../actors/wire/rawJson.js';
import { configuration } from '../../machines/state/configuration.js';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { benign } from '../../sim/schedule.js';
import { simulate } from '../../sim/simulation.js';
import { configurationEntry, entry, logBase, members } from '../../testSupport/charts/script.js';
import { ScriptedDiskRun } from '../../testSupport/runs/scriptedDiskRun.js';
import { ScriptedRun } from '../../testSupport/runs/scriptedRun.js';
import { sessionsFollowTheLog } from './clients/sessionsFollowTheLog.js';
import { configurationFollowsTheLog } from './raft/configurationFollowsTheLog.js';
import { monotonicIndexes } from './raft/monotonicIndexes.js';
import { equalState } from './raft/replicasAgree.js';

describe('Equal State', () => {
  it('breaks when two servers return different results for one entry', () => {
    for (const otherOutcome of [
      { type: 'done', index: 1, value: 7 },
      { type: 'threw', index: 1, error: 'no' },
      { type: 'expired', reason: 'gone' },
    ] as const) {
      const run = new ScriptedRun(equalState);
      expect(run.applies('a', entry(1, 1))).toBeUndefined();
      expect(run.applies('b', entry(1, 1), otherOutcome)).toContain('b got result');
    }
  });

  it('holds for equal results, and counts them', () => {
    const run = new ScriptedRun(equalState);
    const object = () => ({ type: 'done', index: 1, value: { total: 1 } }) as const;
    for (const id of ['a', 'b']) expect(run.applies(id, entry(1, 1), object())).toBeUndefined();
    expect(run.watch.sometimes).toMatchObject({
      'two servers’ results of an entry were compared': 1,
    });
  });

  it('compares the bytes of answers that are encoded only when they are read', () => {
    const run = new ScriptedRun(equalState);
    const applies = (id: string, answer: CachedResult) =>
      run.applies(id, entry(1, 1), { type: 'answered', answer });
    const deferred = (text: string) =>
      new DeferredAnswer(1, new DeferredBytes([new LongString(text)]));
    expect(applies('a', deferred('12'))).toBeUndefined();
    expect(applies('b', { index: 1, threw: false, bytes: Buffer.from('12') })).toBeUndefined();
    expect(applies('c', deferred('13'))).toContain('c got result');
  });

  it('breaks when two servers have different states after the same entries', () => {
    const { watch } = new ScriptedRun(equalState);
    expect(watch.stateSeen?.('a', 16, '0a')).toBeUndefined();
    expect(watch.stateSeen?.('b', 16, '0a')).toBeUndefined();
    expect(watch.stateSeen?.('b', 17, '0b')).toBeUndefined();
    expect(watch.sometimes).toMatchObject({ 'the states of two servers were compared': 1 });
    expect(watch.stateSeen?.('c', 16, '0b')).toContain('c has a different state than a');
  });

  it('detects diverging states even if all results are equal', () => {
    /** Counts commands, but twice on the second server. Returns no result. */
    const countingMachine: MakeStateMachine<number, undefined> = (id) => {
      let count = 0;
      return {
        apply: () => void (count += id === 's2' ? 2 : 1),
        snapshot: () => [Uint8Array.of(count)],
        restore: () => {},
      };
    };
    const violationAfter = (commands: number) => {
      const load = Array.from({ length: commands }, (_, n) => ({
        at: 500 + n,
        client: 0,
        command: 1,
      }));
      const schedule = { ...benign(3, 1_000), load };
      return simulate({ schedule, seed: 1, stateMachine: countingMachine, laws: [equalState] })
        .violations[0];
    };
    expect(violationAfter(0)).toBeUndefined();
    expect(violationAfter(1)).toMatchObject({ law: 'Equal State', at: 1_000 });
    expect(violationAfter(20)!.at).toBeLessThan(600);
  });
});

describe('Monotonic Indexes', () => {
  it('breaks when a commit index decreases', () => {
    const run = new ScriptedRun(monotonicIndexes);
    run.becomes('a', { log: [1, 1], commitIndex: 2 });
    expect(run.becomes('a', { commitIndex: 1 })).toContain('went back from 2');
  });

  it('breaks when a server applies an uncommitted entry, or applies one again', () => {
    const run = new ScriptedRun(monotonicIndexes);
    run.becomes('a', { log: [1, 1], commitIndex: 1 });
    expect(run.applies('a', entry(1, 1))).toBeUndefined();
    expect(run.applies('a', entry(2, 1))).toContain('not yet committed');
    expect(run.applies('a', entry(1, 1))).toContain('went back to entry 1');
  });

  it('breaks when a server restores a snapshot that is behind its applied index', () => {
    const run = new ScriptedRun(monotonicIndexes);
    run.becomes('a', { log: [1, 1], commitIndex: 1 });
    run.applies('a', entry(1, 1));
    const restore = { type: 'restore', base: logBase(0, 0) } as const;
    expect(run.becomes('a', { commitIndex: 2 }, [restore])).toContain('went back to entry 0');
  });

  it('breaks when a server starts from an older snapshot than it has stored', () => {
    const run = new ScriptedRun(monotonicIndexes);
    run.watch.snapshotPlaced?.('a', 5, '');
    expect(run.starts('a', { base: logBase(4, 1), commitIndex: 4 })).toContain('of entry 5');
    run.watch.folderReplaced?.('a');
    expect(run.starts('a')).toBeUndefined();
  });

  it('holds across a restart from the stored snapshot', () => {
    const run = new ScriptedRun(monotonicIndexes);
    run.becomes('a', { log: [1, 1, 1], commitIndex: 3 });
    for (const index of [1, 2, 3]) run.applies('a', entry(index, 1));
    run.watch.snapshotPlaced?.('a', 2, '');
    expect(run.starts('a', { base: logBase(2, 1), commitIndex: 2 })).toBeUndefined();
    expect(run.becomes('a', { log: [1], commitIndex: 3 })).toBeUndefined();
    expect(run.applies('a', entry(3, 1))).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a server applied entries after its snapshot': 1 });
  });
});

const otherEntry = members(['a', 'b', 'x']);

describe('Configuration Follows the Log', () => {
  const changed = { configuration: configuration(1, otherEntry) };

  it('breaks when a server does not use the latest configuration in its log', () => {
    const run = new ScriptedDiskRun(configurationFollowsTheLog);
    expect(run.writes('a', { entries: [configurationEntry(1, 1, otherEntry)] })).toContain(
      'of its log',
    );
  });

  it('breaks when a server keeps using a configuration that was overwritten', () => {
    const run = new ScriptedDiskRun(configurationFollowsTheLog);
    run.writes('a', { entries: [configurationEntry(1, 1, otherEntry)] });
    expect(run.steps('a', changed)).toBeUndefined();
    expect(run.writes('a', { from: 1, entries: [2] })).toContain('not that of its snapshot');
  });

  it('breaks when the configuration in use differs from the entry at its index', () => {
    const run = new ScriptedDiskRun(configurationFollowsTheLog);
    run.writes('a', { entries: [configurationEntry(1, 1, otherEntry)] });
    const wrong = { configuration: configuration(1, members(['a'])) };
    expect(run.steps('a', wrong)).toContain('entry 1');
  });
});

/** A log entry with command `sequence` of session 2. */
function command(index: number, sequence: number, firstUnacknowledged = 1): Entry {
  const bytes = new Uint8Array(0);
  const fields = { ...proposal('command', bytes), sessionId: 2, sequence, firstUnacknowledged };
  return { ...fields, index, term: 1, stampMs: index };
}

function answered(index: number): Applied['outcome'] {
  return { type: 'answered', answer: { index, threw: false, bytes: new Uint8Array(0) } };
}

const expired = { type: 'expired', reason: 'gone' } as const;

/** Returns a run in which session 2 is open. */
function runWithSession(): ScriptedRun {
  const run = new ScriptedRun(sessionsFollowTheLog);
  run.applies('a', entry(2, 1, undefined, 'openSession'));
  return run;
}

describe('Sessions Follow the Log', () => {
  it('breaks when a duplicate gets a different result than the original command', () => {
    const run = runWithSession();
    expect(run.applies('a', command(3, 1), answered(3))).toBeUndefined();
    expect(run.applies('a', command(4, 1), answered(4))).toContain('where the log says 3');
  });

  it('breaks when a fresh command is not applied', () => {
    expect(runWithSession().applies('a', command(3, 1), answered(2))).toContain(
      'where the log says 3',
    );
    const forgotten = { type: 'unknown', reason: 'not waited for' } as const;
    expect(runWithSession().applies('a', command(3, 1), forgotten)).toContain('got unknown');
  });

  it('breaks when a command of an unknown or closed session is applied', () => {
    const run = new ScriptedRun(sessionsFollowTheLog);
    expect(run.applies('a', command(3, 1), answered(3))).toContain('the log says expired');
    const closed = runWithSession();
    closed.applies('a', { ...entry(3, 1, undefined, 'closeSession'), sessionId: 2 });
    expect(closed.applies('a', command(4, 1), answered(4))).toContain('the log says expired');
  });

  it('breaks when a command revives an expired session', () => {
    const run = runWithSession();
    expect(run.applies('a', command(3, 1), expired)).toBeUndefined();
    expect(run.applies('a', command(4, 1), answered(4))).toContain('the log says expired');
  });

  it('breaks when a session expires before a less recently used one', () => {
    const run = runWithSession();
    run.applies('a', entry(3, 1, undefined, 'openSession'));
    expect(run.applies('a', { ...command(4, 1), sessionId: 3 }, expired)).toBeUndefined();
    expect(run.applies('a', command(5, 1), answered(5))).toContain('the log says expired');
  });

  it('breaks when an acknowledged command is applied again', () => {
    const run = runWithSession();
    run.applies('a', command(3, 1), answered(3));
    expect(run.applies('a', command(4, 2, 2), answered(4))).toBeUndefined();
    expect(run.applies('a', command(5, 1), answered(5))).toContain('the log says unknown');
  });

  it('breaks when a command beyond the sequence window is applied', () => {
    expect(runWithSession().applies('a', command(3, 257), answered(3))).toContain(
      'the log says notDone',
    );
    expect(runWithSession().applies('a', command(3, 256), answered(3))).toBeUndefined();
  });

  it('checks each entry once, on the first server that applies it', () => {
    const run = runWithSession();
    expect(run.applies('b', entry(2, 1, undefined, 'openSession'))).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'a session was opened': 1 });
  });
});

describe('these invariants', () => {
  it('start each run with fresh counters', () => {
    for (const law of [
      equalState,
      monotonicIndexes,
      configurationFollowsTheLog,
      sessionsFollowTheLog,
    ]) {
      expect(law.sentence).toMatch(/^[A-Z].*\.$/u);
      expect(Object.values(law.watch().sometimes).every((count) => count === 0)).toBe(true);
    }
  });
});
