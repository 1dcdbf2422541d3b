import { describe, expect, it } from 'vitest';
import { straightenRoute } from './layeredLayout.js';

const above = { x: 0, y: 0, width: 100, height: 20 };
const below = { x: 0, y: 200, width: 100, height: 20 };
const label = { x: 60, y: 25, width: 30, height: 20 };
const context = { from: above, to: below, label };
const route = (...points: readonly (readonly [number, number])[]) =>
  points.map(([x, y]) => ({ x, y }));

describe('straightening a route', () => {
  it('aligns the start with the longer segment after a kink', () => {
    const kinked = route([50, 20], [50, 30], [58, 30], [58, 200]);
    expect(straightenRoute(kinked, context)).toEqual(route([58, 20], [58, 200]));
  });

  it('aligns the end with the longer segment before a kink', () => {
    const kinked = route([50, 20], [50, 190], [58, 190], [58, 200]);
    expect(straightenRoute(kinked, context)).toEqual(route([50, 20], [50, 200]));
  });

  it('keeps a long sideways segment', () => {
    const wide = route([20, 20], [20, 30], [80, 30], [80, 200]);
    expect(straightenRoute(wide, context)).toEqual(wide);
  });

  it('keeps a kink where the end would leave its state', () => {
    const atCorner = route([88, 20], [88, 30], [96, 30], [96, 200]);
    expect(straightenRoute(atCorner, context)).toEqual(atCorner);
  });

  it('keeps a kink that leads around the label', () => {
    const beside = route([55, 20], [55, 50], [64, 50], [64, 200]);
    expect(straightenRoute(beside, context)).toEqual(beside);
  });

  it('keeps a straight route', () => {
    const straight = route([50, 20], [50, 200]);
    expect(straightenRoute(straight, context)).toEqual(straight);
  });
});
