import { describe, expect, it } from 'vitest';
import { heartbeatOf } from '../../testSupport/stores.fixture.js';
import { Rejection } from '../rejection.js';
import { parseSystemCommand } from '../systemCommand.js';
import { fromStored, isClientCall, toStored } from './commandCodec.js';
import { resolveAddress } from './instanceCommand.js';

describe('a system command', () => {
  const command = { kind: 'check', index: 7, digest: 'ab' } as const;

  it('is stored with the keys, and in the order, that every release writes', () => {
    expect(JSON.stringify(toStored(command))).toBe('{"duty":"check","index":7,"digest":"ab"}');
    expect(fromStored(toStored(command))).toEqual(command);
  });

  it('gets its kind from the stored key alone', () => {
    expect(parseSystemCommand({ kind: 'forget', machine: 'm', key: 'k' })).toBeUndefined();
    expect(parseSystemCommand({ duty: 'flush', kind: 'forget' })).toEqual({ kind: 'flush' });
  });

  it('is no call of a client if an operator asks for the same operation', () => {
    const instance = { machine: 'm', key: 'k' };
    expect(isClientCall(toStored({ kind: 'retry', ...instance }))).toBe(true);
    expect(isClientCall(toStored({ kind: 'repair', operation: 'retry', ...instance }))).toBe(false);
  });

  it('is quoted in its stored form if it is invalid, because the text is the result', () => {
    expect(() => parseSystemCommand({ duty: 'claim' })).toThrow('command: {"duty":"claim"}');
  });
});

const listOf = (length: number, item: unknown): unknown[] => Array(length).fill(item);
const [claim, assignment] = [
  { number: 1, token: 1 },
  { number: 1, replaces: 0, worker: 'w'.repeat(256), leaseMs: 3_600_000 },
];
const message = { from: 'm/a', to: 'm/b', event: '{}', number: 1 };

it.each<[string, object, object]>([
  ['claim', { numbers: [0] }, { numbers: [-1] }],
  ['settle', claim, { number: 0.5, token: '1' }],
  ['stable', claim, { number: null, token: null }],
  ['settleAll', { outcomes: listOf(256, claim) }, { outcomes: listOf(257, claim) }],
  ['begin', { claims: listOf(256, claim) }, { claims: listOf(257, claim) }],
  ['assign', { assignments: listOf(256, assignment) }, { assignments: listOf(257, assignment) }],
  ['assign', { assignments: [] }, { assignments: [{ ...assignment, leaseMs: 3_600_001 }] }],
  [
    'heartbeat',
    heartbeatOf('w', { leaseMs: 3_600_000, keys: ['k'] }),
    {
      worker: 'w'.repeat(257),
      leaseMs: 3_600_001,
      keys: [1],
      activities: { m: 1 },
      charts: 1,
      startedAtMs: '',
    },
  ],
  ['report', { ...claim, after: 0, reports: [] }, { after: -1, reports: {} }],
  [
    'send',
    { events: listOf(256, {}), id: 'i'.repeat(256), start: {} },
    { events: listOf(257, {}), id: 'i'.repeat(257), start: null },
  ],
  ['batch', { commands: listOf(256, {}) }, { commands: listOf(257, {}) }],
  ['deliverExtended', { messages: [message] }, { messages: [{ ...message, event: {} }] }],
  ['delivered', { watermarks: [[1, 2, 3]] }, { watermarks: [[1, 2]] }],
  ['erase', { machine: 'm', key: 'k' }, { machine: 1, key: 1 }],
  ['purge', {}, { resultsUntil: -1 }],
  ['expireIds', { keptMs: 0, count: 0 }, { keptMs: -1, count: null }],
  ['results', { index: 1, entries: [[]] }, { index: null, entries: [1] }],
  ['slowSteps', { index: 1, silenceMs: 1 }, { index: null, silenceMs: null }],
  ['seal', { index: 1, entries: [''] }, { index: null }],
  ['check', { index: 1, digest: '' }, { index: null, digest: 1 }],
  ['upgrade', { release: 1 }, { release: 0 }],
  ['repair', { operation: 'pause' }, { operation: 'other', id: '' }],
])(
  'the command %s is valid at its limits, and not with any one wrong field',
  (kind, valid, wrong) => {
    const stored = toStored({ kind, ...valid });
    expect(parseSystemCommand(stored)).toEqual({ kind, ...valid });
    for (const [name, value] of Object.entries(wrong))
      expect(() => parseSystemCommand({ ...stored, [name]: value })).toThrow(Rejection);
  },
);

it('a wrong start has the text by which clients recognize it', () => {
  expect(() => parseSystemCommand({ duty: 'send', events: [], start: 1 })).toThrow(
    'start must be an object',
  );
});

it('a key has 1 to 1,024 characters', () => {
  const resolve = (length: number) =>
    resolveAddress({ machine: 'm', key: 'k'.repeat(length) }, new Map([['m', 1]]));
  for (const length of [1, 1_024]) expect(resolve(length).key).toHaveLength(length);
  for (const length of [0, 1_025]) expect(() => resolve(length)).toThrow('a key must be');
});
