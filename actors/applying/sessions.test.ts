/** Tests deduplication, acknowledgement and eviction in the session table. */
import { describe, expect, it } from 'vitest';
import { resultOverheadBytes, type SessionLimits, SessionTable } from './sessions.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** Returns a session table, with helpers that assign consecutive log indexes. */
function createTable(limits: Partial<SessionLimits> = {}) {
  const sessions = new SessionTable([], limits);
  let index = 0;
  const entry = (stampMs: number) => ({ index: ++index, stampMs });
  return {
    sessions,
    open: (stampMs = 0): number => {
      sessions.open(entry(stampMs));
      return index;
    },
    close: (sessionId: number, stampMs = 0) => sessions.close({ sessionId, stampMs }),
    /** Submits a command. Returns the table's decision, or the cached result of a duplicate. */
    command: (sessionId: number, sequence: number, options: CommandOptions = {}): string => {
      const { firstUnacknowledged = 0, stampMs = 0, answer = 'ok', threw = false } = options;
      const command = { ...entry(stampMs), sessionId, sequence, firstUnacknowledged };
      const decision = sessions.admit(command);
      if (decision.type === 'answered') {
        const { index, threw: didThrow, bytes: cached } = decision.answer;
        return `${index}${didThrow ? ' threw' : ''} ${text(cached)}`;
      }
      if (decision.type === 'fresh') sessions.cacheResult(command, { threw, bytes: bytes(answer) });
      return decision.type;
    },
    ids: () => sessions.freeze().map(({ id }) => id),
  };
}

interface CommandOptions {
  readonly firstUnacknowledged?: number;
  readonly stampMs?: number;
  readonly answer?: string;
  readonly threw?: boolean;
}

describe('a session', () => {
  it('takes its id from the index of its openSession entry', () => {
    const { open, ids } = createTable();
    expect([open(), open()]).toEqual([1, 2]);
    expect(ids()).toEqual([1, 2]);
  });

  it('applies a command once, and returns the cached result for duplicates (§8)', () => {
    const { open, command } = createTable();
    const id = open();
    expect(command(id, 1, { answer: 'first' })).toBe('fresh');
    expect(command(id, 1, { answer: 'second' })).toBe('2 first');
    expect(command(id, 1)).toBe('2 first');
  });

  it('caches errors too', () => {
    const { open, command } = createTable();
    const id = open();
    command(id, 1, { answer: 'no such account', threw: true });
    expect(command(id, 1)).toBe('2 threw no such account');
  });

  it('accepts commands out of order', () => {
    const { open, command } = createTable();
    const id = open();
    for (const sequence of [3, 1, 256, 2]) expect(command(id, sequence)).toBe('fresh');
    for (const sequence of [1, 2, 3, 256]) expect(command(id, sequence)).toMatch(/ ok$/);
  });

  it('is independent of other sessions', () => {
    const { open, command } = createTable();
    const [first, second] = [open(), open()];
    expect(command(first, 1)).toBe('fresh');
    expect(command(second, 1)).toBe('fresh');
  });

  it('discards an acknowledged result, and never reapplies its command', () => {
    const { sessions, open, command } = createTable();
    const id = open();
    for (const sequence of [1, 2, 3]) command(id, sequence);
    expect(command(id, 4, { firstUnacknowledged: 3 })).toBe('fresh');
    expect(sessions.answerBytes).toBe(2 * ('ok'.length + resultOverheadBytes));
    expect([1, 2].map((sequence) => command(id, sequence))).toEqual(['forgotten', 'forgotten']);
    expect(command(id, 3)).toBe('4 ok');
  });

  it('ignores an older acknowledgement in a delayed entry', () => {
    const { open, command } = createTable();
    const id = open();
    command(id, 1);
    command(id, 2, { firstUnacknowledged: 2 });
    expect(command(id, 1, { firstUnacknowledged: 1 })).toBe('forgotten');
  });

  it('does not accept sequence 0', () => {
    const { open, command } = createTable();
    expect(command(open(), 0)).toBe('forgotten');
  });

  it('rejects a sequence 256 or more beyond firstUnacknowledged', () => {
    const { open, command } = createTable();
    const id = open();
    expect(command(id, 257)).toBe('tooFar');
    expect(command(id, 256)).toBe('fresh');
    expect(command(id, 257, { firstUnacknowledged: 2 })).toBe('fresh');
    expect(command(id, 258)).toBe('tooFar');
  });

  it('discards all results on an acknowledgement far beyond its window', () => {
    const { sessions, open, command } = createTable();
    const id = open();
    for (let sequence = 1; sequence <= 256; sequence++) command(id, sequence);
    expect(command(id, 9_000, { firstUnacknowledged: 9_000 })).toBe('fresh');
    expect(sessions.answerBytes).toBe('ok'.length + resultOverheadBytes);
  });

  it('expires when closed, and ignores a second close', () => {
    const { sessions, open, close, command } = createTable();
    const id = open();
    command(id, 1);
    close(id);
    close(id);
    expect(command(id, 1)).toBe('expired');
    expect([sessions.size, sessions.answerBytes]).toEqual([0, 0]);
  });

  it('copies the bytes of a result', () => {
    const { sessions, open } = createTable();
    const id = open();
    const command = { index: 2, stampMs: 0, sessionId: id, sequence: 1, firstUnacknowledged: 0 };
    const original = Buffer.from('kept');
    sessions.admit(command);
    sessions.cacheResult(command, { threw: false, bytes: original });
    original.fill(0);
    expect(sessions.admit(command)).toMatchObject({ answer: { bytes: bytes('kept') } });
  });

  it('throws on a second result for one command', () => {
    const { sessions, open, command } = createTable();
    command(open(), 1);
    const entry = { index: 3, sessionId: 1, sequence: 1 };
    const answer = { threw: false, bytes: bytes('other') };
    expect(() => sessions.cacheResult(entry, answer)).toThrow('Exactly Once');
    expect(() => sessions.cacheResult({ ...entry, sessionId: 9 }, answer)).toThrow('Exactly Once');
  });
});

describe('a full table', () => {
  it('expires idle sessions permanently', () => {
    const { open, command, ids } = createTable({ sessionExpiryMs: 100 });
    const [idle, busy] = [open(0), open(0)];
    command(busy, 1, { stampMs: 100 });
    expect(ids()).toEqual([idle, busy]);
    command(busy, 2, { stampMs: 101 });
    expect(ids()).toEqual([busy]);
    expect(command(idle, 1, { stampMs: 101 })).toBe('expired');
    expect(command(busy, 3, { stampMs: 202 })).toBe('expired');
    expect(ids()).toEqual([]);
  });

  it('also expires idle sessions on open and close', () => {
    const { open, close, ids } = createTable({ sessionExpiryMs: 100 });
    open(0);
    const second = open(101);
    expect(ids()).toEqual([second]);
    close(9, 202);
    expect(ids()).toEqual([]);
  });

  it('evicts the least recently used session', () => {
    const { open, command, ids } = createTable({ sessionsMax: 2 });
    const [first, second] = [open(), open()];
    command(first, 1);
    const third = open();
    expect(ids()).toEqual([first, third]);
    expect(command(second, 1)).toBe('expired');
  });

  it('counts a duplicate as use', () => {
    const { open, command, ids } = createTable({ sessionsMax: 2 });
    const first = open();
    command(first, 1);
    open();
    command(first, 1);
    const third = open();
    expect(ids()).toEqual([first, third]);
  });

  it('evicts whole sessions when the cached results are too large', () => {
    const answerBytesMax = 2 * (100 + resultOverheadBytes);
    const { sessions, open, command, ids } = createTable({ answerBytesMax });
    const [first, second, third] = [open(), open(), open()];
    const answer = 'x'.repeat(100);
    command(first, 1, { answer });
    command(second, 1, { answer });
    expect(ids()).toEqual([third, first, second]);
    command(second, 2, { answer: '' });
    expect(ids()).toEqual([second]);
    expect(command(second, 1)).toBe(`5 ${answer}`);
    expect(sessions.answerBytes).toBeLessThanOrEqual(answerBytesMax);
  });

  it('evicts a session whose own results exceed the limit', () => {
    const { sessions, open, command } = createTable({ answerBytesMax: 1_000 });
    const id = open();
    expect(command(id, 1, { answer: 'x'.repeat(1_000) })).toBe('fresh');
    expect(command(id, 1)).toBe('expired');
    expect([sessions.size, sessions.answerBytes]).toEqual([0, 0]);
  });

  it('has the documented default limits', () => {
    const { open, command, ids } = createTable();
    const first = open();
    for (let remaining = 4_095; remaining > 0; remaining--) open();
    expect(ids()).toHaveLength(4_096);
    open();
    expect(ids()).toHaveLength(4_096);
    expect(command(first, 1)).toBe('expired');
    const hourMs = 60 * 60 * 1000;
    expect(command(4_096, 1, { stampMs: hourMs })).toBe('fresh');
    expect(command(4_095, 1, { stampMs: hourMs + 1 })).toBe('expired');
  });
});

it('an erased result frees its bytes, and its command is not applied again', () => {
  const { sessions, open, command, ids } = createTable();
  const id = open();
  for (const sequence of [1, 2]) command(id, sequence);
  const [frozen] = sessions.freeze();
  sessions.eraseResults(2);
  expect(text(frozen!.answers.get(1)!.bytes)).toBe('ok');
  expect(sessions.answerBytes).toBe(2 * resultOverheadBytes + 2);
  expect([2, 3, 1].map((sequence) => command(id, sequence))).toEqual(['3 ok', 'fresh', 'expired']);
  expect([ids(), sessions.answerBytes]).toEqual([[], 0]);
});

it.each([
  [1, 0, 0, false],
  [2, 0, 100, true],
  [2, 0, 101, false],
  [2, 2, 0, true],
  [2, 3, 0, false],
  [4, 1, 0, true],
  [5, 1, 0, false],
])(
  'command %i, from %i at %i ms, is predicted to be fresh: %s',
  (sequence, firstUnacknowledged, stampMs, isFresh) => {
    const { sessions, open, command } = createTable({
      sessionExpiryMs: 100,
      requestsInFlightMax: 4,
    });
    const entry = { sessionId: open(), sequence, firstUnacknowledged, stampMs };
    command(entry.sessionId, 1);
    expect([
      sessions.isFresh(entry),
      command(entry.sessionId, sequence, entry) === 'fresh',
    ]).toEqual([isFresh, isFresh]);
  },
);
