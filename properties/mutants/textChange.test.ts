import { describe, expect, it } from 'vitest';
import { changeText } from './textChange.js';

const file = 'machines/some.ts';

describe('a text change', () => {
  it('replaces text that occurs exactly once', () => {
    const changed = changeText('a + b; a + c;', { file, find: 'a + c', replace: 'c' });
    expect(changed).toBe('a + b; c;');
  });

  it('ignores line breaks and indentation', () => {
    const change = { file, find: 'if (a) return b(c);', replace: 'x;' };
    expect(changeText('if (a)\n    return b(\n      c);', change)).toBe('x;');
  });

  it('requires whitespace between two words', () => {
    const change = { file, find: 'return a', replace: '' };
    expect(() => changeText('returna', change)).toThrow(RangeError);
  });

  it.each([
    ['a;', 0],
    ['b; b;', 2],
  ])('is rejected unless it matches exactly once: in "%s"', (text, count) => {
    const change = { file, find: 'b', replace: 'c' };
    const message = `${file}: expected exactly one match of "b", found ${count}`;
    expect(() => changeText(text, change)).toThrow(message);
  });

  it('inserts the replacement literally', () => {
    expect(changeText('a', { file, find: 'a', replace: '$& $1' })).toBe('$& $1');
  });
});
