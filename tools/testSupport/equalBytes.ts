/** Makes `toEqual` compare byte arrays natively. Vitest itself takes seconds for one megabyte. */
import { Buffer } from 'node:buffer';
import { expect } from 'vitest';

/** Returns true for equal bytes, and leaves every other case to vitest. */
function areEqualBytes(a: unknown, b: unknown): true | undefined {
  const areSameType =
    a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor;
  return (areSameType && Buffer.compare(a, b) === 0) || undefined;
}

expect.addEqualityTesters([areEqualBytes]);
