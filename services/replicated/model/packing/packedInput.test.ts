import { expect, it } from 'vitest';
import { pack } from './pack.js';
import { PackedInput } from './packedInput.js';

it('decodes one copy, whose changes do not reach the command', () => {
  const packed = pack({ lines: [1], at: new Date(5) }, 'input');
  const input = new PackedInput(packed, 1);
  (input.value as { lines: number[] }).lines.push(2);
  expect(input.value).toEqual({ lines: [1, 2], at: new Date(5) });
  expect(new PackedInput(packed, 1).value).toEqual({ lines: [1], at: new Date(5) });
});
