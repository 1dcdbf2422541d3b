import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { VisitedConfigurations } from './visited.js';

describe('visited configurations', () => {
  it('differ by their completed operations and their state', () => {
    const visited = new VisitedConfigurations(40, 0, 100);
    expect(visited.add(0)).toBe(true);
    expect(visited.add(0)).toBe(false);
    expect(visited.add(1)).toBe(true);
    visited.toggleCompleted(39);
    expect(visited.add(0)).toBe(true);
    visited.toggleCompleted(39);
    expect(visited.add(0)).toBe(false);
    expect(visited.count).toBe(3);
  });

  it('are distinguished even if all hashes collide', () => {
    const visited = new VisitedConfigurations(70, 0, 100, () => 0);
    for (let i = 0; i < 70; i++) {
      visited.toggleCompleted(i);
      expect(visited.add(0)).toBe(true);
      expect(visited.add(0)).toBe(false);
    }
  });

  it('are distinguished by early operations that are undone after many others', () => {
    const visited = new VisitedConfigurations(64, 0, 100, () => 0);
    for (let i = 0; i < 40; i++) visited.toggleCompleted(i);
    expect(visited.add(0)).toBe(true);
    for (const early of [0, 5, 31, 32]) {
      visited.toggleCompleted(early);
      expect(visited.add(0)).toBe(true);
      visited.toggleCompleted(early);
      expect(visited.add(0)).toBe(false);
    }
  });

  it('subsume those with a superset of their unknown operations, and no others', () => {
    const visited = new VisitedConfigurations(1, 40, 100);
    visited.toggleUnknown(33);
    expect(visited.add(0)).toBe(true);
    visited.toggleUnknown(2);
    expect(visited.hasUnknown(2)).toBe(true);
    expect(visited.add(0)).toBe(false);
    visited.toggleUnknown(33);
    expect(visited.add(0)).toBe(true);
    visited.toggleUnknown(2);
    expect(visited.add(0)).toBe(true);
  });

  it('are all found after the table has grown, which is full at its limit', () => {
    const visited = new VisitedConfigurations(12, 0, 4_096);
    const fill = (): boolean[] =>
      Array.from({ length: 4_096 }, (_, i) => {
        for (let bit = 0; bit < 12; bit++) if ((i >> bit) & 1) visited.toggleCompleted(bit);
        const isNew = visited.add(7);
        for (let bit = 0; bit < 12; bit++) if ((i >> bit) & 1) visited.toggleCompleted(bit);
        return isNew;
      });
    expect(fill().every(Boolean)).toBe(true);
    expect(visited.isFull).toBe(true);
    expect(fill().some(Boolean)).toBe(false);
  });
});

describe('visited configurations of long histories', () => {
  it('take little memory, and are distinguished at every position', slow, () => {
    const operations = 100_000;
    const visited = new VisitedConfigurations(operations, 0, 1_000_000);
    for (let i = 0; i < operations; i++) {
      visited.toggleCompleted(i);
      if (!visited.add(0) || visited.add(0)) throw new Error(`${i}`);
      // The operation after the next one is linearized early, and then undone.
      if (i + 2 >= operations) continue;
      visited.toggleCompleted(i + 2);
      if (!visited.add(0) || visited.add(0)) throw new Error(`${i}`);
      visited.toggleCompleted(i + 2);
    }
    expect(visited.count).toBe(2 * operations - 2);
    expect(visited.isFull).toBe(false);
  });
});
