import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createInstance, formatDigest, type Instance } from './instance.js';
import { InstanceTable } from './instanceStore.js';

function instance(key: number, version: number): Instance {
  const metadata = { timers: [], activities: [], release: 1 };
  return createInstance({ address: `order/${key}`, version, text: '{}', ...metadata });
}

describe('InstanceTable', () => {
  it('keeps frozen views unchanged by later writes', async () => {
    const step = fc.record({
      key: fc.nat(12),
      act: fc.constantFrom('put', 'put', 'remove', 'view'),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
        const table = new InstanceTable();
        const model = new Map<string, Instance>();
        const views: { view: ReturnType<InstanceTable['freeze']>; was: Instance[] }[] = [];
        steps.forEach(({ key, act }, version) => {
          const existing = model.get(`order/${key}`);
          if (act === 'put') {
            table.put(instance(key, version));
            model.set(`order/${key}`, instance(key, version));
          } else if (act === 'remove' && existing !== undefined) {
            table.remove(existing);
            model.delete(existing.address);
          } else if (act === 'view') {
            views.push({ view: table.freeze(), was: [...model.values()] });
          }
          expect(table.get(`order/${key}`)).toEqual(model.get(`order/${key}`));
          expect(table.size).toBe(model.size);
        });
        for (const { view, was: expected } of views) {
          const seen = [...view.instances()];
          expect(new Set(seen.map(({ address, version }) => `${address} ${version}`))).toEqual(
            new Set(expected.map(({ address, version }) => `${address} ${version}`)),
          );
          expect(view.size).toBe(expected.length);
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('has a digest that depends only on its contents', () => {
    const table = new InstanceTable();
    const other = new InstanceTable();
    table.put(instance(1, 1));
    table.put(instance(2, 2));
    table.put(instance(1, 3));
    table.put(instance(3, 4));
    table.remove(instance(3, 4));
    other.put(instance(1, 3));
    expect(formatDigest(other.digest)).not.toBe(formatDigest(table.digest));
    other.put(instance(2, 2));
    expect(formatDigest(other.digest)).toBe(formatDigest(table.digest));
    expect(formatDigest(table.digest)).toMatch(/^[0-9a-f]{16}$/u);
  });
});
