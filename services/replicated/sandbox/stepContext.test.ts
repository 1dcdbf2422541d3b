import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { inSandbox } from './sandbox.js';
import { SeededBits } from './seededBits.js';
import { now, random } from './stepContext.js';

describe('now() and random()', () => {
  it('derive from the entry during a step', () => {
    const draw = () => [random(), random(), random()];
    const once = inSandbox({ at: 5, seed: 9 }, '', () => [now(), ...draw()]);
    expect(once[0]).toBe(5);
    expect(inSandbox({ at: 5, seed: 9 }, '', () => [now(), ...draw()])).toEqual(once);
    expect(new Set(once.slice(1)).size).toBe(3);
    expect(inSandbox({ at: 5, seed: 10 }, '', draw)).not.toEqual(once.slice(1));
  });

  it('random() is uniform in [0, 1)', slow, () => {
    const values = Array.from({ length: 10_000 }, (_, seed) =>
      inSandbox({ at: 0, seed }, '', () => random()),
    );
    expect(values.every((value) => value >= 0 && value < 1)).toBe(true);
    for (let tenth = 0; tenth < 10; tenth++) {
      const share = values.filter((value) => Math.floor(value * 10) === tenth).length;
      expect(Math.abs(share - 1_000)).toBeLessThan(150);
    }
  });

  it('use the platform outside a step, even after a step threw', () => {
    expect(() =>
      inSandbox({ at: 5, seed: 9 }, '', () => {
        throw new Error('x');
      }),
    ).toThrow('x');
    expect(Math.abs(now() - Date.now())).toBeLessThan(10_000);
    expect(random()).not.toBe(random());
  });
});

// Old entries replay with these generators. The numbers come from the code of release 0.5.0.
it('seeded values are those of earlier releases', () => {
  const bits = new SeededBits({ at: 2 ** 41, seed: 9, salt: 'm/k' });
  expect([bits.next(), bits.next(), bits.next()]).toEqual([4271137855, 1002361513, 3956505069]);
  const values = inSandbox({ at: 1, seed: 9 }, '', () => [random(), random()]);
  expect(values.map((value) => value * 2 ** 32)).toEqual([733126833, 4275119627]);
});
