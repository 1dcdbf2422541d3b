import { describe, expect, it } from 'vitest';
import { applyTextChange } from './sourceReplacement.js';

const file = 'machines/some.ts';

describe('a text change', () => {
  it('replaces text that occurs exactly once', () => {
    const changed = applyTextChange('a + b; a + c;', { file, find: 'a + c', replace: 'c' });
    expect(changed).toBe('a + b; c;');
  });

  it('ignores line breaks and indentation', () => {
    const change = { file, find: 'if (a) return b(c);', replace: 'x;' };
    expect(applyTextChange('if (a)\n    return b(\n      c);', change)).toBe('x;');
  });

  it('requires whitespace between two words', () => {
    const change = { file, find: 'return a', replace: '' };
    expect(() => applyTextChange('returna', change)).toThrow(RangeError);
  });

  it.each([
    ['a;', 0],
    ['b; b;', 2],
  ])('is rejected unless it matches exactly once: in "%s"', (text, count) => {
    const change = { file, find: 'b', replace: 'c' };
    const message = `${file}: expected exactly one match of "b", found ${count}`;
    expect(() => applyTextChange(text, change)).toThrow(message);
  });

  it('inserts the replacement literally', () => {
    expect(applyTextChange('a', { file, find: 'a', replace: '$& $1' })).toBe('$& $1');
  });
});
