/**
 * A model that records its gaps: whatever a real actor can do and the model cannot. A search is
 * complete only if it met no gap. These are represented, and anything else is a gap:
 *
 * - Steps that read neither the clock nor a random number, leave the previous state unchanged, and
 *   give the same result when they are repeated.
 * - Values whose whole state `valueKey` shows, and functions and symbols that are constants.
 * - Child machines that run, promises, callbacks of the root, and actors whose events are listed.
 * - Actions, promises and callbacks whose source only reads actors and the context. The model
 *   cannot run them, because they have side effects. Actions and callbacks must also pass dry
 *   runs. That the calls which those skip return is not proved, but listed in `assumptions`.
 * - Steps whose functions are known to be pure, as audit/outsideReads.ts defines it.
 */
import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventObject,
} from 'xstate';
import {
  activeStateNodes,
  type BoundAction,
  type BuiltInActionParams,
  builtInActionTypes,
  hostedActor,
  implementationsOf,
  invokedSources,
  isCallbackLogic,
  isIdleParent,
  isPromiseLogic,
  isResolvingOutput,
} from '../../machines/xstateInternals.js';
import { namesText } from '../../properties/warnings.js';
import { activityDefinitionOf } from '../../services/replicated/activities/activity.js';
import { type ValueKey, valueKey } from '../../sim/valueKey.js';
import { historyText, messageOf } from '../formatState.js';
import { hasThrow } from '../model/argumentUses.js';
import { readsInput, runningFunctionsOf } from '../model/chartFunctions.js';
import { isActor, isGeneratedId, isMachine, type PendingChild } from '../model/childActors.js';
import { type ChildrenOptions, createModel } from '../model/createModel.js';
import { type Model, type ModelStart, type ModelState, statesIn } from '../model/model.js';
import { ModelPlatform } from '../model/modelPlatform.js';
import { isMutable } from './confinement.js';
import { checkBuiltIn, EffectErrors, type EffectHistory } from './effectErrors.js';
import { effectOf, referencesIn } from './hiddenEffects.js';
import { withoutTracker } from './instrument.js';
import { Closures, withoutMock } from './nodeClosures.js';
import { type Doubt, OutsideReads } from './outsideReads.js';
import { UnprovenError } from './unknowns.js';

interface AuditOptions extends ModelStart, ChildrenOptions {
  readonly events?: unknown;
  readonly abstract?: unknown;
}

export interface AuditedState extends ModelState {
  /** The structure of everything that decides the state's future. */
  readonly text: string;
  /** Which of the state's objects are the same, or are constants, as `===` would show. */
  readonly identities: string;
  /** Whether the path to this state skipped an effect, so that a real actor may leave the path. */
  readonly isDoubtful: boolean;
  /** Whether an action or callback on the path has failed its dry run. */
  readonly mayHaveThrown: boolean;
  readonly effects: EffectHistory | undefined;
  /** The number of actions on the path. */
  readonly actionCount: number;
  readonly guess: PayloadGuess | undefined;
}

/** The unlisted event of a step, with the checks that may have guessed its payload. */
interface PayloadGuess {
  readonly event: EventObject;
  readonly checks: (() => void)[];
  passing?: EventObject | undefined;
}

/** A chart's first steps are repeated often, to notice a random guard in a small chart too. */
const earlySteps = { count: 16, repeats: 12 };
/** A transition is repeated this many times, and later only if it stores an unknown object. */
const repeatsPerTransition = 50;
/** An effect that uses outside state is checked again on this many paths, each on its own. */
const rechecksMax = 16;

const hasParent = 'the machine has a parent';
const provideRemedy = 'name the code in `setup` and replace it with `machine.provide`';
const doubtMessages: Readonly<Record<Doubt, (names: string) => string>> = {
  variable: (names) =>
    `the chart reads ${names}, which may be assigned; ` +
    `use a constant, or move it into the context or input`,
  object: (names) =>
    `the chart reads ${names}, which other code may change; ` +
    `freeze the object and its parts, or move it into the context or input`,
  platform: (names) =>
    `the chart uses ${names}, which is not known to be pure; ` +
    `pass the value in an event or the input, or ${provideRemedy}`,
  unreadable: (names) =>
    `the search cannot see ${names}; ` +
    `run it in Node, move the value into the input, or ${provideRemedy}`,
  'the clock': (names) => `the chart reads the clock with ${names}; pass the value in an event`,
  'a random number': (names) =>
    `the chart reads a random number with ${names}; pass the value in an event`,
};

export class AuditedModel implements Model {
  readonly gaps = new Set<string>();
  /** The gaps that prevent a proof, but no counterexample, such as an object that is passed on. */
  readonly proofGaps = new Set<string>();
  /** What the search takes for granted of the code that did not run. */
  readonly assumptions = new Set<string>();
  /** The types of the events that the test lists. */
  readonly listedTypes = new Set<string>();
  readonly platform = new ModelPlatform({
    onRead: (source) => this.#auditSource(source),
  });
  /** The same model, without the comparison of repeated steps. */
  readonly inner: Model;
  /** Whether a step may have read a wrong value. Only a real actor confirms a path then. */
  isUntrusted = false;
  /** Whether the model has skipped something that may involve an actor. */
  maySkipEvents = false;
  readonly closures = new Closures();
  /** Whether the chart's own code may change something outside that a step or condition reads. */
  sharesOutsideState = false;
  /** Whether a step was no pure function of its state. */
  #isImpure = false;
  readonly #reads = new OutsideReads(this.closures);
  readonly #errors = new EffectErrors(this.closures);
  /** The first checks of each action or callback that has used outside state. */
  readonly #rechecks = new Map<string, (() => void)[]>();
  readonly #errorGaps = new Map<string, string>();
  readonly #machines = new Set<AnyStateMachine>();
  readonly #events = new Set<EventObject>();
  readonly #skippedActions = new Set<unknown>();
  readonly #options: AuditOptions;
  /** The references that states have held. A constant has a positive number, any other has 0. */
  readonly #references = new Map<unknown, number>();
  readonly #stubs = new WeakSet<AnyActorRef>();
  readonly #countsByTransitions = new Map<string, number>();
  #initial: AuditedState | undefined;
  #actions: BoundAction[] = [];
  #guess: PayloadGuess | undefined;
  #stepCount = 0;
  #hasSkippedEffect = false;
  #mayHaveThrown = false;

  constructor(machine: AnyStateMachine, options: AuditOptions) {
    this.#options = options;
    this.#addMachine(machine);
    if (!('input' in options) && options.from === undefined && readsInput(machine))
      this.proofGaps.add('the chart reads its input; set `input`, even if only to undefined');
    this.inner = createModel(machine, options, {
      platform: this.platform,
      allowsCrash: true,
      onGap: (message) => {
        this.maySkipEvents = true;
        this.#skipEffect(message);
      },
      onAction: (action) => this.#actions.push(action),
      sendOutside: ({ id }, event) => {
        if (!referencesIn(event).some(isActor)) return;
        this.maySkipEvents = true;
        this.#skipEffect(`${id} runs outside the chart and may reply; invoke it as a child`);
      },
      onStub: (actor) => this.#watchSnapshot(actor),
    });
  }

  get lines(): readonly string[] {
    return this.inner.lines;
  }

  initialState(): ModelState {
    return (this.#initial ??= this.#audit('the start', undefined, () => this.inner.initialState()));
  }

  canReceive(state: ModelState, event: EventObject): boolean {
    // A callback is never done, unless the test lets it stand in for another actor.
    const endsCallback = state.pending.some(
      ({ id, logic }) => event.type === `xstate.done.actor.${id}` && isCallbackLogic(logic),
    );
    if (endsCallback && !this.listedTypes.has(event.type)) return false;
    return this.inner.canReceive(state, event);
  }

  step(state: ModelState, event: EventObject): ModelState {
    this.#events.add(event);
    // A function may create its payloads anew for each state, so they are no constants.
    if (typeof this.#options.events === 'function')
      for (const item of valueKey(event, (part) => (isActor(part) ? 0 : undefined)).references)
        if (typeof item === 'object' && !this.#references.has(item)) this.#references.set(item, 0);
    const unlisted = this.listedTypes.has(event.type) ? undefined : event;
    if (unlisted !== undefined) this.#errors.addUnlisted(unlisted);
    return this.#audit(
      event.type,
      state as AuditedState,
      () => this.inner.step(state, event),
      unlisted,
    );
  }

  /** Returns the event of a step with the payload that its effects need, if one can be found. */
  withNeededPayload(step: ModelState & { readonly event: EventObject }): EventObject | undefined {
    const { guess } = step as ModelState as AuditedState;
    if (guess?.event !== step.event) return step.event;
    return (guess.passing ??= this.#errors.findPassing(step.event, () => {
      for (const check of guess.checks) check();
    }));
  }

  fireNextTimer(state: ModelState): ModelState {
    const { type } = state.clock.timers[0]!.event;
    return this.#audit(type, state as AuditedState, () => this.inner.fireNextTimer(state));
  }

  /** Returns the key of a whole state: its machines, its timers and its pending children. */
  keyOf({ snapshot, children = [], clock, pending, actors = [] }: ModelState): ValueKey {
    const partsOf = (machine: AnyMachineSnapshot): unknown[] => [
      `${machine.status} ${JSON.stringify(machine.value)} ${historyText(machine)}`,
      machine.context,
      machine.output,
      ...Object.keys(machine.children)
        .sort()
        .map((id) => machine.children[id]),
    ];
    const timers = clock.timers.flatMap((timer) => [
      timer.event,
      clock.uncancellable?.includes(timer) === true ? undefined : timer.id,
      actors[timer.owner ?? 0],
      actors[timer.target ?? 0],
    ]);
    const ids = pending.map(({ id }) => (isGeneratedId(id) ? '' : id)).sort();
    const parts = partsOf(snapshot).concat(children.flatMap(partsOf), ids.join(), timers);
    const key = valueKey(parts, (value) => {
      if (isMachine(value)) return value.id;
      if (!isActor(value)) return undefined;
      const id = isGeneratedId(value.id) ? '' : value.id;
      const logic = hostedActor.logicOf(value);
      if (!actors.includes(value) || !isMachine(logic)) return id;
      const own = value.getSnapshot();
      return [id, logic, hostedActor.isRunning(value) ? children.indexOf(own) : partsOf(own)];
    });
    const references = key.references.filter((item) => item !== parts && item !== snapshot.context);
    return { ...key, references };
  }

  /** Records a gap if a later step has changed `state`. */
  checkUnchanged(state: ModelState): void {
    if (this.keyOf(state).text !== (state as AuditedState).text)
      this.#markImpure('the chart changes its context in place; return new values from `assign`');
  }

  /**
   * Records a gap for all that the code of `states`, or a condition, may read outside the chart.
   * `forbidsErrors` says that an invariant fails if an action throws.
   */
  checkOutside(
    states: readonly ModelState[],
    conditions: readonly unknown[],
    forbidsErrors: () => boolean,
  ): void {
    this.#recheckEffects();
    const reads = this.#reads;
    for (const { machine } of states.flatMap(({ children = [] }) => children))
      this.#addMachine(machine);
    const logics = new Set(states.flatMap(({ pending }) => pending.map(({ logic }) => logic)));
    const held = referencesIn([states.map(contextsOf), this.#options.input, this.#events]);
    const effects = new OutsideReads(this.closures, { entersPackages: false });
    for (const code of this.#skippedActions) effects.add(code);
    for (const logic of logics) if (isCallbackLogic(logic)) effects.add(Object(logic).config);
    effects.addMembersOf(held);
    for (const name of effects.doubts.keys())
      if (!effects.stepNames.has(name)) this.assumptions.add(`${name} causes no error`);
    if (reads.mentions('_parent') || effects.mentions('_parent')) this.assumptions.add(hasParent);
    // A proof that nothing throws must not assume it.
    const assumed = [...this.assumptions].findLast((it) => it !== hasParent);
    if (assumed !== undefined && forbidsErrors())
      this.proofGaps.add(
        `an invariant forbids errors, but the search cannot prove that ${assumed}; ` +
          `list any payload that it reads in \`events\`, or ${provideRemedy}`,
      );
    for (const logic of logics) effects.add(Object(logic).config);
    reads.addMembersOf(held);
    for (const { config } of this.#machines) reads.add(config.context);
    const runsOutside = (it: object) =>
      isActor(it) && hostedActor.isRunning(it) && hostedActor.parentOf(it) === undefined;
    if (reads.mentions('getSnapshot') && held.some(runsOutside)) {
      this.isUntrusted = true;
      this.gaps.add(
        'the chart may read the snapshot of an outside actor; pass the value in an event',
      );
    }
    const mayWrite = reads.writes.size + effects.writes.size + effects.doubts.size > 0;
    // What a condition reads is part of the question, unless the chart may change it.
    const ofConditions = new OutsideReads(this.closures);
    for (const code of conditions) ofConditions.add(code);
    ofConditions.addMembersOf(held);
    const isSource = (doubt: string) => doubt === 'the clock' || doubt === 'a random number';
    const doubts = [
      ...new Map([
        ...reads.doubts,
        ...[...ofConditions.doubts].filter(([, it]) => mayWrite || isSource(it)),
      ]),
    ];
    for (const [doubt, messageFor] of Object.entries(doubtMessages)) {
      const names = doubts.filter(([, it]) => it === doubt).map(([name]) => name);
      if (names.length === 0) continue;
      this.sharesOutsideState ||= mayWrite && !isSource(doubt) && this.closures.hasInspector;
      this.isUntrusted ||= this.sharesOutsideState || doubt === 'the clock';
      (this.isUntrusted || isSource(doubt) ? this.gaps : this.proofGaps).add(
        messageFor(namesText(names)),
      );
    }
    const changeable = new Set(held.filter((it) => typeof it === 'object' && isMutable(it)));
    for (const [value, name] of effects.exposed)
      if (referencesIn(value).some((it) => changeable.has(it))) {
        this.isUntrusted = true;
        this.gaps.add(
          `code that does not run may change the context through ${name}; ` +
            `freeze it, or give the chart a copy`,
        );
      }
  }

  /** Returns why the children of a state are not represented. `listedIds` have listed events. */
  childGaps(state: ModelState, listedIds: ReadonlySet<string>): string[] {
    const { pending } = state;
    return pending.flatMap((child) => {
      const { id, actor, logic, isNested } = child;
      const name = nameOf(child);
      if (pending.some((other) => other !== child && other.id === id))
        return `two running actors have the id ${id}, and only one of them gets results`;
      if (isPromise(child) && isGeneratedId(id))
        return 'a spawned promise has no `id`, so its result cannot be sent';
      const effectWith = (args: object) =>
        effectOf(Object(logic).config, [args], this.#watchedIn(state), this.closures);
      const effect = effectWith({ input: (actor as AnyActor | undefined)?.options?.input });
      if (effect === 'shares') this.proofGaps.add(sharingGap(`the actor ${name}`));
      if (effect === 'acts' || effect === 'sends')
        return (
          `${name} does not run, but may use an actor or change the context through its input; ` +
          provideRemedy
        );
      if (listedIds.has(id)) return [];
      if (isMachine(logic))
        return (
          `the machine of ${name} does not run; ` +
          'set `children: true`, or list its results in `events`'
        );
      const { work } = activityDefinitionOf(logic) ?? {};
      const sendsBack = (): boolean =>
        isCallbackLogic(logic) ||
        /\bsendBack\b/u.test(String(work)) ||
        effectOf(work, [{ sendBack: actor }], [], this.closures) !== 'none';
      // The search sends the root every event that a callback or an activity could send back.
      const isKnown =
        (isPromise(child) || isCallbackLogic(logic)) &&
        !(isNested && sendsBack()) &&
        effectWith({ self: actor, system: actor?.system }) === 'none';
      if (isKnown && (actor === undefined || !hostedActor.isSynced(actor))) return [];
      return `${name} does not run, and what it sends is unknown; list its results in \`events\``;
    });
  }

  #addMachine(machine: AnyStateMachine): void {
    if (this.#machines.has(machine)) return;
    this.#machines.add(machine);
    for (const code of runningFunctionsOf(machine)) this.#reads.add(code);
    if (this.#options.children !== true) return;
    const sources = [
      ...statesIn(machine.root).flatMap(invokedSources),
      ...Object.values(implementationsOf(machine).actors),
    ];
    for (const child of sources) if (isMachine(child)) this.#addMachine(child);
  }

  #audit(
    cause: string,
    before: AuditedState | undefined,
    step: () => ModelState,
    unlisted?: EventObject,
  ): AuditedState {
    this.#guess = unlisted && { event: unlisted, checks: [] };
    this.#hasSkippedEffect = false;
    this.#mayHaveThrown = before?.mayHaveThrown === true;
    this.#actions = [];
    const state = step();
    // With `children`, a step repeats the actions of its whole path.
    const repeatedCount = this.#options.children === true ? (before?.actionCount ?? 0) : 0;
    const actions = this.#actions.slice(repeatedCount);
    this.#errors.history = before?.effects;
    for (const action of actions) this.#auditAction(action, state);
    const earlier = before?.pending.map((child) => identityOf(child, before)) ?? [];
    for (const child of state.pending)
      if (isCallbackLogic(child.logic) && !earlier.includes(identityOf(child, state)))
        this.#auditCallback(child, state);
    const key = this.keyOf(state);
    const name = state.lines.join() || cause;
    const takenCount = (this.#countsByTransitions.get(name) ?? 0) + 1;
    this.#countsByTransitions.set(name, takenCount);
    const hasNews =
      takenCount <= repeatsPerTransition ||
      key.references.some((item) => !this.#references.has(item));
    const repeats = this.#stepCount++ < earlySteps.count ? earlySteps.repeats : Number(hasNews);
    let repeated = key;
    for (let count = 0; count < repeats && !this.#isImpure; count++) {
      repeated = this.keyOf(step());
      if (repeated.text === key.text) continue;
      if (before !== undefined) this.checkUnchanged(before);
      if (!this.#isImpure)
        this.gaps.add(`${cause} gives different results, so it depends on more than the state`);
      this.#isImpure = true;
    }
    // Without `children`, the context is created once, so its functions are constants.
    const isOnlyStart = before === undefined && this.#options.children !== true;
    for (const [index, item] of key.references.entries()) {
      if (this.#references.has(item)) continue;
      const isConstant =
        (repeated !== key && repeated.references[index] === item) ||
        (isOnlyStart && typeof item !== 'object');
      this.#references.set(item, isConstant ? this.#references.size + 1 : 0);
    }
    return {
      ...state,
      text: key.text,
      mayHaveThrown: this.#mayHaveThrown,
      effects: this.#errors.history,
      actionCount: (before?.actionCount ?? 0) + actions.length,
      guess: this.#guess,
      identities: this.#options.abstract === undefined ? this.#identitiesOf(key) : '',
      isDoubtful: before?.isDoubtful === true || this.#hasSkippedEffect,
    };
  }

  #identitiesOf({ references, opaque }: ValueKey): string {
    const cannotCompare = (what: string): unknown =>
      this.gaps.add(`a state holds ${what}, which cannot be compared; use \`abstract\``);
    for (const name of opaque) cannotCompare(`an instance of ${name}`);
    const numbers = new Map<unknown, number>();
    const numberOf = (item: unknown): number => {
      const constant = this.#references.get(item)!;
      if (constant > 0) return constant;
      if (typeof item === 'function') cannotCompare('a function that a step creates');
      if (!numbers.has(item)) numbers.set(item, -numbers.size);
      return numbers.get(item)!;
    };
    return this.#isImpure ? '' : references.map(numberOf).join();
  }

  #markImpure(message: string): void {
    this.#isImpure = true;
    this.isUntrusted = true;
    this.gaps.add(message);
  }

  #skipEffect(message: string): void {
    this.#hasSkippedEffect = true;
    this.gaps.add(message);
  }

  /** Returns the values that code which does not run must leave unchanged. */
  #watchedIn(state: ModelState): unknown[] {
    return [...contextsOf(state), ...this.#reads.confined];
  }

  #auditSource(source: string): void {
    const gap = `the chart reads ${source}, which the search does not vary; pass it in an event`;
    if (this.gaps.has(gap)) return;
    if (isResolvingOutput())
      this.assumptions.add(`${source} causes no error in \`log\` or \`emit\``);
    else this.gaps.add(gap);
  }

  /** Only the whole search shows which outside state the chart sets up itself, on some paths. */
  #recheckEffects(): void {
    this.#errors.isThorough = true;
    for (const [subject, checks] of this.#rechecks)
      try {
        if (!this.#errorGaps.has(subject)) for (const check of checks) check();
      } catch (error) {
        this.isUntrusted = true;
        this.#addErrorGap(subject, error);
      }
  }

  #checkReturns(subject: string, check: () => boolean): void {
    const { history } = this.#errors;
    const repeat = (): void => {
      this.#errors.history = history;
      check();
    };
    try {
      if (!check()) {
        this.assumptions.add(`no skipped call or unknown data makes ${subject} throw`);
        this.#guess?.checks.push(repeat);
      }
      const earlier = this.#rechecks.get(subject) ?? [];
      if (this.#errors.history !== history && earlier.length < rechecksMax)
        this.#rechecks.set(subject, [...earlier, repeat]);
    } catch (error) {
      this.#mayHaveThrown = true;
      this.#addErrorGap(subject, error);
    }
  }

  #addErrorGap(subject: string, error: unknown): void {
    const problem =
      error instanceof UnprovenError
        ? `, since ${error.message}`
        : ` "${withoutTracker(messageOf(error))}"; correct it`;
    const remedies = `list any payload that it reads in \`events\`, or ${provideRemedy}`;
    if (!this.#errorGaps.has(subject))
      this.#errorGaps.set(subject, `${subject} may throw${problem}, ${remedies}`);
    this.#skipEffect(this.#errorGaps.get(subject)!);
  }

  #auditCallback(child: PendingChild, { snapshot }: ModelState, received?: EventObject): void {
    const subject = `the callback ${nameOf(child)}`;
    // The search itself sends an error for which the chart has a transition.
    const isHandled = activeStateNodes(snapshot).some(({ transitions }) =>
      transitions.get(`xstate.error.actor.${child.id}`)?.some(({ guard }) => guard === undefined),
    );
    this.#checkReturns(subject, () => {
      try {
        return this.#errors.checkCallback(
          Object(child.logic).config,
          child.actor as AnyActor | undefined,
          received,
        );
      } catch (error) {
        if (isHandled) return false;
        throw error;
      }
    });
  }

  #auditSend({ to, event }: BuiltInActionParams, state: ModelState): void {
    if (isIdleParent(to)) this.assumptions.add(hasParent);
    const child = state.pending.find(({ actor, logic }) => actor === to && isCallbackLogic(logic));
    if (child !== undefined) this.#auditCallback(child, state, event);
  }

  #auditAction(action: BoundAction, state: ModelState): void {
    const { type, exec, info, params } = action;
    if (type === builtInActionTypes.sendTo) this.#auditSend(params as BuiltInActionParams, state);
    if (type.startsWith('xstate.')) {
      this.#checkReturns(`the action ${type}`, () => checkBuiltIn(action, state));
      return;
    }
    const contexts = [Object(info).context, ...this.#watchedIn(state)];
    this.#checkReturns(`the action ${type}`, () => this.#errors.checkAction(action));
    if (
      !this.closures.hasInspector &&
      !this.#skippedActions.has(exec) &&
      hasThrow(withoutMock(exec))
    )
      this.proofGaps.add(
        `the action ${type} does not run, but may throw; ` +
          'state its condition as an invariant, and replace it with `machine.provide`',
      );
    this.#skippedActions.add(exec);
    const effect =
      exec && this.#errors.actsThroughStep(exec)
        ? 'sends'
        : effectOf(exec, [info, params], contexts, this.closures);
    if (effect === 'shares') this.proofGaps.add(sharingGap(`the action ${type}`));
    if (effect === 'none' || effect === 'shares') return;
    this.maySkipEvents ||= effect === 'sends';
    this.#skipEffect(
      `the action ${type} may use an actor or change the context, but only built-in actions run; ` +
        `use \`raise\`, \`sendTo\` or \`assign\`, or ${provideRemedy}`,
    );
  }

  #watchSnapshot(actor: AnyActorRef): void {
    if (this.#stubs.has(actor)) return;
    this.#stubs.add(actor);
    const snapshot = new Proxy(actor.getSnapshot(), {
      get: (target, name) => {
        // XState itself reads the children of an actor that it stops.
        if (name !== 'children')
          this.#markImpure(`the snapshot of ${nameOf(actor)} is read, but that actor does not run`);
        return Reflect.get(target, name);
      },
    });
    actor.getSnapshot = () => snapshot;
  }
}

/** With `children`, each step creates the actors anew, and only their numbers stay. */
function identityOf({ actor }: PendingChild, { actors }: ModelState): unknown {
  return actors?.indexOf(actor!) ?? actor;
}

function nameOf({ id }: { readonly id: string }): string {
  return isGeneratedId(id) ? 'a spawned actor' : id;
}

/** Whether a child ends like a promise. One without an implementation is taken to. */
export function isPromise({ logic }: PendingChild): boolean {
  return logic === undefined || (!isMachine(logic) && isPromiseLogic(logic));
}

function sharingGap(subject: string): string {
  return (
    `${subject} passes a part of the context to code that may change it; ` +
    `use a \`structuredClone\` of that part, or ${provideRemedy}`
  );
}

function contextsOf({ snapshot, children = [] }: ModelState): unknown[] {
  return [snapshot, ...children].map(({ context }) => context);
}
