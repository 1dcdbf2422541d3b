import { describe, expect, it } from 'vitest';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { describeStoreCommand } from './describeCommand.js';
import { operation } from './kvCommand.js';

const encode = (opcode: number, ...words: readonly string[]) =>
  commandFromFields(opcode, 0, words.map(latin1Bytes));
const set = encode(operation.set, 'a\nb', 'secret');

describe('the description of a command', () => {
  it('has its first keys, and no values', () => {
    expect(describeStoreCommand(set)).toBe('set "a?b"');
    expect(describeStoreCommand(encode(operation.remove, 'a', 'b', 'c', 'd', 'e'))).toBe(
      'remove "a", "b", "c" and 2 more',
    );
    expect(describeStoreCommand(encode(operation.clear))).toBe('clear');
  });

  it('names the commands of a batch, and of a transaction across groups', () => {
    const batch = commandFromFields(operation.batch, 0, [set, set]);
    expect(describeStoreCommand(batch)).toBe('batch of set "a?b"; set "a?b"');
    const step = slotCodec.transactions!.order({ order: 'run', commands: [set] });
    expect(describeStoreCommand(step)).toBe('step "run" of a transaction across groups: set "a?b"');
  });
});
