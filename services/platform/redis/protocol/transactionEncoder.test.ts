/** Encoders that are used concurrently, and again after `encode`, must not share pooled buffers. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CommandReader } from './commandEncoding.js';
import { TransactionEncoder } from './transactionEncoder.js';

/** Command lengths. With its length prefix, 1,022 bytes exactly fills the pooled buffer. */
const length = fc.constantFrom(0, 1, 100, 510, 1_022, 3_000);
const step = fc.record({ encoderIndex: fc.nat(2), length, isEnd: fc.boolean() });

/** Describes each command of a transaction by its length and first byte. */
function commandsIn(command: Uint8Array): string[] {
  const reader = new CommandReader(command);
  expect(reader.varint()).toBe(0);
  const commands: string[] = [];
  while (reader.hasMore) {
    const field = reader.field();
    expect(field.every((byte) => byte === field[0])).toBe(true);
    commands.push(`${field.length} of ${field[0]}`);
  }
  return commands;
}

it('keeps the commands of interleaved encoders separate', async () => {
  const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const builders = [0, 1, 2].map(() => ({
      bytes: new TransactionEncoder(),
      added: [] as string[],
    }));
    const encoded: { command: Uint8Array; added: readonly string[] }[] = [];
    for (const [index, { encoderIndex, length, isEnd }] of steps.entries()) {
      const { bytes, added } = builders[encoderIndex]!;
      bytes.add(new Uint8Array(length).fill(index + 1));
      added.push(`${length} of ${length === 0 ? undefined : index + 1}`);
      if (isEnd) encoded.push({ command: bytes.encode([]).command, added: [...added] });
    }
    for (const { command, added } of encoded) expect(commandsIn(command)).toEqual(added);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
