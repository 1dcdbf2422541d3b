/**
 * Runs one step of an instance that is a system of actors, as in version 4 of the step semantics
 * (see `semanticsVersions.ts`).
 *
 * The actors are XState's own, so mailboxes, `sendTo`, `stopChild` and error propagation behave as
 * under `createActor`. Only their environment is replaced:
 *
 * - Actors are rebuilt from the stored state before the step, and serialized after it. Each has a
 *   number that is unique in its instance; references and timers are stored with these numbers.
 * - Delayed events become timer commands, and so do deadlines (`deadlineTimers.ts`).
 * - Logic with side effects is replaced by a stub, which mirrors the activity on the leader.
 * - The stub of a child instance sends messages (`messages/links.ts`).
 * - Plain function actions are collected for the leader instead of being run.
 *
 * An error in a child goes to its parent, as in XState. The whole step is rejected if an error
 * reaches the root, a value cannot be serialized, or a limit is exceeded.
 */

import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyTransitionDefinition,
  createActor,
  type EventObject,
} from 'xstate';
import { copyParts } from '../../../../actors/basics/copyValue.js';
import { asError } from '../../../../actors/raftError.js';
import { withLazyFields } from '../../../../actors/wire/lazyFields.js';
import { linkDefinitionOf, replyType } from '../../../../machines/xstate/replicatedParts.js';
import {
  activeNodes,
  activeStateNodes,
  type BoundAction,
  blankLogic,
  blankSnapshot,
  builtInActionTypes,
  HostedSystem,
  hostedActor,
  isAfterEventType,
  parseBuiltInEvent,
  type ScheduledEvent,
  type SystemHost,
} from '../../../../machines/xstate/xstateInternals.js';
import { childLogicsOf } from '../../model/packing/childLogic.js';
import {
  type Budget,
  budgetOf,
  copyPacked,
  type Extension,
  type Packed,
  pack,
  packJson,
  unpack,
} from '../../model/packing/pack.js';
import { plainDataExtension, withActors, withErrors } from '../../model/packing/packExtensions.js';
import {
  type FinishedWork,
  type Invocations,
  type Link,
  type PackedActor,
  type PackedMachineState,
  type PackedState,
  packSnapshot,
  type References,
  resolveMachineState,
  sessionIdOf,
  snapshotTemplateOf,
} from '../../model/packing/packedState.js';
import { keepingIdentity } from '../../model/packing/sharedObjects.js';
import { Rejection } from '../../model/rejection.js';
import { type Activity, addressOf, emptyList } from '../../model/state/instance.js';
import { countInvocation, originOf } from '../../model/state/invocationKey.js';
import {
  type ActivityEvent,
  activityEventTypes,
  type Delivery,
  type LeaderAction,
  type StartedActivity,
  type StepBase,
  type StepResult,
  type TimerCommand,
  timerDelayMs,
  type Writable,
} from '../../model/stepResult.js';
import { withStandIns } from '../../sandbox/errorClasses.js';
import { exposures } from '../../sandbox/proxyExposure.js';
import { now, reportTransitions, running } from '../../sandbox/stepContext.js';
import {
  cancellationOf,
  createLink,
  isChildLink,
  isInvokedIn,
  messageToChild,
  stopEvent,
} from '../messages/links.js';
import { questionOf } from '../messages/questions.js';
import type { ReplyEvent } from '../messages/reply.js';
import { messageType } from '../messages/sendToInstance.js';
import { effectsRemedy } from '../validation/validateMachine.js';
import { type DeadlineOwner, deadlineCommands } from './deadlineTimers.js';
import { hasStayedIn, withFiredTimer } from './finishedWork.js';
import { activitySource, childLogic, type HostedChart, type HostedLogic } from './hostedLogic.js';
import { assertRunnable, outcomeOf, refuseLostOutcome } from './spawnedWork.js';
import {
  type EntryHost,
  entryEventType,
  entryRemedy,
  StateEntry,
  startsOnEntry,
} from './stateEntry.js';
import {
  type ActorUpgrade,
  compute,
  doneEventOf,
  eventlessTrigger,
  hasEnabledAlways,
  isComplete,
  moveRemedy,
  type TransitionTime,
} from './upgradeStep.js';

/** Limits on the actors of one instance. A step that exceeds a limit is rejected. */
export const systemLimits = {
  actorsMax: 1_000,
  /** The maximum nesting depth of child actors. Sends that trigger sends may nest twice as deep. */
  depthMax: 64,
  sendsMax: 10_000,
} as const;

export interface SystemOptions {
  /** The name under which the instances are stored, and those of all renamed machines. */
  readonly name: string;
  readonly storedNames?: ReadonlyMap<string, string> | undefined;
  readonly root: HostedChart;
  /** If set to `'leader'`, side effects are allowed, and the leader runs them. */
  readonly effects: 'leader' | undefined;
  /** Whether the machine has any activity or child instance. */
  readonly mayInvoke: boolean;
}

export interface Creation extends Pick<StepBase, 'countsInvocations' | 'keepsValues'> {
  /** The origin of a child instance; see `invocationKey.ts`. */
  readonly origin?: string | undefined;
}

interface ActorRecord {
  readonly number: number;
  readonly actor: AnyActorRef;
  readonly parent: ActorRecord | undefined;
  readonly src: string;
  /** The actor's logic. Undefined if the actor has ended and this machine version lacks it. */
  readonly logic: HostedLogic | undefined;
  /** The snapshot from before the step. Undefined if the step created the actor. */
  previousSnapshot?: unknown;
  /** An ended actor that this machine version cannot restore. It is stored again unchanged. */
  unresolvedActor?: PackedActor;
  link?: Link | undefined;
  finishedWork?: FinishedWork;
}

type PendingTimer = ScheduledEvent | TimerCommand;

export class ActorSystem implements SystemHost {
  readonly #options: SystemOptions;
  readonly #key: string;
  readonly #system = new HostedSystem(this);
  readonly #members = new Map<number, ActorRecord>();
  #references!: References;
  #keepsValues = false;
  /** For all that the step produces besides its state. */
  readonly #budget = budgetOf('what the step emits, sends and starts', 'resultBytesMax');
  readonly #emitted: EventObject[] = [];
  readonly #timers: PendingTimer[] = [];
  readonly #effects: LeaderAction[] = [];
  readonly #activityEvents: ActivityEvent[] = [];
  #phase: 'restoring' | 'stepping' | 'over' = 'stepping';
  #lastActorNumber = -1;
  #newActorNumber = 0;
  /** Undefined if the instance does not count its invocations. */
  #invocations: Invocations | undefined;
  #sendCount = 0;
  #sendDepth = 0;
  #deliveredEvent: EventObject | undefined;
  #receiver: AnyActorRef | undefined;
  #isHandled = false;
  #hasDeadlines = false;
  /** The transitions of this step. They are collected only if it matters which states they exit. */
  #taken: (readonly [AnyActorRef, AnyTransitionDefinition])[] | undefined;
  /** Set while an upgrade enters new states. */
  #entry: StateEntry | undefined;
  #hasCaller = false;
  #reply: ReplyEvent | undefined;
  /** Set from the end of an activity until it has sent its outcome, which is its last act. */
  #expectsOutcome = false;
  /** That outcome and its receiver. It is delivered after the activity's stack has unwound. */
  #outcome: readonly [AnyActorRef, EventObject] | undefined;
  /** The first error that rejects the step. It is stored because XState catches thrown errors. */
  #stepError: Error | undefined;
  /** The actors that are reachable from the state that is being serialized. */
  readonly #reached = new Set<ActorRecord>();
  /** Those among them to which a value refers, such as a field of a context. */
  #held: Set<ActorRecord> | undefined;
  /** Receives the events that the leader's side effects send after the step has ended. */
  #sendLater: ((delivery: Delivery) => void) | undefined;

  /** Creates an actor system for one call of `begin`, `deliver` or `upgrade`. */
  constructor(options: SystemOptions, key: string) {
    this.#options = options;
    this.#key = key;
  }

  #chooseEncoding(keepsValues = false): void {
    const referenceTo = (number: number) => this.#referenceTo(number);
    const numberOf = (value: object) => {
      const member = this.#memberOf(value);
      if (member !== undefined) (this.#held ??= new Set()).add(member);
      return this.#markReachable(value);
    };
    const extension = withActors(numberOf, referenceTo, keepsValues ? undefined : withErrors);
    this.#references = { extension, referenceTo };
    this.#keepsValues = keepsValues;
  }

  /** Returns the extension for one pass over the whole state. */
  #stateExtension(): Extension {
    const extension = { ...this.#references.extension, isForState: true };
    const budget = budgetOf('a state', 'stateLengthMax');
    return this.#keepsValues ? keepingIdentity(extension, budget) : { ...extension, budget };
  }

  begin(input: unknown, { countsInvocations, keepsValues, origin }: Creation = {}): StepResult {
    this.#chooseEncoding(keepsValues);
    if (countsInvocations) this.#beginCounting(origin === undefined ? undefined : [origin]);
    const root = this.#system.createRoot(this.#options.root.machine, this.#key, input);
    root.subscribe(errorObserver);
    root.start();
    return this.#finish(undefined);
  }

  deliver(base: StepBase, { event, to = 0, fallbacks, call, following }: Delivery): StepResult {
    this.#hasCaller = call !== undefined;
    const restored = this.#restore(base);
    this.#receiver = this.#members.get(to)?.actor;
    this.#deliveredEvent = unpack(event, 'event', this.#references.extension) as EventObject;
    const { type, value } = this.#deliveredEvent as ReportEvent;
    if (type === stopEvent.type && to === 0) return this.#stop(restored);
    const isRecorded = base.recordsWork === true && this.#recordTimer(to, type);
    if (fallbacks !== undefined) this.#bubble([to, ...fallbacks]);
    else if (this.#receiver === undefined) return this.#finish(restored);
    else if (type !== activityEventTypes.event) {
      // The event counts as a send. It skips `relay`, to keep the stack short.
      this.#sendCount = this.#sendDepth = 1;
      if (!hostedActor.isStopped(this.#receiver))
        hostedActor.mailboxOf(this.#receiver)(this.#deliveredEvent);
      this.#sendOutcome();
      if (following !== undefined) return this.#continueRun(restored, following);
    } else if (hostedActor.isRunning(this.#receiver)) {
      this.relay(hostedActor.parentOf(this.#receiver)!, value as EventObject);
    }
    return this.#finish(restored, isRecorded);
  }

  /** If the delivered event has ended its receiver, passes the outcome to the parent. */
  #sendOutcome(): void {
    const [parent, outcome] = this.#outcome ?? [];
    this.#sendDepth = 2;
    if (parent !== undefined) hostedActor.mailboxOf(parent)(outcome!);
  }

  /** Takes further outcomes, as long as the step has only changed contexts and stopped actors. */
  #continueRun(base: StepBase, following: NonNullable<Delivery['following']>): StepResult {
    const [root, valueJson] = [this.#members.get(0)!.actor, JSON.stringify(base.state.value)];
    const isQuiet = (): boolean =>
      this.#stepError === undefined &&
      this.#lastActorNumber === base.state.lastActor &&
      this.#emitted.length + this.#effects.length + this.#activityEvents.length === 0 &&
      this.#timers.every((timer) => 'type' in timer && timer.type === 'cancelAll') &&
      root.getSnapshot().status === 'active' &&
      JSON.stringify(root.getSnapshot().value) === valueJson;
    let count = 1;
    for (; isQuiet(); count++) {
      const next = following(count);
      const child = next && this.#members.get(next.to!)!;
      if (child === undefined || !hostedActor.isRunning(child.actor) || isOrphan(child)) break;
      [this.#receiver, this.#outcome] = [child.actor, undefined];
      this.#deliveredEvent = unpack(
        next!.event,
        'event',
        this.#references.extension,
      ) as EventObject;
      this.#sendCount = this.#sendDepth = 1;
      hostedActor.mailboxOf(child.actor)(this.#deliveredEvent);
      this.#sendOutcome();
    }
    return { ...this.#finish(base), outcomeCount: count > 1 ? count : undefined };
  }

  /** Stops all actors. The instance counts as done, which is how servers and clients see an end. */
  #stop(base: StepBase): StepResult {
    hostedActor.mailboxOf(this.#receiver!)({ type: 'xstate.stop' });
    const result = this.#finish(base);
    return { ...result, state: { ...result.state, status: 'done' } };
  }

  /** Returns true if the event is that of an `after`, which has then been recorded as fired. */
  #recordTimer(actorNumber: number, type: string): boolean {
    const member = isAfterEventType(type) ? this.#members.get(actorNumber) : undefined;
    if (member?.logic?.kind !== 'machine' || !hostedActor.isRunning(member.actor)) return false;
    const record = withFiredTimer(member.actor.getSnapshot(), type, member.finishedWork);
    this.#setFinishedWork(member, record);
    return record !== undefined;
  }

  #setFinishedWork(member: ActorRecord, record: FinishedWork | undefined): void {
    if (record !== undefined) [member.finishedWork, this.#taken] = [record, []];
  }

  /** Offers the delivered event to these actors in turn, until one handles it. */
  #bubble(actorNumbers: readonly number[]): void {
    for (const number of actorNumbers) {
      const { actor, logic } = this.#members.get(number) ?? {};
      if (actor === undefined || !hostedActor.isRunning(actor)) continue;
      const { context } = actor.getSnapshot() as AnyMachineSnapshot;
      this.#receiver = actor;
      this.relay(actor, this.#deliveredEvent!);
      // A reducer has no transitions. It ignores an event by returning its context.
      if (logic?.kind === 'reducer') this.#isHandled = actor.getSnapshot().context !== context;
      if (this.#isHandled) return;
    }
  }

  /** Starts the states and children that an upgrade adds, and takes the enabled transitions. */
  upgrade(base: StepBase, upgrades: readonly ActorUpgrade[], time: TransitionTime): StepResult {
    const restored = this.#restore(base);
    this.#taken = [];
    const children = upgrades.flatMap((it) => this.#createInvoked(it));
    this.#enterStates(
      upgrades.filter(({ entered }) => entered.length > 0),
      time,
    );
    if (time !== 'never') for (const it of upgrades) this.#settle(it, time);
    if (time === 'trial') this.#assertCanWait(children.filter((it) => hostedActor.isStopped(it)));
    // As in XState, the children of a state that is left at once never start.
    for (const child of children) if (!hostedActor.isStopped(child)) child.start();
    const result = this.#finish(restored, true);
    for (const { number, stranded } of time === 'later' ? [] : upgrades) {
      const [state, subject] = stranded.find(([{ id }]) => this.#hasStayedIn(number, id)) ?? [];
      if (state === undefined) continue;
      const remedy = `${moveRemedy}, or with an \`always\``;
      throw new Error(`${state.id} would wait for ${subject}, which is past; ${remedy}`);
    }
    return result;
  }

  #enterStates(upgrades: readonly ActorUpgrade[], time: TransitionTime): void {
    if (upgrades.length === 0) return;
    const members = this.#members;
    const host: EntryHost = {
      childOf: (parent, id) =>
        [...members.values()].findLast((it) => it.parent?.actor === parent && it.actor.id === id)!
          .actor,
      reject: (reason) => {
        // A plain action runs after its step, so its error goes to `onActionError`.
        if (this.#phase === 'over') throw new Error(reason);
        this.#rejectStep(reason);
      },
    };
    this.#entry = new StateEntry(
      host,
      upgrades.map((it) => [members.get(it.number)!.actor, it]),
    );
    this.#entry.run();
    this.#entry = undefined;
    if (this.#stepError !== undefined) throw this.#stepError;
    // Timers and activities wait while their instance does, but these would move it or others on.
    const effects = [this.#taken!, this.#emitted, this.#activityEvents];
    if (time !== 'trial' || effects.every(({ length }) => length === 0)) return;
    const { id } = upgrades[0]!.entered[0]!;
    const problem = `the entry into ${id} would act while paused or failed`;
    throw new Error(`${problem}; first resume or retry the instance, or ${entryRemedy}`);
  }

  /** Activities wait while their instance does, but these children would act before it moves on. */
  #assertCanWait(skipped: readonly AnyActorRef[]): void {
    for (const { actor, logic } of this.#members.values())
      if (skipped.includes(actor) && (logic?.kind === 'link' || logic?.kind === 'machine'))
        throw new Error(`${actor.id} would start while paused or failed; ${moveRemedy}`);
  }

  #createInvoked(upgrade: ActorUpgrade): AnyActorRef[] {
    const { actor: parent, logic } = this.#members.get(upgrade.number)!;
    const invocations = upgrade.invocations.filter((it) => !startsOnEntry(upgrade, it));
    return invocations.map(({ id, src, systemId, onSnapshot, input: mapper }) => {
      const snapshot = parent.getSnapshot() as AnyMachineSnapshot;
      const input = compute(`the input of the new invocation ${id}`, mapper, snapshot, parent);
      const options = { id, src, parent, systemId, syncSnapshot: Boolean(onSnapshot), input };
      const child = createActor(childLogic(logic, src as string)!.original, options as never);
      const children = { ...snapshot.children, [id]: child };
      hostedActor.setSnapshot(parent, { ...snapshot, children });
      return child;
    });
  }

  #settle({ number, completed }: ActorUpgrade, time: TransitionTime): void {
    const { actor } = this.#members.get(number)!;
    const send = (event: EventObject): void => {
      if (time !== 'later') return this.relay(actor, event);
      this.schedule({ source: actor, target: actor, event: { ...event }, delay: 0, id: undefined });
    };
    const trigger = eventlessTrigger((field) => {
      const problem = `an \`always\` leads to code that reads event.${field}, but has no event`;
      if (this.#phase !== 'over') this.#rejectStep(`${problem}; use the context, or ${moveRemedy}`);
    });
    if (hostedActor.isRunning(actor) && hasEnabledAlways(actor.getSnapshot())) send(trigger);
    for (const node of completed)
      if (
        this.#hasStayedIn(number, node.id) &&
        isComplete(node, activeStateNodes(actor.getSnapshot()))
      )
        send(doneEventOf(node, actor.getSnapshot(), actor));
  }

  #hasStayedIn(actorNumber: number, stateId: string): boolean {
    const { actor } = this.#members.get(actorNumber)!;
    const taken = this.#taken!.filter(([owner]) => owner === actor).map(([, it]) => it);
    return hasStayedIn(actor.getSnapshot(), stateId, taken);
  }

  // ---- restoring

  /** Rebuilds the actors. Returns `base`, with an actor number for each activity. */
  #restore(base: StepBase): StepBase {
    this.#phase = 'restoring';
    this.#chooseEncoding(base.keepsValues);
    const references = { ...this.#references, extension: this.#stateExtension() };
    const { state, activities } = withActivityActors(base);
    const { actors = [], lastActor = 0 } = state;
    this.#lastActorNumber = lastActor;
    if (base.countsInvocations) this.#beginCounting(state.invocations);
    const { root: logic } = this.#options;
    const root = this.#createIdleRoot();
    for (const packed of actors) this.#restoreChild(packed);
    // Contexts may refer to any actor, so the snapshots are resolved once all actors exist.
    this.#setSnapshot(root, resolveMachineState(logic.machine, state, references));
    this.#setFinishedWork(root, state.finishedWork);
    const inputs =
      actors.length === 0
        ? undefined
        : new Map(activities.map(({ actor, input }) => [actor, input]));
    for (const packed of actors)
      this.#restoreSnapshot(packed, inputs!.get(packed.number), references);
    this.#phase = 'stepping';
    return activities === base.activities ? base : { ...base, activities };
  }

  /** An instance that has no origin yet gets it from this step. */
  #beginCounting(known: Invocations | undefined): void {
    if (!this.#options.mayInvoke) return;
    const { at, seed } = running.step!.context;
    this.#invocations = known ?? [originOf(this.#address, at, seed)];
  }

  /** Counts an invocation, and returns its digest. */
  #count(source: string, input: Packed | undefined): string {
    const counted = countInvocation(this.#invocations!, this.#address, source, input);
    this.#invocations = counted.invocations;
    return counted.digest;
  }

  get #address(): string {
    return addressOf(this.#options.name, this.#key);
  }

  #createIdleRoot(): ActorRecord {
    const actor = this.#system.createRoot(blankLogic, this.#key, undefined);
    actor.subscribe(errorObserver);
    actor.start();
    return this.#add({ number: 0, actor, parent: undefined, src: '', logic: this.#options.root });
  }

  #restoreChild(packed: PackedActor): ActorRecord {
    const { number, parent: parentNumber, id, src, hasEnded } = packed;
    const parent = this.#members.get(parentNumber)!;
    const logic = childLogic(parent.logic, src);
    if (logic === undefined && hasEnded !== true) {
      throw new Rejection(
        'invalid',
        `the child ${id} runs ${src}, which this version of the machine lacks`,
      );
    }
    this.#newActorNumber = number;
    const { systemId, isSynced: syncSnapshot } = packed;
    const options = { id, src, parent: parent.actor, systemId, syncSnapshot };
    const actor =
      systemId === undefined
        ? this.#system.createActor(blankLogic, options)
        : createActor(blankLogic, options as never);
    if (hasEnded === true) hostedActor.markStopped(actor);
    else actor.start();
    return this.#add({ number, actor, parent, src, logic, link: packed.link });
  }

  #restoreSnapshot(packed: PackedActor, input: Packed | undefined, references: References): void {
    const member = this.#members.get(packed.number)!;
    const { logic } = member;
    const { extension } = references;
    if (packed.state === undefined) {
      const stored: any = Object.assign(
        {},
        blankSnapshot,
        unpack(packed.snapshot, 'snapshot', extension),
      );
      const restored = logic?.kind === 'reducer' ? restoreReducer(logic.original, stored) : stored;
      if (this.#keepsValues && hasBareSnapshot(logic))
        refuseLostOutcome(restored, packed, (message) => this.#rejectStep(message));
      // Decode the input on demand: an instance may have many large ones, and few steps read any.
      if (typeof input === 'object')
        defineLazily(restored, 'input', () => unpack(copyPacked(input), 'input', extension));
      else if (input !== undefined) restored.input = input;
      return this.#setSnapshot(member, restored);
    }
    try {
      const { machine } = logic as HostedChart;
      this.#setSnapshot(member, resolveMachineState(machine, packed.state, references));
      this.#setFinishedWork(member, packed.state.finishedWork);
    } catch (error) {
      if (packed.hasEnded !== true) throw error;
      const { status, value, context, output } = packed.state;
      const fields = { status, value, context, ...(output === undefined ? {} : { output }) };
      const { state: _, ...header } = packed;
      member.unresolvedActor = { ...header, snapshot: fields };
      this.#setSnapshot(member, unpack(fields, 'snapshot', extension));
    }
  }

  #setSnapshot(member: ActorRecord, snapshot: unknown): void {
    hostedActor.setSnapshot(member.actor, snapshot);
    member.previousSnapshot = snapshot;
  }

  /** Returns the actor with this number. The leader's events may refer to a removed actor. */
  #referenceTo(number: number): AnyActorRef {
    const existing = this.#members.get(number);
    if (existing !== undefined) return existing.actor;
    const phase = this.#phase;
    this.#phase = 'restoring';
    const id = sessionIdOf(number);
    const member = this.#restoreChild({ number, parent: 0, id, src: '', hasEnded: true });
    this.#phase = phase;
    this.#setSnapshot(member, { ...blankSnapshot, status: 'stopped' });
    return member.actor;
  }

  #add(member: ActorRecord): ActorRecord {
    const { actor, logic, number } = member;
    this.#members.set(number, member);
    if (logic === undefined) return member;
    if (logic.kind === 'machine' && logic.deadlines !== undefined) this.#hasDeadlines = true;
    if (logic.kind === 'machine') hostedActor.setLogic(actor, logic.logic);
    else if (logic.kind === 'reducer') hostedActor.setLogic(actor, isolatedReducer(logic.original));
    else if (logic.kind === 'link') hostedActor.setLogic(actor, this.#linkStub(member));
    else
      hostedActor.setLogic(
        actor,
        this.#stub((event) => this.#activityEvents.push({ actor: number, event })),
      );
    hostedActor.intercept(
      actor,
      (action) => this.#mapAction(action),
      (event) => this.#emit(number, event),
    );
    return member;
  }

  // ---- methods that XState's actors call on their system

  nextSessionId(): string {
    if (this.#phase !== 'restoring') this.#newActorNumber = ++this.#lastActorNumber;
    return sessionIdOf(this.#newActorNumber);
  }

  onCreated(actor: AnyActorRef): void {
    if (this.#phase === 'restoring') return;
    const number = this.#newActorNumber;
    if (number === 0) {
      this.#add({ number, actor, parent: undefined, src: '', logic: this.#options.root });
      return;
    }
    try {
      this.#add(this.#describeChild(actor, number));
    } catch (error) {
      this.#stepError ??= error as Error;
      throw error;
    }
  }

  #describeChild(actor: AnyActorRef, number: number): ActorRecord {
    const parent = this.#memberOf(hostedActor.parentOf(actor))!;
    const src = typeof actor.src === 'string' ? actor.src : nameOfLogic(parent, actor);
    const logic = childLogic(parent.logic, src)!;
    if (logic.kind === 'effect' && this.#options.effects === undefined) {
      throw new Rejection(
        'invalid',
        `child actor ${actor.id} would run on every server; ${effectsRemedy}`,
      );
    }
    const member = { number, actor, parent, src, logic };
    const { depthMax, actorsMax } = systemLimits;
    if (pathOf(member).length > depthMax) {
      throw new Rejection('tooLarge', `children are nested more than ${depthMax} deep`);
    }
    // A loose bound, as actors that end in this step still count. `#packState` checks exactly.
    if (this.#members.size > 2 * actorsMax) throw tooManyActorsError();
    return member;
  }

  onMicrostep(
    actor: AnyActorRef,
    event: EventObject,
    taken: readonly AnyTransitionDefinition[],
  ): void {
    if (this.#entry !== undefined && taken[0]?.eventType === entryEventType) return;
    reportTransitions(taken);
    if (this.#taken !== undefined) for (const it of taken) this.#taken.push([actor, it]);
    if (actor !== this.#receiver) return;
    // Only the first microstep tells whether the event was handled, because XState reports the
    // eventless transitions that follow with the same event.
    this.#isHandled = event === this.#deliveredEvent && taken.length > 0;
    this.#receiver = undefined;
  }

  relay(addressee: AnyActorRef, event: EventObject): void {
    if (this.#phase === 'restoring' || this.#stepError !== undefined) return;
    // The proxy of a lazy step may have caused a child's error, which `onError` would hide.
    if (parseBuiltInEvent(event.type)?.kind === 'error') exposures.count++;
    const target = this.#entry?.prepareReceiver(addressee) ?? addressee;
    const to = this.#memberOf(target)?.number;
    if (this.#phase === 'over') {
      const packed = pack(event, 'event', this.#references.extension);
      return this.#sendLater?.({ event: packed, ...(to === 0 ? {} : { to }) });
    }
    const { sendsMax, depthMax } = systemLimits;
    if (to === undefined) return this.#rejectStep(foreignTargetMessage(event));
    if (++this.#sendCount > sendsMax) {
      return this.#rejectStep(
        `the actors sent each other more than ${sendsMax} events in one step`,
        'tooLarge',
      );
    }
    if (this.#sendDepth > 2 * depthMax) {
      return this.#rejectStep(
        `an event was passed along more than ${2 * depthMax} actors in one step`,
        'tooLarge',
      );
    }
    if (hostedActor.isStopped(target)) {
      const member = this.#members.get(to)!;
      if (!isLastStepChild(member)) return;
      this.#startChild(member);
      const { link, parent } = member;
      if (isChildLink(link)) this.#emit(parent!.number, messageToChild(link, 'event', event));
      return;
    }
    if (this.#expectsOutcome) {
      [this.#expectsOutcome, this.#outcome] = [false, [target, event]];
      return;
    }
    this.#sendDepth++;
    try {
      hostedActor.enqueue(target, event);
    } finally {
      this.#sendDepth--;
    }
  }

  schedule(scheduled: ScheduledEvent): void {
    const target = this.#entry?.prepareReceiver(scheduled.target);
    const timer = target === undefined ? scheduled : { ...scheduled, target };
    if (this.#memberOf(timer.target) === undefined)
      this.#rejectStep(foreignTargetMessage(timer.event));
    else this.#timers.push(timer);
  }

  cancel(source: AnyActorRef, id: string): void {
    this.#timers.push({ type: 'cancel', id, actor: this.#numberOf(source) });
  }

  cancelAll(source: AnyActorRef): void {
    const actor = this.#numberOf(source);
    if (actor !== undefined) this.#timers.push({ type: 'cancelAll', actor });
  }

  #rejectStep(message: string, reason: 'invalid' | 'tooLarge' = 'invalid'): void {
    this.#stepError ??= new Rejection(reason, message);
  }

  #memberOf(value: unknown): ActorRecord | undefined {
    const sessionId = (value as Partial<AnyActorRef> | undefined)?.sessionId;
    if (typeof sessionId !== 'string') return undefined;
    const member = this.#members.get(Number(sessionId.slice(2)));
    return member?.actor === value ? member : undefined;
  }

  /** Returns an actor's number as timers store it: undefined for the root. */
  #numberOf(actor: AnyActorRef): number | undefined {
    return this.#memberOf(actor)!.number || undefined;
  }

  /** Lets XState execute its built-in actions, and collects all other actions for the leader. */
  #mapAction(action: BoundAction): BoundAction {
    const { type, exec, info, params } = action;
    if (replicatedActionTypes.has(type)) return action;
    if (exec === undefined) this.#rejectStep(`action ${type} has no implementation`);
    else if (this.#options.effects === undefined) {
      this.#rejectStep(`action ${type} would happen on every server; ${effectsRemedy}`);
    }
    const effect: LeaderAction = (send) => {
      this.#sendLater = send;
      return withStandIns(() => exec!(info, params));
    };
    return { ...action, exec: () => this.#effects.push(effect) };
  }

  #emit(actorNumber: number, event: Partial<EventObject> | undefined): void {
    if (typeof event?.type !== 'string') {
      this.#rejectStep('an emitted event must be an object with a type');
    } else if (event.type === replyType) this.#reply ??= event as ReplyEvent;
    // As in XState, the listeners of the root do not receive what its children emit.
    else if (actorNumber === 0) this.#emitted.push(event as EventObject);
    else if (event.type === messageType) {
      const senders = lineageOf(this.#members.get(actorNumber)!);
      this.#emitted.push({ ...event, senders } as EventObject);
    }
  }

  #linkStub(member: ActorRecord): AnyActorLogic {
    const send = (event: EventObject): void => this.#emit(member.parent!.number, event);
    const stub = this.#stub(
      (event) => isChildLink(member.link) && send(messageToChild(member.link, 'event', event)),
      // `stopChild` removes an actor from its parent's children, and the parent's end does not.
      () =>
        isChildLink(member.link) &&
        send(cancellationOf(member.link, isListed(member) && outlives(member))),
    );
    return { ...stub, start: () => this.#startChild(member) };
  }

  /** Starts or asks the instance that an actor stands for, unless that has been done. */
  #startChild(member: ActorRecord): void {
    if (member.link !== undefined) return;
    const { storedNames } = this.#options;
    const definition = linkDefinitionOf(member.logic!.original)!;
    const { machine, droppable } = definition;
    const { input } = member.actor.getSnapshot() as { readonly input: unknown };
    try {
      const question = definition.question && questionOf(machine, input, this.#keepsValues);
      const digest =
        this.#invocations &&
        this.#count(
          activitySource(pathOf(member)),
          pack(input, `the input of ${member.actor.id}`, plainDataExtension),
        );
      const invocation = {
        parentAddress: this.#address,
        actorNumber: member.number,
        input,
        digest,
      };
      const key = question ? () => question.key : definition.key;
      const target = { ...definition, machine: storedNames?.get(machine) ?? machine, key };
      member.link = createLink(target, invocation);
      const start = question
        ? messageToChild(member.link, 'ask', question.event)
        : messageToChild(member.link, 'start', { type: 'xstate.init', input });
      this.#emit(member.parent!.number, { ...start, ...(droppable && { droppable }) });
    } catch (error) {
      this.#stepError ??= asError(error);
    }
  }

  /** Returns logic whose snapshots mirror an activity or a child instance. */
  #stub(onEvent: (event: EventObject) => void, onStop?: () => void): AnyActorLogic {
    const transition = (snapshot: object, event: ReportEvent, { self }: AnyActorScope): object => {
      if (event.type === 'xstate.stop') {
        onStop?.();
        return ended(snapshot, { status: 'stopped' });
      }
      const type = event === this.#deliveredEvent && self === this.#receiver ? event.type : '';
      switch (parseBuiltInEvent(type)?.kind ?? type) {
        case 'done':
          this.#expectsOutcome = true;
          return ended(snapshot, { status: 'done', output: event.output });
        case 'error':
          this.#expectsOutcome = true;
          return ended(snapshot, { status: 'error', error: event.error });
        case activityEventTypes.snapshot:
          return { ...snapshot, context: event.value };
        default:
          onEvent(event);
          return snapshot;
      }
    };
    const getInitialSnapshot = (_: unknown, input: unknown) => ({
      status: 'active',
      output: undefined,
      error: undefined,
      input,
    });
    return { ...blankLogic, transition, getInitialSnapshot } as AnyActorLogic;
  }

  // ---- serializing

  #finish(base: StepBase | undefined, isKnownChange = false): StepResult {
    this.#phase = 'over';
    for (const member of this.#members.values()) {
      if (isLastStepChild(member)) this.#startChild(member);
      else if (this.#keepsValues && isOfLastStep(member) && outlives(member))
        assertRunnable(member.actor.id, member.logic!);
    }
    if (this.#stepError !== undefined) throw this.#stepError;
    const root = this.#members.get(0)!;
    const { status, error } = root.actor.getSnapshot() as AnyMachineSnapshot;
    if (status === 'error' && !this.#isActivityError(error)) throw error;
    this.#cancelOrphans();
    if (this.#hasDeadlines && status === 'active') this.#followDeadlines(base?.timers ?? []);
    const isChanged = base === undefined || isKnownChange || this.#hasChanges();
    const mayBeMutated = !isChanged && this.#keepsValues && this.#sendCount > 0;
    const activities = base?.activities ?? [];
    const activityEvents = this.#activityEvents.length === 0 ? emptyList : this.#activityEvents;
    // An event for an activity may contain actor references, to which the activity can send later.
    if (activityEvents.length > 0) this.#effects.push((send) => void (this.#sendLater = send));
    const timers = this.#timers.map((timer) => ('type' in timer ? timer : this.#packTimer(timer)));
    const state: Writable<PackedState> =
      isChanged || mayBeMutated ? this.#packState(root, base?.timers ?? []) : base!.state;
    const result = {
      state,
      isChanged,
      mayBeMutated,
      handled: this.#isHandled,
      replyJson: this.#hasCaller ? encodeReply(this.#reply?.value) : undefined,
      emitted: this.#emitted.map((event) => copyEmitted(event, this.#budget)),
      timers,
      keptActivities: activities.every(this.#isRunning)
        ? activities
        : activities.filter(this.#isRunning),
      started: this.#startedActivities(),
      effects: this.#effects.length === 0 ? emptyList : this.#effects,
      activityEvents,
    };
    // The counts are complete only now, with those of the started activities.
    if ((isChanged || mayBeMutated) && status === 'active' && this.#invocations)
      state.invocations = this.#invocations;
    return result;
  }

  #followDeadlines(timers: StepBase['timers']): void {
    const owners: DeadlineOwner[] = [];
    for (const { actor, logic, number, finishedWork = [] } of this.#members.values()) {
      if (logic?.kind !== 'machine' || !logic.deadlines || !hostedActor.isRunning(actor)) continue;
      owners.push({
        actor: this.#numberOf(actor),
        deadlines: logic.deadlines,
        snapshot: actor.getSnapshot() as AnyMachineSnapshot,
        hasFired: (stateId, name) =>
          finishedWork.some((it) => it[0] === stateId && it[1] === name) &&
          this.#hasStayedIn(number, stateId),
      });
    }
    const commands = this.#timers.filter((timer) => 'type' in timer);
    for (const command of deadlineCommands(owners, timers, commands)) this.#timers.push(command);
  }

  /**
   * Cancels the child instances whose actors have had no `xstate.stop`: those of a last step, those
   * whose id a later spawn has taken, and those whose parent has thrown.
   */
  #cancelOrphans(): void {
    for (const member of this.#members.values()) {
      const { actor, link } = member;
      if (link === undefined) continue;
      if (!(hostedActor.isRunning(actor) ? isOrphan(member) : isLastStepChild(member))) continue;
      hostedActor.markStopped(actor);
      hostedActor.setSnapshot(actor, ended(actor.getSnapshot(), { status: 'stopped' }));
      if (isChildLink(link)) this.#emit(0, cancellationOf(link, outlives(member)));
    }
  }

  readonly #isRunning = ({ actor }: Activity): boolean =>
    hostedActor.isRunning(this.#members.get(actor!)!.actor);

  /** Whether `error` is an activity's error that this step delivered and no `onError` handled. */
  #isActivityError(error: unknown): boolean {
    const event = this.#deliveredEvent as ReportEvent | undefined;
    return parseBuiltInEvent(event?.type ?? '')?.kind === 'error' && event!.error === error;
  }

  #hasChanges(): boolean {
    if (this.#emitted.length + this.#timers.length > 0) return true;
    for (const { actor, previousSnapshot, number, finishedWork } of this.#members.values()) {
      if (actor.getSnapshot() !== previousSnapshot) return true;
      if (finishedWork?.some(([stateId]) => !this.#hasStayedIn(number, stateId))) return true;
    }
    return false;
  }

  #packTimer({ source, target, event, delay, id }: ScheduledEvent): TimerCommand {
    const [actor, to] = [this.#numberOf(source), this.#numberOf(target)];
    const builtIn = parseBuiltInEvent(event.type);
    const isNamedAfter = builtIn?.kind === 'after' && !builtIn.about.startsWith(`${delay}.`);
    return {
      type: 'arm',
      id,
      delayMs: timerDelayMs(delay),
      event: pack(
        event,
        `the event of timer ${id ?? event.type}`,
        this.#references.extension,
        this.#budget,
      ),
      ...(actor === undefined ? {} : { actor }),
      ...(to === undefined ? {} : { to }),
      ...(isNamedAfter ? { armedMs: now() } : {}),
    };
  }

  #startedActivities(): readonly StartedActivity[] {
    const started: StartedActivity[] = [];
    for (const member of this.#members.values()) {
      const { actor, previousSnapshot, logic, number } = member;
      if (previousSnapshot !== undefined || logic?.kind === 'machine' || logic?.kind === 'reducer')
        continue;
      if (logic?.kind === 'link' || !hostedActor.isRunning(actor)) continue;
      const { id } = actor;
      const { input } = actor.getSnapshot() as { readonly input: unknown };
      const packed =
        input === undefined
          ? {}
          : { input: pack(input, `the input of ${id}`, this.#references.extension, this.#budget) };
      const source = activitySource(pathOf(member));
      const activity: Writable<StartedActivity> = { id, source, ...packed, actor: number };
      if (this.#invocations !== undefined)
        activity.uid = `${this.#invocations[0]}-${this.#count(source, activity.input)}`;
      started.push(activity);
    }
    return started;
  }

  /** If `value` is an actor of this instance, marks it as reachable and returns its number. */
  #markReachable(value: object): number | undefined {
    const member = this.#memberOf(value);
    if (member !== undefined) this.#reached.add(member);
    return member?.number;
  }

  #packState(root: ActorRecord, timers: StepBase['timers']): PackedState {
    const extension = this.#stateExtension();
    const state: Writable<PackedState> = this.#packMachine(root, extension);
    if (this.#lastActorNumber === 0) return state;
    const reached = this.#reached;
    // The event of a pending timer may hold the last reference to an actor that has ended.
    const plain = this.#references.extension;
    for (const { event } of timers) pack(unpack(event, 'event', plain), 'event', plain);
    for (const member of this.#members.values()) {
      const { actor } = member;
      if (hostedActor.isRunning(actor) || this.#system.systemIdOf(actor) !== undefined) {
        reached.add(member);
      }
    }
    const actors: Writable<PackedActor>[] = [];
    // `#packChild` adds any actors that it finds to `reached`, so the loop visits those too.
    for (const member of reached)
      if (member !== root) actors.push(this.#packChild(member, extension));
    if (actors.length > systemLimits.actorsMax) throw tooManyActorsError();
    for (const packed of this.#keepsValues && this.#held ? actors : []) {
      const member = this.#members.get(packed.number)!;
      if (this.#held!.has(member) && hasBareSnapshot(member.logic))
        packed.snapshot = pack(outcomeOf(member.actor), `child ${packed.id}`, extension);
    }
    actors.sort((a, b) => a.number - b.number);
    if (actors.length > 0) state.actors = actors;
    state.lastActor = this.#lastActorNumber;
    return state;
  }

  #packChild(member: ActorRecord, extension: Extension): PackedActor {
    const { number, actor, src, logic, unresolvedActor } = member;
    const systemId = this.#system.systemIdOf(actor);
    const isPlainActivity =
      logic?.kind === 'activity' && systemId === undefined && !hostedActor.isSynced(actor);
    if (isPlainActivity && hostedActor.isRunning(actor)) {
      this.#reached.add(member.parent!);
      return {
        number,
        parent: member.parent!.number,
        id: actor.id,
        src,
        snapshot: { status: actor.getSnapshot().status },
      };
    }
    const header = {
      number,
      parent: this.#markReachable(member.parent!.actor)!,
      id: actor.id,
      src,
      ...(systemId === undefined ? {} : { systemId }),
      ...(hostedActor.isSynced(actor) ? { isSynced: true as const } : {}),
      ...(hostedActor.isRunning(actor) ? {} : { hasEnded: true as const }),
      ...(member.link && { link: member.link }),
    };
    if (unresolvedActor !== undefined) return unresolvedActor;
    try {
      const isMachineActor = logic?.kind === 'machine' && 'machine' in actor.getSnapshot();
      if (isMachineActor)
        return Object.assign(header, { state: this.#packMachine(member, extension) });
      return Object.assign(header, { snapshot: this.#packOtherSnapshot(member, extension) });
    } catch (error) {
      if (error instanceof Error) error.message = `child ${actor.id}: ${error.message}`;
      throw error;
    }
  }

  #packMachine(member: ActorRecord, extension: Extension): PackedMachineState {
    const { actor, logic, number, finishedWork } = member;
    const snapshot = actor.getSnapshot() as AnyMachineSnapshot;
    const state: Writable<PackedMachineState> = packSnapshot(snapshot, extension);
    const order = (logic as HostedChart).isOrderSensitive ? entryOrderOf(snapshot) : undefined;
    const children = Object.entries(snapshot.children as object).map(([id, child]) => {
      if (child === undefined)
        throw new Rejection('invalid', `the child ${id} has no implementation`);
      return [id, this.#markReachable(child)!] as const;
    });
    if (order !== undefined) state.order = order;
    if (children.length > 0) state.childIds = children;
    const record = finishedWork?.filter(([stateId]) => this.#hasStayedIn(number, stateId));
    if (record !== undefined && record.length > 0) state.finishedWork = record;
    return state;
  }

  #packOtherSnapshot({ actor, logic }: ActorRecord, extension: Extension): Packed {
    const snapshot = actor.getSnapshot() as Readonly<Record<string, unknown>>;
    if (hasBareSnapshot(logic)) return { status: snapshot['status'] as string };
    let fields: object = Object.fromEntries(
      Object.keys(snapshot).map((name) => [name, name === 'input' ? undefined : snapshot[name]]),
    );
    if (logic?.kind === 'reducer') fields = logic.original.getPersistedSnapshot(snapshot);
    const definedFields = Object.entries(fields).filter(([, value]) => value !== undefined);
    return pack(Object.fromEntries(definedFields), 'snapshot', extension);
  }
}

interface ReportEvent extends EventObject {
  readonly output?: unknown;
  readonly error?: unknown;
  readonly value?: unknown;
}

/** Returns the last snapshot of an activity's stub. */
function ended(snapshot: object, outcome: object): object {
  return Object.assign({}, snapshot, outcome, { input: undefined });
}

/** An observer that ignores errors. Without it, XState throws a root actor's error globally. */
const errorObserver = { error: () => {} };

const { cancel, emit, raise, sendTo, spawnChild, stopChild } = builtInActionTypes;
const replicatedActionTypes = new Set<string>([cancel, emit, raise, sendTo, spawnChild, stopChild]);

/** Adds an actor for each activity if the state is in the old format, which stored no actors. */
export function withActivityActors(base: StepBase): StepBase {
  if (base.activities.every(({ actor }) => actor !== undefined)) return base;
  const actors = [...(base.state.actors ?? [])];
  const children = [...(base.state.childIds ?? [])];
  let lastActor = base.state.lastActor ?? 0;
  const activities = base.activities.map((activity) => {
    if (activity.actor !== undefined) return activity;
    const { id, source: src } = activity;
    actors.push({ number: ++lastActor, parent: 0, id, src, snapshot: { status: 'active' } });
    children.push([id, lastActor]);
    return { ...activity, actor: lastActor };
  });
  return { ...base, state: { ...base.state, childIds: children, actors, lastActor }, activities };
}

/** Finds the name of a child's logic if `spawn` or `spawnChild` was given the logic itself. */
function nameOfLogic({ logic }: ActorRecord, actor: AnyActorRef): string {
  const spawnedLogic = hostedActor.logicOf(actor);
  if (logic?.kind === 'machine') {
    for (const [name, existing] of childLogicsOf(logic.original))
      if (existing === spawnedLogic) return name;
  }
  const reason = `the logic of child ${actor.id} has no name, so no server could find it again`;
  throw new Rejection('invalid', `${reason}; list it in setup({ actors })`);
}

/** Whether a state holds only the status of such an actor, unless a value refers to it. */
function hasBareSnapshot(logic: HostedLogic | undefined): boolean {
  return logic?.kind === 'activity' || logic?.kind === 'link';
}

/** Whether an actor stands for a child instance that the last step of its parent has created. */
function isLastStepChild(member: ActorRecord): boolean {
  return member.logic?.kind === 'link' && isOfLastStep(member);
}

/**
 * Whether an actor was created by the step that has ended its parent. XState stops such an actor
 * before its start, but leaves it among the parent's children.
 */
function isOfLastStep(member: ActorRecord): boolean {
  const { previousSnapshot, actor, parent } = member;
  if (previousSnapshot !== undefined || parent === undefined) return false;
  if (!hostedActor.isStopped(actor) || actor.getSnapshot().status !== 'active') return false;
  return parent.actor.getSnapshot().status === 'done' && isListed(member);
}

function isListed({ actor, parent }: ActorRecord): boolean {
  const { children = {} } = parent!.actor.getSnapshot() as Partial<AnyMachineSnapshot>;
  return Object.values(children).includes(actor);
}

/** Whether an actor was spawned by a parent that has now reached its end. */
function outlives({ actor: { id }, src, parent }: ActorRecord): boolean {
  if (parent!.actor.getSnapshot().status !== 'done') return false;
  return !isInvokedIn((parent!.logic as HostedChart).machine.root, { id, src });
}

function isOrphan({ parent }: ActorRecord): boolean {
  return parent !== undefined && (!hostedActor.isRunning(parent.actor) || isOrphan(parent));
}

function pathOf(member: ActorRecord): string[] {
  return member.parent === undefined ? [] : [...pathOf(member.parent), member.src];
}

/** Returns the numbers of a child and of its ancestors below the root, innermost first. */
function lineageOf({ number, parent }: ActorRecord): number[] {
  return parent === undefined ? [] : [number, ...lineageOf(parent)];
}

function entryOrderOf(snapshot: AnyMachineSnapshot): readonly string[] | undefined {
  if (snapshot.status !== 'active') return undefined;
  const atomicIds = (sourceSnapshot: AnyMachineSnapshot) =>
    activeNodes(sourceSnapshot).flatMap((node) =>
      Object.keys(node.states).length === 0 ? node.id : [],
    );
  const defaultOrder = atomicIds(snapshotTemplateOf(snapshot.machine, snapshot.value));
  const isDefaultOrder = atomicIds(snapshot).every((id, index) => id === defaultOrder[index]);
  return isDefaultOrder ? undefined : activeNodes(snapshot).map(({ id }) => id);
}

/** Wraps `fromTransition` logic, so that each of its actors gets its own copy of the context. */
function isolatedReducer(logic: AnyActorLogic): AnyActorLogic {
  return {
    ...logic,
    transition: (snapshot, event, scope) => logic.transition(snapshot, event, scope),
    getInitialSnapshot: (scope, input) =>
      copyParts(
        logic.getInitialSnapshot(scope, input),
        (it) => [Map, Set].find((type) => it instanceof type)?.name,
      ),
  };
}

/** Adds a property whose value is computed when it is first read. */
function defineLazily(target: object, name: string, compute: () => unknown): void {
  let cached: { readonly value: unknown } | undefined;
  const get = () => (cached ??= { value: compute() }).value;
  withLazyFields(target, [name], get);
}

function restoreReducer(logic: AnyActorLogic, persisted: AnyMachineSnapshot): object {
  return logic.restoreSnapshot?.(persisted, undefined as never) ?? persisted;
}

/** Copies an outgoing event. Errors become plain objects, and actor references are rejected. */
function copyEmitted(event: EventObject, budget: Budget): EventObject {
  const path = 'an emitted event';
  return unpack(pack(event, path, plainDataExtension, budget), path) as EventObject;
}

function encodeReply(value: unknown): string | undefined {
  return value === undefined
    ? undefined
    : packJson(value, 'reply', 'replyLengthMax', plainDataExtension);
}

function foreignTargetMessage({ type }: EventObject): string {
  return `the target of the event ${type} is not an actor of this instance`;
}

function tooManyActorsError(): Error {
  return new Rejection('tooLarge', `an instance has more than ${systemLimits.actorsMax} children`);
}
