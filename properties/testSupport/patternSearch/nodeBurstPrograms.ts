/** Concurrent calls share log entries. Each must keep its own data, options and outcome. */
import { assign, createMachine } from 'xstate';
import { type Replicated, replicate } from '../../../services/replicated/replicate.js';
import {
  type ClientScenario,
  check,
  checkEqual,
  outcomeOf,
  patient,
  refused,
  type World,
} from '../actorSearch/clientWorld.js';

const keep = assign(({ context, event }: any) => {
  if (event.kind === 'throwing') throw new Error('refused');
  return { items: [...context.items, event.item] };
});
const machines: Replicated<any> = replicate({
  shelf: createMachine({ context: { items: [] }, on: { keep: { actions: keep } } } as never),
});

const values = [
  'text',
  new Uint8Array([1]),
  Buffer.from('ab'),
  Object.assign(Object.create(null), { a: 1 }),
  new Map([[1n, new Date(2)]]),
];
const kinds = ['plain', 'plain', 'plain', 'hasty', 'hasty', 'aborted', 'throwing', 'reserved'];
const [hastyMs, stallMs] = [200, 400];

async function callInBursts({ cluster, dice, faults, sleep }: World): Promise<void> {
  // Only the cluster itself is a connection that batches.
  const logicOf = (key: string) => machines.actor(cluster, 'shelf', key);
  await logicOf('first').start(patient);
  for (const isStalled of [false, true]) {
    if (isStalled) {
      faults.add(stallMs);
      cluster.pause('s1');
      void sleep(stallMs).then(() => cluster.resume('s1'));
    }
    const calls = dice.subset(16, 16, [...kinds, ...kinds]).map(async (kind, n) => {
      const [logic, item] = [logicOf(`${isStalled} ${n}`), dice.pick(values)];
      const controller = new AbortController();
      void sleep(hastyMs).then(() => controller.abort());
      const isCutShort = isStalled && (kind === 'hasty' || kind === 'aborted');
      const options = {
        ...(isCutShort && kind === 'hasty' ? { timeoutMs: hastyMs } : patient),
        ...(isCutShort && kind === 'aborted' && { signal: controller.signal }),
        id: dice.pick([undefined, 'id']),
      };
      const startMs = cluster.clock.monotonicMs();
      const type = kind === 'reserved' ? 'xstate.stop' : 'keep';
      const call = logic.execute({ type, kind, item } as never, options);
      const outcome = await outcomeOf(call);
      if (isCutShort) {
        const tookMs = cluster.clock.monotonicMs() - startMs;
        return check(outcome !== 'applied' && tookMs < stallMs, kind, outcome, tookMs);
      }
      const isRefused = kind === 'throwing' || kind === 'reserved';
      checkEqual(`the outcome of a ${kind} call`, outcome, isRefused ? refused : 'applied');
      if (!isRefused) checkEqual('a result', (await call).snapshot.context.items, [item]);
      checkEqual('the items', (await logic.read()).context.items, isRefused ? [] : [item]);
    });
    await Promise.all(calls);
  }
}

export function burstScenario(): ClientScenario {
  return {
    stateMachine: machines,
    servers: 1,
    programs: { 'Outcomes of Events Are Reliable': callInBursts },
  };
}
