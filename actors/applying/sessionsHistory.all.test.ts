/** Property tests of the session table over random histories. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteFeed } from '../wire/incrementalParser.js';
import { resultOverheadBytes, type SessionSnapshot, SessionTable } from './sessions.js';
import { decodeSessions, encodeSessions } from './sessionsFormat.js';

function encoded(frozen: readonly SessionSnapshot[]): Uint8Array {
  return Buffer.concat([...encodeSessions(frozen)]);
}

function decoded(snapshot: Uint8Array): readonly SessionSnapshot[] {
  const feed = new ByteFeed(decodeSessions());
  feed.push(snapshot);
  return feed.result!;
}

/** One operation on the table. */
interface Step {
  readonly kind: 'open' | 'close' | 'command' | 'freeze' | 'restore';
  readonly session: number;
  readonly sequence: number;
  readonly firstUnacknowledged: number;
  readonly afterMs: number;
  readonly answer: Uint8Array;
}

const steps = fc.array(
  fc.record<Step>({
    kind: fc.constantFrom(
      'open',
      'close',
      ...Array<'command'>(8).fill('command'),
      'freeze',
      'restore',
    ),
    session: fc.nat(4),
    sequence: fc.nat(9),
    firstUnacknowledged: fc.nat(6),
    afterMs: fc.nat(12),
    answer: fc.uint8Array({ maxLength: 40 }),
  }),
  { maxLength: 80, size: 'max' },
);

describe('the session table under random operations', () => {
  const limits = {
    sessionsMax: 3,
    sessionExpiryMs: 100,
    answerBytesMax: 6 * resultOverheadBytes,
    requestsInFlightMax: 4,
  };

  it('deduplicates, respects its limits, and keeps frozen views unchanged', async () => {
    const seen = new Set<string>();
    const check = (history: readonly Step[]) => {
      let sessions = new SessionTable([], limits);
      let stampMs = 0;
      const opened: number[] = [];
      const applied = new Map<string, { index: number; threw: boolean; bytes: Uint8Array }>();
      const views: { frozen: readonly SessionSnapshot[]; bytes: Uint8Array }[] = [];
      for (const [position, step] of history.entries()) {
        const index = position + 1;
        stampMs += step.afterMs;
        const sessionId = opened[step.session % Math.max(1, opened.length)] ?? 99;
        const { kind, sequence, firstUnacknowledged, answer } = step;
        const entry = { index, stampMs, sessionId, sequence, firstUnacknowledged };
        if (kind === 'open') opened.push(index);
        if (kind === 'open') sessions.open(entry);
        if (kind === 'close') sessions.close(entry);
        if (kind === 'freeze' || kind === 'restore') {
          const frozen = sessions.freeze();
          views.push({ frozen, bytes: encoded(frozen) });
          if (kind === 'restore') sessions = new SessionTable(decoded(encoded(frozen)), limits);
        }
        if (kind !== 'command') continue;
        const decision = sessions.admit(entry);
        seen.add(decision.type);
        const key = `${sessionId}/${sequence}`;
        if (decision.type === 'answered') expect(decision.answer).toEqual(applied.get(key));
        if (decision.type !== 'fresh') continue;
        expect(applied.has(key)).toBe(false);
        const result = { threw: answer.length % 2 === 1, bytes: answer };
        applied.set(key, { index, ...result });
        sessions.cacheResult(entry, result);
        expect(sessions.size).toBeLessThanOrEqual(limits.sessionsMax);
        expect(sessions.answerBytes).toBeLessThanOrEqual(limits.answerBytesMax);
      }
      for (const view of views) expect(encoded(view.frozen)).toEqual(view.bytes);
    };
    await fc.assert(fc.property(steps, check), { seed: 1, numRuns: 300 });
    expect([...seen].sort()).toEqual(['answered', 'expired', 'forgotten', 'fresh', 'tooFar']);
  });

  it('is the same after restores as after applying the whole log', async () => {
    const check = (history: readonly Step[]) => {
      let restoring = new SessionTable([], limits);
      const uninterrupted = new SessionTable([], limits);
      let stampMs = 0;
      for (const [position, step] of history.entries()) {
        stampMs += step.afterMs;
        const { sequence, firstUnacknowledged, answer } = step;
        const entry = {
          index: position + 1,
          stampMs,
          sessionId: step.session,
          sequence,
          firstUnacknowledged,
        };
        if (step.kind === 'restore')
          restoring = new SessionTable(decoded(encoded(restoring.freeze())), limits);
        for (const sessions of [uninterrupted, restoring]) {
          if (step.kind === 'open') sessions.open(entry);
          if (step.kind === 'close') sessions.close(entry);
          if (step.kind !== 'command' || sessions.admit(entry).type !== 'fresh') continue;
          sessions.cacheResult(entry, { threw: false, bytes: answer });
        }
        expect(encoded(restoring.freeze())).toEqual(encoded(uninterrupted.freeze()));
        expect(restoring.answerBytes).toBe(uninterrupted.answerBytes);
      }
    };
    await fc.assert(fc.property(steps, check), { seed: 1, numRuns: 100 });
  });
});
