/** Arbitrary events for the recipes' machines, including those that their clients never send. */

import type { RaftError } from '../../../../../../actors/raftError.js';
import type { InstanceResult } from '../../../../../../services/replicated/model/state/instanceCommand.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import {
  type RecipeName,
  recipeChecks,
  recipeNames,
  recipes,
} from '../../../../../../services/replicated/testSupport/allRecipes.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import type { Workload, World } from '../../world.js';

const machines = replicate(recipes);
const key = 'events';

function ignoreRejection(error: RaftError): undefined {
  if (error.code !== 'RAFT_APPLY_THREW') throw error;
}

export function recipeEventWorkload(choices: Dice): Workload {
  /** The log time of each event, by its serial number. */
  const timesMs = new Map<unknown, number>();
  let serial = 0;

  async function send(
    machine: RecipeName,
    { connection, dice, sleep, reach }: World,
  ): Promise<void> {
    const { law, events } = recipeChecks[machine];
    const watch = law.watch();
    for (let round = 0; round < 16; round++) {
      const commands = dice.list(1, 4, () => ({
        machine,
        key,
        event: { ...dice.sample(events), serial: serial++ },
      }));
      const results = await Promise.all(
        commands.map((it) => connection.execute(it as never).catch(ignoreRejection)),
      );
      for (const [n, command] of commands.entries()) {
        const atMs = timesMs.get(command.event.serial);
        if (atMs === undefined) throw new Error(`no server has applied ${JSON.stringify(command)}`);
        const violation = watch.applied(command, atMs, results[n] as InstanceResult | undefined);
        if (violation !== undefined) throw new Error(violation);
      }
      await sleep(dice.pick([0, 20, 150, 500]));
    }
    for (const [situation, count] of Object.entries(watch.sometimes))
      if (count > 0) reach(`${machine}: ${situation}`);
  }

  return {
    code: () => machines,
    onApply(command, { at }) {
      if (command?.key === key) timesMs.set(command.event?.serial, at);
    },
    programs: Object.fromEntries(
      choices
        .subset(2, 3, recipeNames)
        .map((name) => [recipeChecks[name].law.name, (world: World) => send(name, world)]),
    ),
  };
}
