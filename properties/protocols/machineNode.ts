/** One node of a protocol: an XState actor with saved state. */

import { type AnyActor, type AnyMachineSnapshot, createActor, type InspectionEvent } from 'xstate';
import type { Cancel } from '../../actors/time/clock.js';
import type { Message } from '../../machines/state/messages.js';
import { LoopDetector } from '../../machines/xstate/loopDetector.js';
import { activeStateNodes, isPromiseLogic } from '../../machines/xstate/xstateInternals.js';
import type { Deed } from '../../sim/faults/trigger.js';
import type { NodeDefinition, NodeInput, NodeView, SendEvent } from './protocol.js';
import { type NodeEnvironment, SimulatedNode, type StepInput } from './simulatedNode.js';
import { withVirtualGlobals } from './virtualGlobals.js';

export type Inspector = (event: InspectionEvent) => void;

export class MachineNode extends SimulatedNode implements NodeView {
  snapshot: AnyMachineSnapshot;
  readonly #definition: NodeDefinition;
  readonly #inspect: Inspector | undefined;
  /** The running actor, or the one that waits for the first start. */
  #actor: AnyActor | undefined;
  readonly #loops = new LoopDetector();
  #emitted: SendEvent[] = [];
  #savedJson: string | undefined;

  constructor(
    environment: NodeEnvironment,
    number: number,
    definition: NodeDefinition,
    inspect?: Inspector,
  ) {
    super(environment, number);
    this.#definition = definition;
    this.#inspect = inspect;
    this.#actor = withVirtualGlobals(this, () => this.#loops.run(() => this.#createActor()));
    this.snapshot = this.#actor.getSnapshot();
  }

  /** The paths of the innermost active states, such as `voting` or `timer.on, lock.held`. */
  get state(): string {
    if (this.snapshot.status === 'error') return 'failed';
    return activeStateNodes(this.snapshot)
      .filter(({ type }) => type === 'atomic' || type === 'final')
      .map(({ path }) => path.join('.'))
      .join(', ');
  }

  get variables(): object {
    return this.snapshot.context ?? {};
  }

  protected boot(): void {
    (this.#actor ??= this.#createActor()).start();
  }

  protected receive(message: Message): void {
    if (this.snapshot.status === 'active') this.#actor!.send(message);
  }

  protected halt(): void {
    this.#actor?.stop();
    this.#actor = undefined;
  }

  protected execute(run: () => unknown, { event }: StepInput): readonly Deed[] {
    this.#emitted = [];
    this.#loops.run(run);
    this.snapshot = this.#actor!.getSnapshot();
    if (this.snapshot.status === 'error') return [];
    this.#assertSynchronous(this.snapshot);
    const before = this.#savedJson;
    this.#savedJson = JSON.stringify(this.#definition.persist?.(this.snapshot));
    for (const emitted of this.#emitted) this.#send(emitted);
    const hasWritten = this.#savedJson !== before || this.#emitted.length > 0;
    return hasWritten && event !== 'Restart' ? ['writer'] : [];
  }

  #createActor(): AnyActor {
    const saved: unknown = this.#savedJson === undefined ? undefined : JSON.parse(this.#savedJson);
    const input: NodeInput = { id: this.id, nodes: this.environment.ids, saved };
    const actor: AnyActor = createActor(this.#definition.machine, {
      input,
      inspect: (event) => {
        this.#loops.inspect(event);
        this.#inspect?.(event);
      },
      clock: {
        setTimeout: (run: () => void, ms: number) => this.setTimer(ms, run),
        clearTimeout: (cancel: Cancel) => cancel(),
      },
    });
    actor.on('send', (event) => this.#emitted.push(event as SendEvent));
    // The snapshot shows an error. Without this observer, XState would also throw it globally.
    actor.subscribe({ error: () => {} });
    return actor;
  }

  #send({ to, message }: SendEvent): void {
    if (typeof message?.type !== 'string')
      throw new TypeError(`${this.id} emitted "send" without a message that has a type`);
    for (const id of [to].flat()) {
      if (!this.environment.ids.includes(id))
        throw new TypeError(`${this.id} sent ${message.type} to ${id}, which is not a node`);
      this.outbox.push({ to: id, message: { ...message, from: this.id } });
    }
  }

  /** A promise never settles within a run, so the search would miss every state behind it. */
  #assertSynchronous({ children = {} }: Partial<AnyMachineSnapshot>): void {
    for (const child of Object.values<AnyActor | undefined>(children)) {
      if (child === undefined) continue;
      if (isPromiseLogic(child.logic)) {
        const remedy = 'model the work with `after`, or as another node';
        throw new TypeError(`${this.id} invokes a promise, which cannot be simulated: ${remedy}`);
      }
      this.#assertSynchronous(child.getSnapshot());
    }
  }
}
