import { expect, it } from 'vitest';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { operation } from '../store/kvCommand.js';
import { crossGroupLimitError } from './crossGroupLimits.js';

const key = latin1Bytes('k');
const command = (opcode: number, count: number) =>
  commandFromFields(
    opcode,
    0,
    Array.from({ length: count }, () => key),
  );
const errorOf = (bytes: Uint8Array) => latin1(crossGroupLimitError(bytes) ?? new Uint8Array(0));

function exec(queued: Uint8Array, count: number): Uint8Array {
  const encoder = new TransactionEncoder();
  for (let index = 0; index < count; index++) encoder.add(queued);
  return encoder.encode([]).command;
}

it('allows 200,000 keys, and 50,000 commands in a transaction', () => {
  expect(errorOf(command(operation.setAll, 400_000))).toBe('');
  expect(errorOf(command(operation.remove, 200_001))).toContain('at most 200000 keys');
  expect(errorOf(exec(command(operation.get, 1), 50_000))).toBe('');
  expect(errorOf(exec(command(operation.get, 1), 50_001))).toContain('at most 50000 commands');
  expect(errorOf(exec(command(operation.remove, 70_000), 3))).toContain('at most 200000 keys');
});
