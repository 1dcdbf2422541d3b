/** Streams tokens into a long state, and compares what slow watchers build from its patches. */

import { assign, createMachine } from 'xstate';
import { knownRequestOptions } from '../../../../../../actors/client/asyncClient.js';
import { sendInEnvelope } from '../../../../../../actors/client/envelope.js';
import { pickOptions } from '../../../../../../machines/basics/knownOptions.js';
import { subscribeToInstance } from '../../../../../../services/replicated/client/followChanges.js';
import type { InstanceChanges } from '../../../../../../services/replicated/model/state/instanceCommand.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

const law = 'Patches Rebuild the State';
const start = { count: 0, notes: 'é€ 😀'.repeat(600), text: '' };

const chat = createMachine({
  context: start,
  on: {
    token: {
      actions: assign(({ context, event }) => ({
        count: context.count + 1,
        text: context.text + event.text,
      })),
    },
  },
});

export function patchWorkload(dice: Dice, isAlone: boolean): Workload {
  const machines = replicate({ chat });

  async function stream(world: World): Promise<void> {
    const { connection, cluster, sleep, below, faults, fail } = world;
    const logic = machines.actor(connection, 'chat', 'k');
    /** For each state, how often the instance had been forgotten before it. */
    const lives = new Map([[JSON.stringify(start), 0]]);
    let [context, seen, wholeCount, life] = [start, '', 0, 0];
    /** The life that the watcher had reached when the faults ended. It may lag by seconds. */
    let firstLife: number | undefined;
    await logic.start();
    const send = async (query: never, options: object): Promise<InstanceChanges> => {
      const startMs = cluster.clock.monotonicMs();
      const seenLife = lives.get(seen) ?? 0;
      await sleep(below(200));
      const response = (await connection.watch(query, options)) as InstanceChanges;
      if (faults.explain(startMs)) return response;
      firstLife ??= seenLife;
      for (const sent of 'changes' in response ? response.changes : [response])
        if (JSON.stringify(sent).length > 1_000) wholeCount++;
      return response;
    };
    const watch = (query: never, options: object = {}) =>
      sendInEnvelope(query, options, (it) => send(it, pickOptions(options, knownRequestOptions)));
    const query = { machine: 'chat', key: 'k' };
    const stop = subscribeToInstance({ ...connection, watch }, query, cluster.clock, {
      onUpdate({ state }) {
        if (!state) return;
        seen = JSON.stringify(state.context);
        if (!lives.has(seen)) fail(new Violated(law, `a watcher sees ${seen.slice(-80)}`));
      },
      onStopped: () => {},
    });
    // The stream outlasts the faults, after which the patches must resume.
    for (let n = 0; n < (faults.explain(cluster.clock.monotonicMs() - 800) ? 60 : 30); n++) {
      await sleep(below(n < 30 ? 80 : 300));
      if (below(20) === 0) {
        await logic.forget();
        context = start;
        life++;
      }
      const token = world.dice.pick(['a', '"\\', '語', '\ud83d', '\ude00', 'é€ 😀']);
      const text = context === start ? `${life}${token}` : token;
      context = { ...context, count: context.count + 1, text: context.text + text };
      lives.set(JSON.stringify(context), life);
      await logic.execute({ type: 'token', text });
    }
    await until(world, () => seen === JSON.stringify(context), 'the watcher has the last state');
    stop();
    const lifeCount = 1 + life - (firstLife ?? life);
    const wholeCountMax = lifeCount + cluster.installedSnapshotCount;
    check(wholeCount <= wholeCountMax, 'whole states, and their limit:', wholeCount, wholeCountMax);
  }

  return {
    code: () => machines,
    limits: {
      ...(isAlone && { changesMax: 100, changesLengthMax: dice.pick([12_000, 1e6]) }),
      patchedResponseLengthMax: dice.pick([1, 1e6]),
    },
    programs: { [law]: stream },
  };
}
