import { expectTypeOf, it } from 'vitest';
import { type OutputFrom, setup } from 'xstate';
import type { MachinesClient } from './machinesClient.js';

it('types the result of toPromise as the output of the machine', () => {
  const job = setup({ types: { output: {} as number } }).createMachine({ output: 1 });
  const logicOf = (client: MachinesClient<{ job: typeof job }>) => client.actor('job', '7');
  expectTypeOf<OutputFrom<ReturnType<typeof logicOf>>>().toEqualTypeOf<number>();
});
