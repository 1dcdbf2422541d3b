import { it } from 'vitest';
import { playSandbox } from '../../../properties/testSupport/componentSearch/instances/nodeSandbox.js';
import { Dice } from '../../../properties/testSupport/runs/dice.js';

it('a step in any time zone computes as plain Node does in UTC', () => {
  for (let seed = 0; seed < 100; seed++) playSandbox(new Dice(seed));
});
