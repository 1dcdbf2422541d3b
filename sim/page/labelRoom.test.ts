import { describe, expect, it } from 'vitest';
import { type Line, labelRoom } from './labelRoom.js';

describe('a label in the diagram of a run', () => {
  const label = { x: 100, width: 40, top: 10, bottom: 20 };
  const upright = (x: number): Line => ({ x1: x, y1: 0, x2: x, y2: 50 });

  it('keeps its preferred position if no line crosses it', () => {
    expect(labelRoom([], label)).toBe(100);
    const above: Line = { x1: 110, y1: 0, x2: 110, y2: 9 };
    expect(labelRoom([above, upright(90), upright(150)], label)).toBe(100);
  });

  it('moves past all lines that would cross it', () => {
    expect(labelRoom([upright(130), upright(102)], label)).toBe(134);
    const slanted: Line = { x1: 100, y1: 0, x2: 150, y2: 50 };
    expect(labelRoom([slanted], label)).toBe(124); // where the line leaves the label's strip
  });

  it('keeps its preferred position if it would have to move too far', () => {
    const crowd = Array.from({ length: 20 }, (_, n) => upright(100 + 20 * n));
    expect(labelRoom(crowd, label)).toBe(100);
  });
});
