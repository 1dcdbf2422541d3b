/**
 * Runs the transitions of one machine's instances. The state of an instance is plain JSON: each
 * step decodes it, runs the transition, and encodes the result. A server that has just restored a
 * snapshot therefore behaves like one that never stopped, a step that throws has no effect, and
 * in-place mutations do not leak.
 *
 * This class picks the implementation for the log's version of the step semantics, and runs it in
 * the sandbox.
 */

import type { AnyActorLogic, AnyStateMachine, EventObject } from 'xstate';
import { ActorSystem, type NewInvocation, type SystemOptions } from './actorSystem.js';
import { DeterminismCheck } from './determinismCheck.js';
import { type HostedChart, hostLogic, logicAtSource } from './hostedLogic.js';
import { type Packed, pack, unpack } from './packing/pack.js';
import { type PackedState, resolveSnapshot } from './packing/packedState.js';
import { inSandbox } from './runInSandbox.js';
import { areTrapsEnabled } from './sandbox/nondeterminismGuards.js';
import { actorSystemRules, newestRules } from './semanticsVersions.js';
import { SingleActorStepper } from './singleActorStepper.js';
import type { Delivery, StepBase, StepResult } from './stepResult.js';
import type { StepContext } from './validation/stepContext.js';
import { needsActorSystem } from './validation/validateMachine.js';

export interface HostedMachineOptions {
  readonly name: string;
  readonly machine: AnyStateMachine;
  /** Returns the input for a new instance. */
  readonly input: (key: string) => unknown;
  /** Whether to run the first step of each kind twice, to detect nondeterminism. */
  readonly traps: boolean | undefined;
  /** `'leader'` if side effects are allowed; the leader then runs them. */
  readonly effects?: 'leader' | undefined;
}

export class HostedMachine {
  readonly name: string;
  readonly chart: HostedChart;
  /**
   * Whether the machine uses a feature that requires version 4 of the step semantics. Older servers
   * cannot host such a machine at all, so it runs as an actor system whichever version the log
   * uses.
   */
  readonly needsActorSystem: boolean;
  readonly #input: (key: string) => unknown;
  readonly #traps: boolean | undefined;
  readonly #systemOptions: SystemOptions;
  readonly #determinismCheck = new DeterminismCheck();
  #lastSystem: ActorSystem | undefined;
  #singleActorStepper: SingleActorStepper | undefined;

  constructor({ name, machine, input, traps, effects }: HostedMachineOptions) {
    this.name = name;
    this.chart = hostLogic(machine) as HostedChart;
    this.needsActorSystem = needsActorSystem(machine);
    this.#input = input;
    this.#traps = traps;
    this.#systemOptions = { root: this.chart, effects };
  }

  /**
   * Computes a new instance's initial state. Without `input`, the `input` option supplies it.
   * Errors from the machine propagate.
   */
  begin(
    key: string,
    stepContext: StepContext,
    input?: { readonly value: unknown },
    rules = newestRules,
  ): StepResult {
    const isSystem = rules >= actorSystemRules || this.needsActorSystem;
    const stepper = isSystem ? undefined : this.#singleActor();
    const beginWith = (given: typeof input) => () =>
      this.#inSandbox(stepContext, `begin ${key}`, isSystem, () => {
        const value = given === undefined ? this.#input(key) : given.value;
        return (stepper ?? this.#system(key)).begin(value);
      });
    if (!this.#isChecked(stepContext, isSystem)) return beginWith(input)();
    return this.#determinismCheck.run(`${isSystem}`, beginWith(input), () =>
      beginWith(input && (unpack(copy(pack(input, 'input')), 'input') as typeof input)),
    );
  }

  /** Applies an event to a state that has no activities. Returns undefined if nothing changes. */
  step(state: PackedState, event: EventObject, stepContext: StepContext): StepResult | undefined {
    const delivery = { event: pack(event, 'event') };
    const result = this.deliver(
      { key: '', state, timers: [], activities: [] },
      delivery,
      stepContext,
    );
    return result.isChanged ? result : undefined;
  }

  /** Applies an event. Throws if the machine throws or its result cannot be replicated. */
  deliver(
    base: StepBase,
    delivery: Delivery,
    stepContext: StepContext,
    rules = newestRules,
  ): StepResult {
    const isSystem =
      rules >= actorSystemRules || this.needsActorSystem || base.state.lastActor !== undefined;
    const step = () => this.#deliver(base, delivery, stepContext, isSystem);
    if (!this.#isChecked(stepContext, isSystem)) return step();
    return this.#determinismCheck.run(kindOf(base, delivery, isSystem), step, () => {
      const [baseCopy, deliveryCopy] = copy([base, delivery] as const);
      return () => this.#deliver(baseCopy, deliveryCopy, stepContext, isSystem);
    });
  }

  #deliver(base: StepBase, delivery: Delivery, context: StepContext, isSystem: boolean) {
    const stepper = isSystem ? undefined : this.#singleActor();
    return this.#inSandbox(context, base.key, isSystem, () =>
      stepper === undefined
        ? this.#deliverInSystem(base, delivery)
        : stepper.deliver(base, unpack(delivery.event, 'event') as EventObject),
    );
  }

  #deliverInSystem(base: StepBase, delivery: Delivery): StepResult {
    const { key } = base;
    const system = this.#lastSystem?.recycle(key) === true ? this.#lastSystem : this.#system(key);
    // Do not reuse the actor system if this step throws, because its state is then unknown.
    this.#lastSystem = undefined;
    const result = system.deliver(base, delivery);
    this.#lastSystem = system;
    return result;
  }

  /** Starts the children that an upgrade has added to active states. */
  invoke(base: StepBase, children: readonly NewInvocation[], context: StepContext): StepResult {
    const invoke = () => this.#system(base.key).invoke(base, children);
    return this.#inSandbox(context, `invoke ${base.key}`, true, invoke);
  }

  hasState(state: PackedState): boolean {
    try {
      resolveSnapshot(this.chart.machine, state);
      return true;
    } catch {
      return false;
    }
  }

  /** Returns the logic of an activity, or undefined if this version of the machine lacks it. */
  activityLogic(source: string): AnyActorLogic | undefined {
    const logic = logicAtSource(this.chart, source);
    return logic?.kind === 'activity' || logic?.kind === 'effect' ? logic.original : undefined;
  }

  #system(key: string): ActorSystem {
    return new ActorSystem(this.#systemOptions, key);
  }

  /**
   * Returns the stepper, and creates it on first use. Do not call this during a step: creating the
   * stepper runs the machine, which may call `random`.
   */
  #singleActor(): SingleActorStepper {
    return (this.#singleActorStepper ??= new SingleActorStepper(this.chart.machine));
  }

  /** Whether the determinism check is enabled, which runs the first step of each kind twice. */
  #isChecked({ isSimulated }: StepContext, isSystem: boolean): boolean {
    return isSystem ? this.#traps !== false : areTrapsEnabled(this.#traps, isSimulated);
  }

  /** Runs a step in the sandbox, including serialization, as context getters are user code. */
  #inSandbox<T>(context: StepContext, salt: string, isSystem: boolean, step: () => T): T {
    return inSandbox({ context, salt: `${this.name}/${salt}`, traps: this.#traps, isSystem }, step);
  }
}

/** Returns the key by which the determinism check groups steps: event type and receiver state. */
function kindOf({ state }: StepBase, { event, to }: Delivery, isSystem: boolean): string {
  const { type } = event as { readonly type: string };
  const receiver = to === undefined ? undefined : state.actors?.find(({ number }) => number === to);
  const value: Packed = receiver?.state?.value ?? state.value;
  const states = typeof value === 'string' ? value : JSON.stringify(value);
  // Strip the actor id from the type of an activity's event, because it may differ for each actor.
  const name = receiver?.snapshot === undefined ? type : type.replace(/\.actor\..*/su, '');
  return `${isSystem} ${receiver?.src ?? ''} ${name} ${states}`;
}

function copy<T>(json: T): T {
  return JSON.parse(JSON.stringify(json)) as T;
}
