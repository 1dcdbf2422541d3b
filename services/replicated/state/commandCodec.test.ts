import { describe, expect, it } from 'vitest';
import { parseSystemCommand } from '../activities/systemCommand.js';
import { fromStored, toStored } from './commandCodec.js';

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

  it('is quoted in its stored form if it is invalid, because the text is the result', () => {
    expect(() => parseSystemCommand({ duty: 'claim' })).toThrow('command: {"duty":"claim"}');
  });
});
