/**
 * Decides whether a failure that an incomplete search has found also happens on a real actor.
 *
 * If the model has skipped nothing on the path, it repeats the path with other seeds. Otherwise the
 * path is replayed on XState's own actors, whose actions run as a dry run (audit/dryRun.ts). The
 * failure must then happen whether the skipped calls of that run do nothing or all that they can.
 */
import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventObject,
} from 'xstate';
import {
  hostedActor,
  isCallbackLogic,
  isPromiseLogic,
  parseBuiltInEvent,
} from '../machines/xstateInternals.js';
import { valueKey } from '../sim/valueKey.js';
import { AuditedModel, type AuditedState } from './audit/auditedModel.js';
import { DryRun } from './audit/dryRun.js';
import { referencesIn } from './audit/hiddenEffects.js';
import type { PathStep, SearchPath } from './explore.js';
import { ActorTree, TransitionNames } from './model/actorTreeModel.js';
import { argumentUsesOf, freeUsesOf } from './model/argumentUses.js';
import { ignoresData, transitionsOf } from './model/chartFunctions.js';
import { isActor, isMachine } from './model/childActors.js';
import { createModel } from './model/createModel.js';
import { clockAtNextTimer, statesIn } from './model/model.js';
import { ModelPlatform } from './model/modelPlatform.js';
import type { ModelSearch, SearchOptions } from './modelSearch.js';
import { stepOf } from './replay.js';
import { waitOf } from './systemUnderTest.js';

export type Condition = (snapshot: any) => unknown;

/** A path to a state in which `condition` is false. */
export interface Failure {
  readonly property: string;
  readonly condition: Condition;
  readonly path: SearchPath;
  readonly problem: 'does not hold' | 'is out of reach';
  /** The key of a dead end from which a real actor may have steps that the model lacks. */
  readonly doubtfulKey?: string | undefined;
}

/** The end of a replay on real actors. */
interface Replay {
  readonly snapshot: AnyMachineSnapshot;
  readonly dryRun: DryRun;
  /** How often the steps have read the clock or a random number. */
  readonly readCount: number;
}

const seeds = Array.from({ length: 32 }, (_, index) => index + 1);
/** The most replays with which one search explores dead ends. */
const deadEndReplaysMax = 2_000;
/** The most states of a dead end that are explored on real actors. */
const deadEndStatesMax = 100;

/** Ends a replay whose actions keep sending events. */
const actionsPerStepMax = 200;

export class Confirmation {
  readonly #machine: AnyStateMachine;
  readonly #options: SearchOptions<AnyStateMachine>;
  readonly #model: AuditedModel;
  readonly #search: ModelSearch;
  readonly #drawsBySeed: unknown[][] = [];
  #deadEndReplayCount = 0;

  constructor(
    machine: AnyStateMachine,
    options: SearchOptions<AnyStateMachine>,
    model: AuditedModel,
    search: ModelSearch,
  ) {
    this.#machine = machine;
    this.#options = options;
    this.#model = model;
    this.#search = search;
  }

  /** Returns the state in which a real actor fails, or undefined if that is not certain. */
  snapshotOf(failure: Failure): AnyMachineSnapshot | undefined {
    const model = this.#model;
    const { initial, steps, state } = failure.path;
    if (model.gaps.size === 0) return state.snapshot;
    if ((state as AuditedState).mayHaveThrown) return undefined;
    const isExact = !model.isUntrusted && !(state as AuditedState).isDoubtful;
    const hasAllEvents =
      failure.doubtfulKey === undefined &&
      [initial, ...steps].every(
        (it) => model.childGaps(it, this.#search.inferred.listedIds).length === 0,
      );
    const real = isExact && hasAllEvents ? undefined : this.#onRealActors(failure);
    if (real !== undefined) return this.#mayThrowInChild(failure.path) ? undefined : real;
    const followsModel =
      isExact || (!model.maySkipEvents && holdsForAnyData(this.#machine, failure));
    return hasAllEvents &&
      followsModel &&
      recursWithOtherSeeds(this.#machine, this.#options, failure)
      ? state.snapshot
      : undefined;
  }

  /** Whether an effect of a child machine, which the search did not run, may throw on a path. */
  #mayThrowInChild(path: SearchPath): boolean {
    const { listedIds } = this.#search.inferred;
    const pending = [path.initial, ...path.steps].flatMap((it) => it.pending);
    if (!pending.some(({ id, logic }) => isMachine(logic) && !listedIds.has(id))) return false;
    try {
      const model = new AuditedModel(this.#machine, { ...this.#options, children: true });
      for (const type of this.#model.listedTypes) model.listedTypes.add(type);
      let state = model.initialState();
      for (const event of replayOf(path)) {
        const step = stepOf(model, state, event);
        if (model.withNeededPayload(step) !== step.event) return true;
        state = step;
      }
      return (state as AuditedState).mayHaveThrown;
    } catch {
      return false; // The path needs a listed result of another child, so the replay decides.
    }
  }

  #onRealActors(failure: Failure): AnyMachineSnapshot | undefined {
    if (this.#options.from !== undefined || !this.#model.closures.hasInspector) return undefined;
    let first: Replay | undefined;
    for (const seed of seeds) {
      const replay = this.#replay(failure, failure.path.steps, seed);
      if (replay === undefined || !this.#staysInDeadEnd(failure, replay, seed)) return undefined;
      first ??= replay;
      // The first two seeds try both surroundings.
      if (seed > 1 && first.readCount + replay.readCount === 0) break;
    }
    const { snapshot } = failure.path.state;
    const {
      dryRun,
      snapshot: { context },
    } = first!;
    const members = Object.entries(context ?? {}).map(([key, value]) => {
      const isSame = textOf(value, dryRun) === textOf(snapshot.context[key], dryRun);
      return [key, isSame || dryRun.isForeign(value) ? snapshot.context[key] : value];
    });
    return { ...snapshot, context: Object.fromEntries(members) };
  }

  /** Whether real actors follow each step of the model from a dead end, until a state repeats. */
  #staysInDeadEnd(failure: Failure, start: Replay, seed: number): boolean {
    if (failure.doubtfulKey === undefined) return true;
    const { graph, shortestPaths, inferred } = this.#search;
    const queue = new Map([['', { key: failure.doubtfulKey, steps: failure.path.steps }]]);
    for (const { key, steps } of queue.values()) {
      const { state } = shortestPaths.get(key)!;
      if (this.#model.childGaps(state, inferred.listedIds).length > 0) return false;
      for (const { target, path } of graph.get(key)!) {
        if (this.#deadEndReplayCount++ > deadEndReplaysMax || queue.size > deadEndStatesMax)
          return false;
        const longer = [...steps, path.last!];
        const replay = this.#replay(failure, longer, seed);
        if (replay?.readCount !== start.readCount) return false;
        const { snapshot, dryRun } = replay;
        const data = [
          this.#options.abstract === undefined && snapshot.context,
          this.#model.sharesOutsideState && dryRun.outside,
        ];
        const text = target + textOf(data, dryRun);
        if (!queue.has(text)) queue.set(text, { key: target, steps: longer });
      }
    }
    return true;
  }

  /** Returns undefined unless real actors end where the model does, with a false condition. */
  #replay(failure: Failure, steps: readonly PathStep[], seed: number): Replay | undefined {
    const { path, condition } = failure;
    this.#options.signal?.throwIfAborted();
    const dryRun = new DryRun(
      this.#model.closures,
      seed % 2 === 0 ? 'busy' : 'idle',
      (this.#drawsBySeed[seed] ??= []),
    );
    dryRun.firesTimers =
      failure.problem !== 'does not hold' ||
      steps.some(({ event, clock }) => clock.nowMs > 0 || parseBuiltInEvent(event.type));
    const expected = (steps.at(-1) ?? path.initial).snapshot;
    const completed = steps.map((it) => ({
      ...it,
      event: this.#model.withNeededPayload(it) ?? it.event,
    }));
    let readCount = 0;
    const platform = new ModelPlatform({
      seed,
      startsWith: this.#model.platform,
      onRead: () => readCount++,
    });
    try {
      return platform.runStep(0, () => {
        const snapshot = dryRun.runSteps(() => this.#run(completed, path.length, dryRun, platform));
        const fails =
          snapshot?.status === expected.status &&
          snapshot.matches(expected.value) &&
          !dryRun.runSteps(() => dryRun.copy(condition)(snapshot));
        return fails && !dryRun.isUnreliable
          ? { snapshot, dryRun, readCount: readCount + dryRun.drawCount }
          : undefined;
      });
    } catch {
      return undefined; // A step has thrown on data that the model does not have.
    }
  }

  /** Takes the steps on real actors. Only the first `timedCount` steps keep their waits. */
  #run(
    steps: readonly PathStep[],
    timedCount: number,
    dryRun: DryRun,
    platform: ModelPlatform,
  ): AnyMachineSnapshot | undefined {
    const { listedIds } = this.#search.inferred;
    const { input, children } = this.#options;
    const inferred = new Set(
      steps
        .filter((it) => !it.isTimer && !this.#model.listedTypes.has(it.event.type))
        .map((it) => it.event.type),
    );
    let actionCount = 0;
    const tree = new ActorTree(
      dryRun.copy(this.#machine),
      dryRun.copy(input),
      new TransitionNames(),
      {
        isReplaced: ({ id }) => children !== true && listedIds.has(id),
        sendOutside: (target, event) =>
          dryRun.runEffect(() => {
            dryRun.isUnreliable ||= referencesIn(event).some(isActor);
            dryRun.copy(target).send(event);
          }),
        substitute: ({ type, exec }) =>
          type.startsWith('xstate.') || exec === undefined
            ? undefined
            : (args: any, params: unknown) => {
                const event = inferred.has(args.event.type)
                  ? dryRun.withAnyPayload(args.event)
                  : args.event;
                if (actionCount++ > actionsPerStepMax * (steps.length + 1))
                  dryRun.isUnreliable = true;
                else dryRun.runEffect(() => dryRun.callIfCopied(exec, { ...args, event }, params));
              },
      },
    );
    const started = new Set<unknown>();
    const startChildren = (): void => {
      for (const { id, actor, logic } of tree.pendingChildren()) {
        if (actor === undefined || started.has(actor) || isMachine(logic)) continue;
        started.add(actor);
        const { placeholder } = dryRun;
        const args = {
          input: (actor as AnyActor).options.input,
          self: actor,
          system: actor.system,
          signal: placeholder,
          emit: placeholder,
          receive: placeholder,
          sendBack: placeholder,
        };
        dryRun.runInBackground(() => dryRun.callIfCopied(Object(logic).config, args));
        // Other logic, such as an observable, may send or end as soon as it starts.
        const original = dryRun.originalOf(logic);
        dryRun.isUnreliable ||=
          !listedIds.has(id) &&
          !isPromiseLogic(original) &&
          !isCallbackLogic(original) &&
          hearsFrom(actor);
      }
    };
    startChildren();
    for (const [index, { event, isTimer, clock }] of steps.entries()) {
      const [timer] = tree.clock.timers;
      if (isTimer === true) {
        if (timer?.event.type !== event.type || (children !== true && timer.owner !== 0))
          return undefined;
        platform.nowMs = timer.dueMs;
        tree.deliver(
          { target: timer.target ?? 0, event: timer.event },
          clockAtNextTimer(tree.clock),
        );
      } else {
        if (index < timedCount) platform.nowMs = Math.max(platform.nowMs, clock.nowMs);
        const delivery = tree.deliveryOf(dryRun.copy({ ...event }));
        if (delivery === undefined || (timer !== undefined && timer.dueMs < platform.nowMs))
          return undefined;
        tree.deliver(delivery, { ...tree.clock, nowMs: platform.nowMs });
      }
      startChildren();
    }
    return tree.actors[0]!.getSnapshot();
  }
}

/** Whether the parent of an actor has a transition for one of its built-in events. */
function hearsFrom(actor: AnyActorRef): boolean {
  const { machine } = hostedActor.parentOf(actor)!.getSnapshot();
  return statesIn(machine.root)
    .flatMap(transitionsOf)
    .some(({ eventType }) => parseBuiltInEvent(eventType)?.about === actor.id);
}

function textOf(value: unknown, dryRun: DryRun): string {
  return valueKey(value, (part) =>
    dryRun.isForeign(part) || isActor(part) || isMachine(part) ? 0 : undefined,
  ).text;
}

/** Returns a function that undoes what steps have changed in place in `value`. */
export function saveContents(value: unknown): () => void {
  const saved = referencesIn(value)
    .filter(
      (it) =>
        Array.isArray(it) ||
        it instanceof Map ||
        it instanceof Set ||
        Object.getPrototypeOf(it) === Object.prototype,
    )
    .map((part: any) => ({
      part,
      members: Object.getOwnPropertyDescriptors(part),
      entries: part instanceof Map || part instanceof Set ? [...part.entries()] : undefined,
    }));
  return () => {
    for (const { part, members, entries } of saved) {
      for (const key of Object.keys(part))
        if (!Object.hasOwn(members, key)) Reflect.deleteProperty(part, key);
      for (const [key, member] of Object.entries(members))
        Reflect.defineProperty(part, key, member);
      if (entries === undefined || Object.isFrozen(part)) continue;
      part.clear();
      for (const [key, item] of entries) (part.set ?? part.add).call(part, key, item);
    }
  };
}

/** Whether a failure follows from states and events alone, so that wrong data cannot fake it. */
function holdsForAnyData(machine: AnyStateMachine, { path, condition }: Failure): boolean {
  const { initial, steps } = path;
  return (
    freeUsesOf(condition).length === 0 &&
    argumentUsesOf(condition).every((use) =>
      /^(?:value|matches|hasTag)$/u.test(use.path[1] ?? use.name ?? ''),
    ) &&
    [initial, ...steps].every(({ children = [] }) => children.length === 0) &&
    ignoresData(
      machine,
      steps.map(({ event }) => event.type),
    )
  );
}

/** Whether a failure also happens with other random numbers, and with a clock that advances. */
function recursWithOtherSeeds(
  machine: AnyStateMachine,
  options: SearchOptions<AnyStateMachine>,
  { path, condition }: Failure,
): boolean {
  const recurs = (seed: number): boolean => {
    const platform = new ModelPlatform({ seed });
    const model = createModel(machine, options, { platform, allowsCrash: true, sendOutside() {} });
    let state = model.initialState();
    for (const event of replayOf(path)) state = stepOf(model, state, event);
    const { snapshot } = state;
    return (
      snapshot.matches(path.state.snapshot.value) && !platform.runStep(0, () => condition(snapshot))
    );
  };
  try {
    return seeds.every(recurs);
  } catch {
    return false; // The machine has left the path, so one of its events cannot happen.
  }
}

/** Returns the events and waits of a path, in the form that `testEvents` replays. */
export function replayOf({ initial, steps }: Pick<SearchPath, 'initial' | 'steps'>): EventObject[] {
  return steps.flatMap(({ event, clock, isTimer }, index) => {
    const afterMs = clock.nowMs - (steps[index - 1] ?? initial).clock.nowMs;
    return afterMs > 0 && isTimer !== true ? [waitOf(afterMs), event] : [event];
  });
}
