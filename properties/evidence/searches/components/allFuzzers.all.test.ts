import { expect, it } from 'vitest';
import { playServerCharts } from '../../../../machines/server.fuzz.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { allMutants } from '../../mutants/allMutants.js';
import { allFuzzers } from './allFuzzers.js';

const seedsMin = 30;
/** A fuzzer that counts situations plays on until it has reached all of them, up to this seed. */
const seedsMax = 1_000;

it.each(Object.entries(allFuzzers))('%s keeps its invariants', async (_, fuzzer) => {
  const play = async (seed: number) => fuzzer(new Dice(seed));
  const totals = new Map<string, number>();
  const missed = () => [...totals].filter(([, total]) => total === 0).map(([name]) => name);
  for (let seed = 0; seed < (missed().length > 0 ? seedsMax : seedsMin); seed++) {
    const result = await play(seed).catch(String);
    expect(typeof result === 'string' ? result : undefined, `seed ${seed}`).toBeUndefined();
    for (const [name, count] of Object.entries(Object(result) as Record<string, number>))
      totals.set(name, (totals.get(name) ?? 0) + count);
  }
  expect(missed()).toEqual([]);
});

it('the fuzzer of the server finds a lease that counts from the arrival of a response', () => {
  const { machine } = allMutants.find(({ id }) => id === 'B38')!;
  expect(() => {
    for (let seed = 0; seed < seedsMax; seed++) playServerCharts(new Dice(seed), machine);
  }).toThrow('Exclusive Leases');
});
