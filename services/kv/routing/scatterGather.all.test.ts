import { expect, it, vi } from 'vitest';
import type { PortOutcome } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';

const commandOf = (opcode: number, ...words: string[]) =>
  encodeCommand(opcode, 0, ...words.map((word) => latin1Bytes(word)));

/** The keys are in the slots 3300 and 15495. */
function setUp() {
  const delayMs = vi.fn(() => 1);
  const groups = new MovingGroups(['source', 'destination', 'local'], delayMs);
  const port = groups.process(['local']);
  for (const key of ['a', 'b']) port.execute(commandOf(operation.append, key, 'x'), () => {});
  groups.clock.advance(100);
  delayMs.mockClear();
  const replies: string[] = [];
  const record = (outcome: PortOutcome) =>
    void replies.push(outcome.type === 'done' ? latin1(outcome.value) : outcome.type);
  // Each request delays two messages.
  return { groups, port, replies, record, requestCount: () => delayMs.mock.calls.length / 2 };
}

it.each([
  ['KEYS', 'query', commandOf(operation.keys, '*'), /\$a.*\$b|\$b.*\$a/su],
  ['FLUSHALL', 'execute', commandOf(operation.clear), /^\+OK$/u],
] as const)('backs off while %s waits for a move of a remote group', (_, kind, command, reply) => {
  const { groups, port, replies, record, requestCount } = setUp();
  groups.move('source', 'destination', { first: 2_000, last: 9_999 }, 300);
  port[kind](command, record);
  groups.clock.advance(500);
  expect(replies).toEqual([expect.stringMatching(reply)]);
  expect(requestCount()).toBeLessThan(300);
  const keyCounts = groups.groups.map(({ keyCount }) => keyCount);
  expect(keyCounts).toEqual(kind === 'query' ? [1, 1, 0] : [0, 0, 0]);
});

it('does not wait for each move of a rebalance in turn', () => {
  const { groups, port, replies, record } = setUp();
  for (let first = 0; first < 640; first += 64) {
    groups.move('source', 'destination', { first, last: first + 63 }, 50);
    if (first === 0) port.query(commandOf(operation.count), record);
    groups.clock.advance(51);
  }
  expect(replies).toEqual([':2']);
});
