import { expect, it } from 'vitest';
import { playTrees } from './treePrograms.js';

it('trees of child instances that exceed the memory end within the budget', async () => {
  for (let seed = 1; seed <= 20; seed++)
    expect(await playTrees(seed), `seed ${seed}`).toBeUndefined();
});
