/** Tests of the Confirmed Reads invariant. */
import { describe, expect, it } from 'vitest';
import type { Leadership } from '../../../machines/leadership.js';
import { defaultSettings } from '../../../machines/settings.js';
import { appendEntries, appended, conflicted, timeoutNow } from '../../support/script.js';
import { WritingRun } from '../../support/writingRun.js';
import { readsAreConfirmed } from './readsAreConfirmed.js';

const leadership = { progress: {} } as unknown as Leadership;
const answer = { type: 'confirmReads', batch: 1, readIndex: 4 } as const;

/** Three servers. Server `a` leads in term 2. */
class Reading extends WritingRun {
  constructor(leaseReads = false) {
    super(readsAreConfirmed);
    for (const id of ['a', 'b', 'c']) this.starts(id, { term: 2 });
    const settings = { ...defaultSettings, leaseReads };
    this.steps('a', { leadership, settings, commitIndex: 4 });
  }

  asks(atMs: number): this {
    expect(this.steps('a', {}, { type: 'ReadRequest', batch: 1, atMs })).toBeUndefined();
    return this;
  }

  /** A follower receives the message that `a` sent at `sentMs`. */
  hears(id: string, sentMs: number): this {
    this.steps(id, {}, { ...appendEntries({ from: 'a', term: 2 }), sentMs });
    return this;
  }

  /** The follower's response arrives, and `a` confirms the read. */
  confirms(from: string, sentMs: number, atMs = sentMs): string | undefined {
    const event = { ...appended({ from, term: 2, match: 4 }), sentMs, atMs };
    return this.steps('a', {}, event, [answer]);
  }
}

describe('Confirmed Reads', () => {
  it('holds if a majority has acknowledged a message sent after the read', () => {
    expect(new Reading().asks(100.5).hears('b', 100).confirms('b', 100)).toBeUndefined();
  });

  it('breaks if the message was sent earlier, or was never received', () => {
    const since = /no majority has acknowledged a later message/u;
    expect(new Reading().asks(100).hears('b', 99).confirms('b', 99)).toMatch(since);
    expect(new Reading().asks(100).hears('b', 99).confirms('b', 100)).toMatch(since);
  });

  it('breaks if the response is to a message of an older term', () => {
    const run = new Reading().asks(100);
    run.steps('b', {}, { ...appendEntries({ from: 'a', term: 1 }), sentMs: 150 });
    const refusal = conflicted({
      from: 'b',
      term: 2,
      prevIndex: 4,
      conflictTerm: 0,
      conflictIndex: 1,
    });
    const broken = run.steps('a', {}, { ...refusal, sentMs: 150 }, [answer]);
    expect(broken).toMatch(/no majority/u);
  });

  it('breaks if the read index is stale, or a newer leader was elected', () => {
    const behind = new Reading();
    behind.steps('c', { commitIndex: 5 });
    expect(behind.asks(100).hears('b', 100).confirms('b', 100)).toMatch(/5 was committed/u);
    const deposed = new Reading();
    deposed.steps('c', { leadership, currentTerm: 3 });
    expect(deposed.asks(100).hears('b', 100).confirms('b', 100)).toMatch(/elected in term 3/u);
  });

  it('holds under a lease until it expires or TimeoutNow is sent', () => {
    const leased = () => new Reading(true).hears('b', 100);
    const asked = (run: Reading, atMs: number) => {
      run.steps('a', {}, { ...appended({ from: 'b', term: 2, match: 4 }), sentMs: 100 });
      return run.steps('a', {}, { type: 'ReadRequest', batch: 1, atMs }, [answer]);
    };
    expect(asked(leased(), 279)).toBeUndefined();
    expect(asked(leased(), 281)).toMatch(/in the last 180 ms/u);
    const told = leased();
    told.steps('a', {}, undefined, [
      { type: 'send', to: 'c', message: timeoutNow({ from: 'a', term: 2 }), awaits: 0 },
    ]);
    expect(asked(told, 150)).toMatch(/after it sent TimeoutNow/u);
  });
});
