import { describe, expect, it } from 'vitest';
import { freeLabelX, type Segment } from './labelRoom.js';

describe('a label in the diagram of a run', () => {
  const label = { x: 100, width: 40, top: 10, bottom: 20 };
  const vertical = (x: number): Segment => ({ x1: x, y1: 0, x2: x, y2: 50 });

  it('keeps its preferred position if no line crosses it', () => {
    expect(freeLabelX([], label)).toBe(100);
    const above: Segment = { x1: 110, y1: 0, x2: 110, y2: 9 };
    expect(freeLabelX([above, vertical(90), vertical(150)], label)).toBe(100);
  });

  it('moves past all lines that would cross it', () => {
    expect(freeLabelX([vertical(130), vertical(102)], label)).toBe(134);
    const slanted: Segment = { x1: 100, y1: 0, x2: 150, y2: 50 };
    expect(freeLabelX([slanted], label)).toBe(124); // where the line leaves the label's strip
  });

  it('keeps its preferred position if it would have to move too far', () => {
    const denseLines = Array.from({ length: 20 }, (_, n) => vertical(100 + 20 * n));
    expect(freeLabelX(denseLines, label)).toBe(100);
  });
});
