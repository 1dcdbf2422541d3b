/**
 * Steps the instances of one machine. The state of an instance is plain JSON: each step unpacks it,
 * runs the transition, and packs the result. A server that has just restored a snapshot therefore
 * behaves like one that never stopped, a step that throws has no effect, and in-place mutations do
 * not leak.
 *
 * XState's exported `transition()` builds a whole actor on every call. This class keeps one actor
 * scope, calls the machine's own `transition`, and returns the effects as data.
 */

import type {
  AnyActorLogic,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventObject,
} from 'xstate';
import {
  activeNodes,
  type BuiltInActionParams,
  builtInActionTypes,
  type ExecutedAction,
  inertScope,
  reconfigured,
} from '../../machines/xstateInternals.js';
import type { ActivityWork } from './activities/activity.js';
import { type Packed, pack, unpack } from './packing/pack.js';
import { type PackedState, packSnapshot, resolveSnapshot } from './packing/packedState.js';
import { limits } from './sandbox/limits.js';
import { areTrapsEnabled, NotDeterministic, withTraps } from './sandbox/nondeterminismGuards.js';
import type {
  Delivery,
  StartedActivity,
  StepBase,
  StepResult,
  TimerCommand,
} from './stepResult.js';
import { type StepContext, withStepContext } from './validation/stepContext.js';
import { invocationsOf } from './validation/validateMachine.js';

export interface HostedMachineOptions {
  readonly name: string;
  readonly machine: AnyStateMachine;
  /** Returns the input for a new instance. */
  readonly input: (key: string) => unknown;
  /** The `traps` option of `replicate`; see `areTrapsEnabled`. */
  readonly traps: boolean | undefined;
  /** The `effects` option of `replicate`. */
  readonly effects?: 'leader' | undefined;
}

export class HostedMachine {
  readonly name: string;
  readonly #machine: AnyStateMachine;
  readonly #input: (key: string) => unknown;
  readonly #traps: boolean | undefined;
  readonly #scope: AnyActorScope;
  readonly #determinismCheck = new DeterminismCheck();
  #emitted: EventObject[] = [];
  #timerCommands: TimerCommand[] = [];
  #startedActivities: StartedActivity[] = [];
  readonly #activityFunctions: ReadonlyMap<string, ActivityWork>;
  readonly #invocationIds: ReadonlySet<string>;

  constructor({ name, machine, input, traps }: HostedMachineOptions) {
    this.name = name;
    this.#machine = isolatedCopy(machine);
    const invocations = invocationsOf(machine);
    this.#activityFunctions = new Map(invocations.map(({ source, work }) => [source, work!]));
    this.#invocationIds = new Set(invocations.map(({ id }) => id));
    this.#input = input;
    this.#traps = traps;
    this.#scope = restrictedScope(this.#machine, (action) => this.#recordAction(action));
  }

  /** Computes the initial state of a new instance. Errors from the machine propagate. */
  begin(
    key: string,
    stepContext: StepContext,
    input?: { readonly value: unknown },
    _rules?: number,
  ): StepResult {
    const begin = () =>
      this.#step(stepContext, [], () => {
        const value = input === undefined ? this.#input(key) : input.value;
        const snapshot = this.#machine.getInitialSnapshot(this.#scope, value);
        if (snapshot.status === 'error') throw snapshot.error;
        return snapshot as AnyMachineSnapshot;
      });
    if (!this.#areTrapsEnabled(stepContext)) return begin()!;
    return this.#determinismCheck.run('', begin, () => begin)!;
  }

  /** Applies an event to a state without activities. Returns undefined if nothing changes. */
  step(state: PackedState, event: EventObject, stepContext: StepContext): StepResult | undefined {
    const delivery = { event: pack(event, 'event') };
    const result = this.deliver({ state, activities: [] }, delivery, stepContext);
    return result.isChanged ? result : undefined;
  }

  /** Applies an event. Throws if the machine throws or its result cannot be replicated. */
  deliver(
    base: StepBase,
    delivery: Delivery,
    stepContext: StepContext,
    _rules?: number,
  ): StepResult {
    const { state, activities: kept } = base;
    const event = unpack(delivery.event, 'event') as EventObject;
    const step = () => this.#stepFrom(base, event, stepContext);
    const result = !this.#areTrapsEnabled(stepContext)
      ? step()
      : this.#determinismCheck.run(`${event.type} ${JSON.stringify(state.value)}`, step, () => {
          const text = JSON.stringify([base, delivery.event]);
          const [baseCopy, eventCopy] = JSON.parse(text) as [StepBase, Packed];
          return () =>
            this.#stepFrom(baseCopy, unpack(eventCopy, 'event') as EventObject, stepContext);
        });
    const nothing = { emitted: [], timers: [], started: [], effects: [], activityEvents: [] };
    return result ?? { state, kept, isChanged: false, handled: false, ...nothing };
  }

  #stepFrom(base: StepBase, event: EventObject, context: StepContext): StepResult | undefined {
    const before = resolveSnapshot(this.#machine, base.state);
    return this.#step(context, base.activities, () => {
      const after = this.#machine.transition(before, event, this.#scope);
      const hasEffects =
        this.#emitted.length + this.#timerCommands.length + this.#startedActivities.length > 0;
      return after === before && !hasEffects ? undefined : (after as AnyMachineSnapshot);
    });
  }

  hasState(state: PackedState): boolean {
    try {
      resolveSnapshot(this.#machine, state);
      return true;
    } catch {
      return false;
    }
  }

  /** Returns the function of an activity, or undefined if this version of the machine lacks it. */
  activityFunction(source: string): ActivityWork | undefined {
    return this.#activityFunctions.get(source);
  }

  /** Returns the logic of an activity, or undefined if this version of the machine lacks it. */
  activityLogic(source: string): AnyActorLogic | undefined {
    return invocationsOf(this.#machine).find((one) => one.source === source)?.logic as never;
  }

  #step(
    context: StepContext,
    activities: StepBase['activities'],
    run: () => AnyMachineSnapshot | undefined,
  ): StepResult | undefined {
    this.#emitted = [];
    this.#timerCommands = [];
    this.#startedActivities = [];
    let invocations: readonly string[] = [];
    // Pack the snapshot within the step, because packing calls the context's getters, which are
    // user code.
    const runAndPack = () => {
      const snapshot = run();
      if (snapshot === undefined) return undefined;
      invocations = this.#activeInvocations(snapshot);
      return packSnapshot(snapshot, (id) => this.#invocationIds.has(id));
    };
    const state = withStepContext(
      context,
      this.#areTrapsEnabled(context) ? () => withTraps(runAndPack) : runAndPack,
    );
    if (state === undefined) return undefined;
    // Keep the last invocation of each id, and drop those whose state was exited in the same step.
    const started = this.#startedActivities.filter(
      ({ id }, index, all) =>
        invocations.includes(id) && !all.slice(index + 1).some((later) => later.id === id),
    );
    const kept = activities.filter(
      ({ id }) => invocations.includes(id) && !started.some((activity) => activity.id === id),
    );
    const [emitted, timers] = [this.#emitted, this.#timerCommands];
    const flags = { isChanged: true, handled: true };
    return { state, ...flags, emitted, timers, kept, started, effects: [], activityEvents: [] };
  }

  #areTrapsEnabled({ isSimulated }: StepContext): boolean {
    return areTrapsEnabled(this.#traps, isSimulated);
  }

  #activeInvocations(snapshot: AnyMachineSnapshot): readonly string[] {
    if (this.#invocationIds.size === 0 || snapshot.status !== 'active') return [];
    return activeNodes(snapshot).flatMap((node) => node.invoke.map(({ id }) => id));
  }

  #recordAction({ type, params }: ExecutedAction): void {
    const actionParams = params as BuiltInActionParams;
    switch (type) {
      case builtInActionTypes.assign:
      case builtInActionTypes.enqueueActions:
      // Nothing to do: an activity ends when its state is exited, and `#activeInvocations` detects
      // that.
      case builtInActionTypes.stopChild:
        return;
      case builtInActionTypes.spawnChild:
        return this.#recordInvocation(actionParams);
      case builtInActionTypes.emit:
        return this.#emit(actionParams.event);
      case builtInActionTypes.raise:
        return this.#armTimer(actionParams);
      case builtInActionTypes.cancel:
        this.#timerCommands.push({ type: 'cancel', id: actionParams.sendId });
        return;
      default:
        throw new Error(`action ${type} would happen on every server; ${sideEffectRemedy}`);
    }
  }

  #emit(event: Partial<EventObject> | undefined): void {
    if (typeof event?.type !== 'string')
      throw new Error('an emitted event must be an object with a type');
    // Check that the event is serializable, because remote watchers receive it too.
    pack(event, 'an emitted event');
    this.#emitted.push(event as EventObject);
  }

  #recordInvocation({ id = '', src: source, input }: BuiltInActionParams): void {
    if (!this.#activityFunctions.has(source) || !this.#invocationIds.has(id)) {
      throw new Error(`child actor ${id} would run on every server; invoke an activity()`);
    }
    const packed = input === undefined ? {} : { input: pack(input, `the input of ${id}`) };
    this.#startedActivities.push({ id, source, ...packed });
  }

  /**
   * Records a `raise` that has a delay as a timer. XState itself handles a `raise` without a delay,
   * within the step.
   */
  #armTimer({ event, id, delay }: BuiltInActionParams): void {
    if (delay === undefined) return;
    const { delayMsMax } = limits;
    if (!(delay <= delayMsMax))
      throw new Error(`a delay of ${delay} ms exceeds the limit of ${delayMsMax}`);
    const delayMs = Math.max(0, Math.ceil(delay));
    const packed = pack(event, `the event of timer ${id ?? event.type}`);
    this.#timerCommands.push({ type: 'arm', id, delayMs, event: packed });
  }
}

const sideEffectRemedy = 'emit() an event, and run the side effect in a listener';

/** Copies a machine, with a fresh initial context per instance and a limit on microsteps. */
function isolatedCopy(machine: AnyStateMachine): AnyStateMachine {
  const { config } = machine;
  const context = config.context as unknown;
  const { microstepsMax } = limits;
  const { maxIterations = microstepsMax } = config.options ?? {};
  const options = { ...config.options, maxIterations: Math.min(maxIterations, microstepsMax) };
  if (typeof context === 'function' || context === undefined) {
    return reconfigured(machine, { options });
  }
  const text = JSON.stringify(pack(context, 'context'));
  const freshContext = () => unpack(JSON.parse(text), 'context');
  return reconfigured(machine, { options, context: freshContext });
}

/**
 * How many kinds of step the determinism check remembers. A limit is needed because clients may
 * send any number of event types.
 */
const checkedKindsMax = 1_000;

type Step = () => StepResult | undefined;

/**
 * Runs the first step of each kind twice and compares the results. This catches nondeterminism that
 * `nondeterminismGuards.ts` cannot, such as an imported random generator or a variable outside the
 * machine.
 */
class DeterminismCheck {
  readonly #checkedKinds = new Set<string>();

  /**
   * Runs `step`. If no step of this `kind` has passed the check yet, runs it a second time and
   * throws if the two results differ.
   */
  run(kind: string, step: Step, prepareRepeat: () => Step): StepResult | undefined {
    if (this.#checkedKinds.has(kind) || this.#checkedKinds.size >= checkedKindsMax) return step();
    // Copy the input for the second run first, because the first run may mutate it.
    const repeat = prepareRepeat();
    const first = step();
    const secondResult = repeat();
    if (serializeResult(first) !== serializeResult(secondResult))
      throw new NotDeterministic(describeDifference(first, secondResult), determinismRemedy);
    this.#checkedKinds.add(kind);
    return first;
  }
}

const determinismRemedy = 'now() and random() from raftchart, and no outside state';

function serializeResult(result: StepResult | undefined): string {
  if (result === undefined) return '';
  return JSON.stringify({
    ...result,
    emitted: result.emitted.map((event) => pack(event, 'event')),
  });
}

function describeDifference(first: StepResult | undefined, second: StepResult | undefined): string {
  const [left, right] = [first, second].map((result) => Object(result?.state.context) as object);
  const differs = (name: string) =>
    JSON.stringify(Reflect.get(left!, name)) !== JSON.stringify(Reflect.get(right!, name));
  const name = Object.keys(left!).find(differs);
  const subject = name === undefined ? 'the result' : `context.${name}`;
  return `${subject} differs when the same step is repeated, so servers would diverge`;
}

/** Returns an inert actor scope whose `self.send` and `self.getSnapshot` throw. */
function restrictedScope(
  machine: AnyStateMachine,
  perform: (action: ExecutedAction) => void,
): AnyActorScope {
  const scope = inertScope(machine, undefined, perform);
  const forbid = (name: string) => (): never => {
    throw new Error(
      `self.${name}() is not allowed in a replicated machine; use raise() or the arguments`,
    );
  };
  Object.assign(scope.self, { send: forbid('send'), getSnapshot: forbid('getSnapshot') });
  return scope;
}
