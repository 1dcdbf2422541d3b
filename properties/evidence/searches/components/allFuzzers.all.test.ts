import { expect, it } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { allFuzzers } from './allFuzzers.js';

it.each(Object.entries(allFuzzers))('%s keeps its invariants', async (_, fuzzer) => {
  const play = async (seed: number) => fuzzer(new Dice(seed));
  for (let seed = 0; seed < 30; seed++)
    expect(await play(seed).catch(String), `seed ${seed}`).toBeUndefined();
});
