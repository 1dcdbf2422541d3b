import { describe, expect, it } from 'vitest';
import { truncate } from '../../sim/analysis/truncate.js';
import { freeLabelX, type LineSegment, Scale } from './shapes.js';
import { escapeXml } from './svgText.js';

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
    expect(escapeXml('<a href="x">&')).toBe('&lt;a href=&quot;x&quot;&gt;&amp;');
  });

  it('replaces forbidden characters, and keeps line breaks and surrogate pairs', () => {
    expect(escapeXml('\0\x1b\uffff\ud800 \n\t😀')).toBe('???? \n\t😀');
    expect(truncate('a😀b', 2)).toBe('a...');
  });
});

describe('a label in the diagram of a run', () => {
  const label = { x: 100, width: 40, top: 10, bottom: 20 };
  const vertical = (x: number): LineSegment => ({ x1: x, y1: 0, x2: x, y2: 50 });

  it('keeps its preferred position if no line crosses it', () => {
    expect(freeLabelX([], label)).toBe(100);
    const above: LineSegment = { x1: 110, y1: 0, x2: 110, y2: 9 };
    expect(freeLabelX([above, vertical(90), vertical(150)], label)).toBe(100);
  });

  it('moves past all lines that would cross it', () => {
    expect(freeLabelX([vertical(130), vertical(102)], label)).toBe(134);
    const slanted: LineSegment = { x1: 100, y1: 0, x2: 150, y2: 50 };
    expect(freeLabelX([slanted], label)).toBe(124); // where the line leaves the label's strip
  });

  it('keeps its preferred position if it would have to move too far', () => {
    const denseLines = Array.from({ length: 20 }, (_, n) => vertical(100 + 20 * n));
    expect(freeLabelX(denseLines, label)).toBe(100);
  });
});
