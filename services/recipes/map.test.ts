import { describe, expect, it } from 'vitest';
import { counter, counterOf } from './counter.js';
import { map, mapOf } from './map.js';
import { SimulatedFronts } from './simulatedFronts.fixture.js';

const world = new SimulatedFronts({ map, counter });
const [one, other] = [world.program(), world.program()];
const run = async <T>(what: Promise<T>, ms = 600): Promise<T> => {
  await world.runUntil(world.nowMs + ms);
  return what;
};

describe('a map', () => {
  const mapAt = (program: typeof one) => mapOf<number>(program.logic<typeof map>('map'));

  it('shows a value to all clients until it is deleted', async () => {
    await run(mapAt(one).set('x', 1), 1_000);
    expect(await run(mapAt(other).get('x'))).toBe(1);
    await run(mapAt(other).delete('x'));
    expect(await run(mapAt(one).get('x'))).toBeUndefined();
    expect((await run(mapAt(one).entries())).size).toBe(0);
  });

  it('applies setIf only if the version matches', async () => {
    expect(await run(mapAt(one).setIf('y', 1, 0))).toBe(true);
    expect(await run(mapAt(one).setIf('y', 2, 0))).toBe(false);
    const { version } = (await run(mapAt(one).entry('y')))!;
    expect(await run(mapAt(other).setIf('y', 2, version))).toBe(true);
    expect(await run(mapAt(one).setIf('y', 3, version))).toBe(false);
    expect(await run(mapAt(one).get('y'))).toBe(2);
  });

  it('applies each of two concurrent updates once', async () => {
    const add = (n = 0) => n + 1;
    const both = [mapAt(one), mapAt(other)].map((at) => at.update('z', add));
    expect(new Set(await run(Promise.all(both)))).toEqual(new Set([1, 2]));
    expect(await run(mapAt(one).update('z', () => undefined))).toBeUndefined();
    expect(await run(mapAt(other).entry('z'))).toBeUndefined();
  });
});

describe('a counter', () => {
  it('returns a distinct total for each addition', async () => {
    const counters = [one, other].map((at) => counterOf(at.logic<typeof counter>('counter')));
    const sums = await run(Promise.all(counters.flatMap((at) => [at.add(), at.add()])));
    expect(sums.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4]);
    expect(await run(counters[0]!.value())).toBe(4);
  });

  it('rejects fractions and overflow', async () => {
    const at = counterOf(one.logic<typeof counter>('counter'));
    const refused = expect(at.add(0.5)).rejects.toThrow('0.5 is not an integer');
    const tooMany = expect(at.add(Number.MAX_SAFE_INTEGER)).rejects.toThrow('safe integer range');
    await world.runUntil(world.nowMs + 600);
    await refused;
    await tooMany;
  });
});
