/** Instances take turns under the same keys, and two clients await the result of each. */

import type { RaftError } from '../../../../../../actors/raftError.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { errand } from '../../../../../../services/replicated/testSupport/errands.fixture.js';
import { checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';

const machines = replicate({ awaitedErrand: errand });

function outcomeOf(result: Promise<{ readonly output: string }>): Promise<string> {
  return result.then(
    ({ output }) => output,
    (error: RaftError) => error.reason ?? String(error),
  );
}

async function awaitResults(world: World): Promise<void> {
  const { connection, cluster, dice, sleep, below } = world;
  const observer = cluster.connect();
  const useKey = async (key: string): Promise<void> => {
    const callers = [connection, observer].map((it) => machines.actor(it, 'awaitedErrand', key));
    const owner = callers[0]!;
    for (let round = 0; round < 8; round++) {
      const name = `${key}${round}`;
      await owner.start({ input: { name } });
      const outcomes = callers.map((it) => outcomeOf(it.result()));
      for (let steps = below(3); steps > 0; steps--) await owner.execute({ type: 'step' });
      await sleep(dice.pick([0, below(600)]));
      const type = dice.pick(['finish', 'finish', 'break', 'forget'] as const);
      await (type === 'forget' ? owner.forget() : owner.execute({ type }));
      outcomes.push(outcomeOf(dice.pick(callers).result()));
      const expected = { finish: name, break: 'failed', forget: 'missing' }[type];
      for (const outcome of outcomes) checkEqual(`the result of ${name}`, await outcome, expected);
      await owner.forget();
    }
  };
  await Promise.all(['a', 'b', 'c'].map(useKey));
}

export function resultWorkload(): Workload {
  return { code: () => machines, programs: { 'Results Report Their Own End': awaitResults } };
}
