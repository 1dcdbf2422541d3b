import { describe, expect, it } from 'vitest';
import { Scale } from './scale.js';
import { text } from './svgText.js';

describe('a scale', () => {
  const scale = new Scale({ from: 100, to: 300, left: 50, right: 450 });

  it('maps times linearly, and clamps those outside its range', () => {
    expect([100, 200, 300, 0, 900].map((ms) => scale.x(ms))).toEqual([50, 250, 450, 50, 450]);
  });

  it('has ticks at round times', () => {
    expect(scale.ticks()).toEqual([
      { x: 50, label: '100 ms' },
      { x: 250, label: '200 ms' },
      { x: 450, label: '300 ms' },
    ]);
    const zoomed = new Scale({ from: 0.1, to: 0.35, left: 0, right: 500 });
    expect(zoomed.ticks().map(({ label }) => label)).toEqual(['0.1 ms', '0.2 ms', '0.3 ms']);
  });
});

describe('markup escaping', () => {
  it('escapes text for elements and attributes', () => {
    expect(text('<a href="x">&')).toBe('&lt;a href=&quot;x&quot;&gt;&amp;');
  });
});
