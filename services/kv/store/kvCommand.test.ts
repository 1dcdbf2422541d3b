import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { allocateCommand, reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { operation } from './kvCommand.js';

describe('opcodes', () => {
  const opcodes = [...Object.entries(operation), ...Object.entries(reservedOpcodes)];

  it('are unique, including the reserved ones', () => {
    const namesByOpcode = new Map<number, string[]>();
    for (const [name, opcode] of opcodes) {
      namesByOpcode.set(opcode, [...(namesByOpcode.get(opcode) ?? []), name]);
    }
    expect([...namesByOpcode].filter(([, names]) => names.length > 1)).toEqual([]);
  });

  it('fit in one byte', () => {
    expect(opcodes.filter(([, opcode]) => Uint8Array.of(opcode)[0] !== opcode)).toEqual([]);
  });

  it('reserve the opcode that the sharding layer chooses for its control commands', () => {
    const command = slotCodec.order({ order: 'end', move: 1, isTaken: true });
    expect(command[0]).toBe(reservedOpcodes.shardControl);
  });
});

describe('allocateCommand', () => {
  it('returns zeroed buffers that do not overlap, at any length', slow, () => {
    const buffers: Uint8Array[] = [];
    for (let n = 0; n < 2000; n++) {
      const bytes = allocateCommand((n * 37) % 5000);
      expect(bytes.length).toBe((n * 37) % 5000);
      expect(bytes.every((byte) => byte === 0)).toBe(true);
      bytes.fill(1 + (n % 255));
      buffers.push(bytes);
    }
    buffers.forEach((bytes, n) => {
      expect(bytes.every((byte) => byte === 1 + (n % 255))).toBe(true);
    });
  });
});
