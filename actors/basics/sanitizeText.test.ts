import { describe, expect, it } from 'vitest';
import { oneLine, quoted } from './sanitizeText.js';

describe('oneLine', () => {
  it('keeps printable characters in any script', () => {
    expect(oneLine('Größe 10 kB, 東京')).toBe('Größe 10 kB, 東京');
  });

  it('replaces line breaks, control characters and direction overrides', () => {
    expect(oneLine('a\nb\r\tc\u001b[2J\u2028\u0085\u202e\u0000')).toBe('a?b??c?[2J????');
  });

  it('truncates long text', () => {
    expect(oneLine('abc', 3)).toBe('abc');
    expect(oneLine('abcdef', 3)).toBe('abc...');
    expect(quoted('x'.repeat(1000))).toHaveLength(64 + 3 + 2);
  });
});
