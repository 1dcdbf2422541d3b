/** Compares the responses to a remote watch with the changes that the servers have applied. */

import { assign, createMachine, emit } from 'xstate';
import type { InstanceChanges } from '../../../../../../services/replicated/model/state/instanceCommand.js';
import type { InstanceUpdate } from '../../../../../../services/replicated/reads/changes/watchable.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { check, checkEqual, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

const law = 'Watches Report Each Change';

const count: any = assign({ n: ({ context }) => context.n + 1 });
const lamp = createMachine({
  context: { n: 0 },
  initial: 'off',
  on: {
    count: { actions: [count, emit(({ context }) => ({ type: 'counted', n: context.n }))] },
    break: '.broken',
    end: '.gone',
  },
  states: {
    off: { on: { push: 'on' } },
    on: { after: { 60: { target: 'off', actions: count } } },
    broken: { after: { 30: { actions: assign(() => (check(false, 'it broke'), {})) } } },
    gone: { type: 'final' },
  },
});
const machines = replicate({ lamp }, { create: { lamp: true }, finalKeptMs: { lamp: 100 } });

/** Derives a change's events from its states, because observers may see it only in a replay. */
function emittedBy({ state }: InstanceUpdate, previous: InstanceUpdate | undefined): object[] {
  const before: any = previous?.state ?? { value: 'off', context: { n: 0 } };
  const n: unknown = Object(state?.context).n;
  const isCount = state?.value === before.value && n === before.context.n + 1;
  return isCount ? [{ type: 'counted', n }] : [];
}

export function watchWorkload(): Workload {
  const updates = new Map<number, InstanceUpdate>();

  /** A restored snapshot is no change, and a replay reports only the states. */
  function record(update: InstanceUpdate): void {
    const { version, isCompacted, rejected } = update;
    if (isCompacted === true || version === 0) return;
    if (!updates.has(version) || rejected) updates.set(version, update);
  }

  function compare({ reach }: World, after: number | undefined, response: InstanceChanges): void {
    check(response.version >= (after ?? 0), 'the version falls from', after, response);
    const known = [...updates.values()]
      .filter(({ version }) => version <= response.version)
      .sort((a, b) => a.version - b.version);
    if ('compacted' in response)
      return checkEqual('the state', response.snapshot, known.at(-1)?.state);
    if (response.changes.length > 1) reach('a watch got several changes');
    checkEqual(
      'the changes',
      response.changes.map((it) => [
        it.version,
        it.snapshot,
        it.emitted ?? [],
        it.rejected?.message,
      ]),
      known
        .filter(({ version }) => version > after!)
        .map((it) => [
          it.version,
          it.state,
          emittedBy(it, known[known.indexOf(it) - 1]),
          it.rejected?.error.message,
        ]),
    );
  }

  async function watch(world: World): Promise<void> {
    const { connection, cluster, dice, sleep, below } = world;
    const [logic, watcher] = [machines.actor(connection, 'lamp', 'k'), cluster.connect()];
    const responses: [after: number | undefined, InstanceChanges][] = [];
    let isOver = false;
    const poll = async (after?: number): Promise<void> => {
      const query = { machine: 'lamp', key: 'k', watch: true, after };
      const response = (await watcher.watch(query as never)) as InstanceChanges;
      responses.push([after, response]);
      if (!isOver) await sleep(dice.pick([0, 0, 300])).then(() => poll(response.version));
    };
    poll().catch((error: unknown) => world.fail(new Violated(law, String(error))));
    for (let n = 0; n < 25; n++) {
      const type = dice.pick(['count', 'count', 'count', 'push', 'push', 'break', 'end']);
      await logic.execute({ type }, { rejectUnhandled: false }).catch(() => logic.forget());
      await sleep(below(200));
    }
    const lastVersion = Math.max(...updates.keys());
    await until(
      world,
      () => responses.some(([, it]) => it.version >= lastVersion),
      'a watch is current',
    );
    isOver = true;
    for (const [after, response] of responses) compare(world, after, response);
  }

  return {
    code: () => machines,
    onStart: ({ servers, isDying }) =>
      void servers[0]!.observe('lamp', 'k', (it) => isDying() || record(it)),
    programs: { [law]: watch },
  };
}
