/** Tests of the Confirmed Reads invariant. */
import { describe, expect, it } from 'vitest';
import type { Leadership } from '../../../machines/state/leadership.js';
import { defaultSettings } from '../../../machines/state/settings.js';
import {
  appendEntries,
  appended,
  conflicted,
  timeoutNow,
} from '../../../testSupport/charts/script.js';
import { ScriptedDiskRun } from '../../../testSupport/runs/scriptedDiskRun.js';
import { readsAreConfirmed } from './readsAreConfirmed.js';

const leadership = { progress: {} } as unknown as Leadership;
const confirmation = { type: 'confirmReads', batch: 1, readIndex: 4 } as const;

/** Three servers. Server `a` leads in term 2. */
class ReadRun extends ScriptedDiskRun {
  constructor(leaseReads = false) {
    super(readsAreConfirmed);
    for (const id of ['a', 'b', 'c']) this.starts(id, { term: 2 });
    const settings = { ...defaultSettings, leaseReads };
    this.steps('a', { leadership, settings, commitIndex: 4 });
  }

  requestsRead(atMs: number): this {
    expect(this.steps('a', {}, { type: 'ReadRequest', batch: 1, atMs })).toBeUndefined();
    return this;
  }

  /** A follower receives the message that `a` sent at `sentMs`. */
  receives(id: string, sentMs: number): this {
    this.steps(id, {}, { ...appendEntries({ from: 'a', term: 2 }), sentMs });
    return this;
  }

  /** The follower's response arrives, and `a` confirms the read. */
  confirms(from: string, sentMs: number, atMs = sentMs): string | undefined {
    const event = { ...appended({ from, term: 2, match: 4 }), sentMs, atMs };
    return this.steps('a', {}, event, [confirmation]);
  }
}

describe('Confirmed Reads', () => {
  it('holds if a majority has acknowledged a message sent after the read', () => {
    expect(new ReadRun().requestsRead(100.5).receives('b', 100).confirms('b', 100)).toBeUndefined();
  });

  it('breaks if the message was sent earlier, or was never received', () => {
    const noQuorum = /no majority has acknowledged a later message/u;
    expect(new ReadRun().requestsRead(100).receives('b', 99).confirms('b', 99)).toMatch(noQuorum);
    expect(new ReadRun().requestsRead(100).receives('b', 99).confirms('b', 100)).toMatch(noQuorum);
  });

  it('breaks if the response is to a message of an older term', () => {
    const run = new ReadRun().requestsRead(100);
    run.steps('b', {}, { ...appendEntries({ from: 'a', term: 1 }), sentMs: 150 });
    const refusal = conflicted({
      from: 'b',
      term: 2,
      prevIndex: 4,
      conflictTerm: 0,
      conflictIndex: 1,
    });
    const violation = run.steps('a', {}, { ...refusal, sentMs: 150 }, [confirmation]);
    expect(violation).toMatch(/no majority/u);
  });

  it('breaks if the read index is stale, or a newer leader was elected', () => {
    const behind = new ReadRun();
    behind.steps('c', { commitIndex: 5 });
    expect(behind.requestsRead(100).receives('b', 100).confirms('b', 100)).toMatch(
      /5 was committed/u,
    );
    const deposed = new ReadRun();
    deposed.steps('c', { leadership, currentTerm: 3 });
    expect(deposed.requestsRead(100).receives('b', 100).confirms('b', 100)).toMatch(
      /elected in term 3/u,
    );
  });

  it('holds under a lease until it expires or TimeoutNow is sent', () => {
    const leased = () => new ReadRun(true).receives('b', 100);
    const readAt = (run: ReadRun, atMs: number) => {
      run.steps('a', {}, { ...appended({ from: 'b', term: 2, match: 4 }), sentMs: 100 });
      return run.steps('a', {}, { type: 'ReadRequest', batch: 1, atMs }, [confirmation]);
    };
    expect(readAt(leased(), 279)).toBeUndefined();
    expect(readAt(leased(), 281)).toMatch(/in the last 180 ms/u);
    const transferring = leased();
    transferring.steps('a', {}, undefined, [
      { type: 'send', to: 'c', message: timeoutNow({ from: 'a', term: 2 }), awaits: 0 },
    ]);
    expect(readAt(transferring, 150)).toMatch(/after it sent TimeoutNow/u);
  });
});
