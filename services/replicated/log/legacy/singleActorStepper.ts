/**
 * Runs a step under versions 1 and 2 of the step semantics, where an instance is a single actor
 * whose only children are activities. Old logs must replay with the same result, so the behaviour
 * of this file must not change. `actorSystem.ts` implements version 4.
 */
import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import {
  activeNodes,
  type BuiltInActionParams,
  builtInActionTypes,
  type ExecutedAction,
  inertScope,
  onTransitionsTaken,
} from '../../../../machines/xstate/xstateInternals.js';
import { pack } from '../../model/packing/pack.js';
import { packSnapshot, resolveSnapshot } from '../../model/packing/packedState.js';
import { earlierReleaseReason } from '../../model/state/instanceCommand.js';
import {
  type StartedActivity,
  type StepBase,
  type StepResult,
  type TimerCommand,
  timerDelayMs,
} from '../../model/stepResult.js';
import { reportTransitions } from '../../sandbox/stepContext.js';
import { invocationsOf } from '../../step/validation/validateMachine.js';

/** The error text for a feature that needs newer step semantics than the log uses. */
export const olderServerReason = `${earlierReleaseReason}, or has not connected yet`;

export class SingleActorStepper {
  readonly #machine: AnyStateMachine;
  readonly #scope: AnyActorScope;
  readonly #activitySources: ReadonlySet<string>;
  readonly #invocationIds: ReadonlySet<string>;
  #emitted: EventObject[] = [];
  #timers: TimerCommand[] = [];
  #startedActivities: StartedActivity[] = [];
  /** Whether the step's first microstep took a transition. Undefined before that microstep. */
  #isHandled: boolean | undefined;

  constructor(machine: AnyStateMachine) {
    this.#machine = machine;
    const invocations = invocationsOf(machine);
    this.#activitySources = new Set(invocations.map(({ source }) => source));
    this.#invocationIds = new Set(invocations.map(({ id }) => id));
    this.#scope = restrictedScope(machine, (action) => this.#recordAction(action));
    onTransitionsTaken(this.#scope, (transitions) => {
      reportTransitions(transitions);
      this.#isHandled ??= transitions.length > 0;
    });
  }

  begin(input: unknown): StepResult {
    this.#reset();
    const snapshot = this.#machine.getInitialSnapshot(this.#scope, input) as AnyMachineSnapshot;
    if (snapshot.status === 'error') throw snapshot.error;
    return this.#result(snapshot, []);
  }

  deliver({ state, activities }: StepBase, event: EventObject): StepResult {
    this.#reset();
    const oldSnapshot = resolveSnapshot(this.#machine, state);
    const newSnapshot = this.#machine.transition(
      oldSnapshot,
      event,
      this.#scope,
    ) as AnyMachineSnapshot;
    const hasEffects =
      this.#emitted.length + this.#timers.length + this.#startedActivities.length > 0;
    if (newSnapshot !== oldSnapshot || hasEffects) return this.#result(newSnapshot, activities);
    const noEffects = { emitted: [], timers: [], started: [], effects: [], activityEvents: [] };
    const handled = this.#isHandled === true;
    return { state, isChanged: false, handled, keptActivities: activities, ...noEffects };
  }

  #reset(): void {
    this.#emitted = [];
    this.#timers = [];
    this.#startedActivities = [];
    this.#isHandled = undefined;
  }

  #result(snapshot: AnyMachineSnapshot, activities: StepBase['activities']): StepResult {
    const child = Object.keys(snapshot.children).find((id) => !this.#invocationIds.has(id));
    if (child !== undefined) throw unsupportedFeatureError(`child actor ${child} would run`);
    const invocations = this.#activeInvocations(snapshot);
    // Keep the last invocation of each id, and drop those whose state was exited in the same step.
    const started = this.#startedActivities.filter(
      ({ id }, index, all) =>
        invocations.includes(id) && !all.slice(index + 1).some((later) => later.id === id),
    );
    return {
      state: packSnapshot(snapshot),
      isChanged: true,
      handled: this.#isHandled === true,
      emitted: this.#emitted,
      timers: this.#timers,
      keptActivities: activities.filter(
        ({ id }) => invocations.includes(id) && !started.some((activity) => activity.id === id),
      ),
      started,
      effects: [],
      activityEvents: [],
    };
  }

  #activeInvocations(snapshot: AnyMachineSnapshot): readonly string[] {
    if (this.#invocationIds.size === 0 || snapshot.status !== 'active') return [];
    return activeNodes(snapshot).flatMap((node) => node.invoke.map(({ id }) => id));
  }

  #recordAction({ type, params }: ExecutedAction): void {
    const actionParams = params as BuiltInActionParams;
    switch (type) {
      // Nothing to do: `#activeInvocations` detects the activities whose state was exited.
      case builtInActionTypes.stopChild:
        return;
      case builtInActionTypes.spawnChild:
        return this.#recordInvocation(actionParams);
      case builtInActionTypes.emit:
        return this.#emit(actionParams.event);
      case builtInActionTypes.raise:
        return this.#armTimer(actionParams);
      case builtInActionTypes.cancel:
        this.#timers.push({ type: 'cancel', id: actionParams.sendId });
        return;
      default:
        throw unsupportedFeatureError(`action ${type} would happen`);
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
    if (!this.#activitySources.has(source) || !this.#invocationIds.has(id)) {
      throw unsupportedFeatureError(`child actor ${id} would run`);
    }
    const packed = input === undefined ? {} : { input: pack(input, `the input of ${id}`) };
    this.#startedActivities.push({ id, source, ...packed });
  }

  /** Records a `raise` that has a delay. XState handles one without a delay within the step. */
  #armTimer({ event, id, delay }: BuiltInActionParams): void {
    if (delay === undefined) return;
    const delayMs = timerDelayMs(delay);
    const packed = pack(event, `the event of timer ${id ?? event.type}`);
    this.#timers.push({ type: 'arm', id, delayMs, event: packed });
  }
}

function unsupportedFeatureError(problem: string): Error {
  return new Error(`${problem} on every server: ${olderServerReason}`);
}

function restrictedScope(
  machine: AnyStateMachine,
  perform: (action: ExecutedAction) => void,
): AnyActorScope {
  const scope = inertScope(machine, undefined, perform);
  const throwingStub = (name: string) => (): never => {
    throw new Error(
      `self.${name}() is not allowed in a replicated machine; use raise() or the arguments`,
    );
  };
  Object.assign(scope.self, {
    send: throwingStub('send'),
    getSnapshot: throwingStub('getSnapshot'),
  });
  return scope;
}
