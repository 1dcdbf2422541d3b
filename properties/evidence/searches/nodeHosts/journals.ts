/** The machines and the load of the workloads that run whole hosts. */
import { assign, createMachine } from 'xstate';
import type { ActorConnection } from '../../../../services/replicated/client/followChanges.js';
import { type Replicated, replicate } from '../../../../services/replicated/replicate.js';
import { activity } from '../../../../services/replicated/step/activity.js';
import { patient } from '../../../../testSupport/runs/programChecks.js';
import type { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';

/** How long the activity of a job takes, in ms. */
export const jobMs = 200;

/** Instances that list their events, and a model of what they must hold. */
export class Journals {
  /** The acknowledged entries of each instance. */
  readonly expected = new Map<string, string[]>();
  /** The number of activities that have begun. */
  attemptCount = 0;
  /** The edition of the machines that must handle the next event. */
  edition = 0;
  machines: Replicated<any>;
  readonly #node: VirtualNode;
  #lastId = 0;

  constructor(node: VirtualNode) {
    this.#node = node;
    this.machines = this.build(0);
  }

  /** Returns machines that mark each entry with their edition, and stay in one state. */
  build(edition: number, state = 'open'): Replicated<any> {
    const append = assign(({ context, event }: any) => ({
      entries: [...context.entries, `${event.id} by ${edition}`],
    })) as any;
    const src = activity(() => {
      this.attemptCount++;
      return this.#node.sleep(jobMs);
    });
    return replicate({
      journal: createMachine({
        context: { entries: [] },
        initial: state,
        states: { [state]: { on: { add: { actions: append } } } },
      }),
      job: createMachine({
        initial: 'busy',
        states: { busy: { invoke: { src, onDone: 'ended' } }, ended: {} },
      }),
    });
  }

  /** Sends a few events at once. Each must succeed. */
  async write(connection: ActorConnection): Promise<void> {
    const [{ dice }, { edition }] = [this.#node, this];
    const calls = dice.subset(1, 4, ['a', 'b', 'c', 'd', 'e']).map(async (key) => {
      const id = ++this.#lastId;
      await this.machines
        .actor(connection, 'journal', key)
        .execute({ type: 'add', id } as never, patient);
      this.expected.set(key, [...(this.expected.get(key) ?? []), `${id} by ${edition}`]);
    });
    await Promise.all(calls);
  }

  async verify(connection: ActorConnection): Promise<void> {
    const { instances } = await this.machines.list(connection, { machine: 'journal', ...patient });
    const actual = instances.map(({ key, snapshot }) => [key, snapshot.context.entries.toSorted()]);
    const expected = Array.from(this.expected, ([key, entries]) => [key, entries.toSorted()]);
    const [found, wanted] = [actual, expected].map(Object.fromEntries);
    this.#node.checkEqual('Events Apply Once', 'the journals', found, wanted);
  }
}
