/**
 * Adapts one instance to a new version of its machine: migrates its state, and makes the timers and
 * invocations of all its actors match the new charts. If that is not possible, it throws, and the
 * upgrade is rejected. No entry or exit actions run.
 *
 * - An `after` is due at the time when its state was entered plus the new delay. If the entry time
 *   cannot be derived from a timer, the delay counts from the upgrade. An `after` that has already
 *   fired does not fire again, unless the instance would otherwise be stuck in that state.
 * - A delayed `raise` or `sendTo` keeps its deadline. The new chart must still handle its event.
 * - An invocation that exists in both charts keeps running (`inlineLogic.ts`). An invocation
 *   that the new chart lacks is stopped, and one that it adds is started.
 */

import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode, EventObject } from 'xstate';
import {
  activeStateNodes,
  afterEventType,
  defaultInvokeId,
  implementationsOf,
  isInline,
  parseBuiltInEvent,
  transitionsByEvent,
} from '../../../machines/xstateInternals.js';
import { type NewInvocation, withActivityActors } from '../evaluation/actorSystem.js';
import {
  activitySource,
  childLogic,
  type HostedChart,
  type HostedLogic,
} from '../evaluation/hostedLogic.js';
import type { HostedMachine } from '../evaluation/hostedMachine.js';
import { applyStep, type DraftOptions } from '../evaluation/instanceDraft.js';
import { noActor } from '../failure.js';
import { endActor, type MachineRelease } from '../machineVersions.js';
import { encodeMessage, isMessageEvent } from '../messages/encodeMessage.js';
import { cancellationsBetween } from '../messages/links.js';
import { copyJson, type Packed } from '../packing/pack.js';
import {
  type PackedActor,
  type PackedMachineState,
  type PackedState,
  parseState,
  resolveSnapshot,
  snapshotTemplateOf,
  stringifyState,
} from '../packing/packedState.js';
import { inSandbox } from '../sandbox/sandbox.js';
import { matchesEvent } from '../state/codeIdentity.js';
import { type Activity, parseAddress, type Timer } from '../state/instance.js';
import type { ComputedDraft, DraftBase } from '../stepResult.js';
import { timerDelayMs } from '../stepResult.js';
import { MissingState } from '../stepRunner.js';
import { convertsPayloads, PayloadConverter } from './convertPayloads.js';
import {
  hashOfUse,
  inlineSitesOf,
  matchInlineSites,
  movedSpawnOf,
  twinsIn,
} from './inlineLogic.js';
import { guessedStates, matchByRules, matchStates } from './matchStates.js';

export interface ReleaseChange {
  /** The old version of the machines, which started the instance's timers and invocations. */
  readonly previous: MachineRelease;
  readonly release: MachineRelease;
}

/** Returns the machine of an instance in a new version. Throws if that version has removed it. */
export function hostedMachineOf(release: MachineRelease, address: string): HostedMachine {
  const { machine } = parseAddress(address);
  const hosted = release.machines.get(machine);
  if (hosted !== undefined) return hosted;
  const remedy = 'let its instances end, forget them, or name it in `storedAs`';
  throw new Error(`the new version lacks the machine ${machine}; ${remedy}`);
}

/** Returns an instance's state under the new machine version. A failed instance stays failed. */
export function upgradeDraft(
  change: ReleaseChange,
  base: DraftBase,
  options: DraftOptions,
): ComputedDraft {
  hostedMachineOf(change.release, base.address);
  const { failure, reason } = base;
  if (failure === undefined) return new InstanceUpgrade(change, base, options).draft();
  // If an `after` timer caused the failure, the upgrade may rename its event. So treat the failed
  // event as a pending timer, with the number 0.
  const { event, to, from } = failure;
  const type = (event as EventObject | undefined)?.type ?? '';
  const redelivery: Timer = { id: type, dueMs: options.stepContext.at, number: 0, event, to, from };
  const timers = failure.timers.concat(event === undefined ? [] : { ...redelivery, actor: to });
  const resumedBase = { ...base, timers, activities: failure.activities };
  const upgrade = new InstanceUpgrade(change, resumedBase, options);
  const draft = upgrade.draft();
  const { event: failedEvent, from: eventVersion } =
    draft.timers.find(({ number }) => number === 0) ?? redelivery;
  const state = { ...draft.state, status: 'error' } as const;
  return {
    ...draft,
    state,
    text: stringifyState(state),
    timers: [],
    activities: [],
    failure: {
      ...failure,
      refusedBy: undefined,
      refusedByCharts: undefined,
      hasTimedOut: undefined,
      from: eventVersion,
      ...(failedEvent === undefined ? {} : { event: upgrade.renameOutcome(failedEvent) }),
      timers: draft.timers.filter(({ number }) => number !== 0),
      activities: draft.activities,
    },
    reason,
  };
}

type InvokeDefinition = AnyStateNode['invoke'][number];

interface Invocation {
  readonly node: AnyStateNode;
  readonly definition: InvokeDefinition;
}

type MatchRule = (old: Invocation, next: Invocation) => boolean;

/** The state of one machine actor, under either the old or the new version of its machine. */
interface ActorVersion {
  readonly chart: HostedChart;
  readonly state: PackedMachineState;
  readonly nodes: readonly AnyStateNode[];
}

interface ActorChange {
  readonly number: number;
  readonly before: ActorVersion;
  readonly after: ActorVersion;
  /** Maps each active state of the new chart to its counterpart in the old chart. */
  readonly matches: ReadonlyMap<AnyStateNode, AnyStateNode>;
}

class InstanceUpgrade {
  readonly #change: ReleaseChange;
  readonly #base: DraftBase;
  readonly #options: DraftOptions;
  readonly #machineName: string;
  readonly #key: string;
  readonly #oldState: PackedState;
  #root: PackedState;
  readonly #actors: Map<number, PackedActor>;
  /** The logic of each actor, before and after the upgrade. */
  readonly #logics = new Map<number, readonly [HostedLogic | undefined, HostedLogic | undefined]>();
  readonly #activities: readonly Activity[];
  /** Set if the new version converts payloads. */
  readonly #payloads: PayloadConverter | undefined;
  #timers: readonly Timer[];
  #lastNumber: number;
  /** The children whose invocations have been found in the new chart. */
  readonly #invoked = new Set<number>();
  readonly #newInvocations: NewInvocation[] = [];
  /** Maps the old id of each invocation in the root actor to its new id. */
  readonly #rootIds = new Map<string, string>();

  constructor(change: ReleaseChange, base: DraftBase, options: DraftOptions) {
    const { address, release: from, timers } = base;
    const { machine, key } = parseAddress(address);
    this.#change = change;
    this.#base = base;
    this.#options = options;
    this.#machineName = machine;
    this.#key = key;
    this.#timers = timers;
    // An attempt or a failed event can be older than its instance.
    if (this.#isLogged && from < change.release.version && convertsPayloads(change.release, 0))
      this.#payloads = new PayloadConverter(change.release, address, options.stepContext);
    this.#lastNumber = options.lastNumber;
    const readStored = () => withActivityActors({ ...base, key, state: parseState(base.text) });
    // Each migration gets its own copy, because `migrate` may mutate its argument.
    const migrateTo = (release: MachineRelease) =>
      options.semantics.migrate(
        release,
        { address, state: readStored().state, from },
        options.stepContext,
      );
    this.#activities = readStored().activities;
    const failedInUpgrade = base.failure?.refusedBy !== undefined;
    this.#oldState = failedInUpgrade ? readStored().state : migrateTo(change.previous);
    this.#root = migrateTo(change.release);
    if (base.failure !== undefined) this.#root = { ...this.#root, status: 'active' };
    this.#actors = new Map(this.#root.actors?.map((actor) => [actor.number, actor]));
  }

  draft(): ComputedDraft {
    const { previous, release } = this.#change;
    const hosted = release.machines.get(this.#machineName)!;
    if (!hosted.hasState(this.#root)) throw new MissingState();
    const isFinal = snapshotTemplateOf(hosted.chart.machine, this.#root.value).status === 'done';
    if (isFinal || this.#root.status !== 'active') return this.#finalDraft();
    // Drop the timer that removes a finished instance, as `migrate` may have made it active.
    this.#timers = this.#timers.filter(({ event }) => event !== undefined);
    this.#timers = this.#timers.map((timer) => this.#convertTimer(timer));
    this.#logics.set(0, [previous.machines.get(this.#machineName)?.chart, hosted.chart]);
    this.#adaptMachine(0);
    // Parents have lower numbers, so each child was already renamed or stopped by its parent.
    for (const number of this.#actors.keys()) this.#adaptChild(this.#actors.get(number)!);
    const isRunning = (number = 0) => number === 0 || this.#isRunning(number);
    const timers = this.#timers.filter(({ actor }) => isRunning(actor));
    const activities = this.#activities
      .filter(({ actor }) => isRunning(actor))
      .map((activity) => this.#adaptActivity(activity));
    const { actors: _, ...root } = this.#root;
    const state = this.#actors.size === 0 ? root : { ...root, actors: [...this.#actors.values()] };
    const options = { ...this.#options, lastNumber: this.#lastNumber };
    const base = { ...this.#base, timers, activities };
    const stepBase = { key: this.#key, state, timers, activities };
    const invoke = () => hosted.createSystem(this.#key).invoke(stepBase, this.#newInvocations);
    const salt = `${hosted.name}/invoke ${this.#key}`;
    const result = inSandbox(options.stepContext, salt, invoke, options.semantics.enterSandbox);
    // The check of a deploy stores no draft, so it must meet an invalid message here.
    if (this.#isLogged)
      for (const sent of result.emitted.filter(isMessageEvent))
        encodeMessage(base.address, sent, release);
    const emitted = [...cancellationsBetween(this.#oldState, state), ...result.emitted];
    return applyStep(base, { ...result, emitted }, release, options);
  }

  #finalDraft(): ComputedDraft {
    const state = this.#root.status === 'active' ? { ...this.#root, status: 'done' } : this.#root;
    const emitted = this.#oldState.status === 'done' ? [] : cancellationsBetween(this.#oldState);
    const noEffects = { emitted, timers: [], kept: [], started: [], effects: [] };
    const result = { state, isChanged: true, handled: false, activityEvents: [], ...noEffects };
    const draft = applyStep(this.#base, result as never, this.#change.release, this.#options);
    if (!this.#timers.some(({ event }) => event === undefined)) return draft;
    return { ...draft, timers: this.#timers, lastNumber: this.#options.lastNumber };
  }

  /** Updates the actor id in an activity's outcome event that step semantics 1 or 2 has stored. */
  renameOutcome(event: Packed): Packed {
    const { type, actorId } = event as { readonly type: string; readonly actorId?: string };
    const id = actorId === undefined ? undefined : this.#rootIds.get(actorId);
    if (id === undefined || parseBuiltInEvent(type)?.isOfActor !== true) return event;
    return { ...(event as object), type: type.slice(0, -actorId!.length) + id, actorId: id };
  }

  #isRunning(number: number): boolean {
    const actor = this.#actors.get(number);
    return actor !== undefined && actor.hasEnded !== true;
  }

  /** A step that every server runs, also in a replay, must keep the result of its release. */
  get #isLogged(): boolean {
    return this.#options.stepContext.runsOnce === true;
  }

  /** Returns the `src` that the logic of a spawned child has in the new chart. */
  #spawnedSrcOf({ parent, id, src, hasEnded }: PackedActor): string {
    const [before, after] = this.#logics.get(parent)!;
    if (before?.kind !== 'machine' || after?.kind !== 'machine' || !this.#isLogged) return src;
    const sites = inlineSitesOf(before.original);
    if (!sites.has(src)) return src;
    // Logic that is used in several places has the `src` of the first.
    const places = [...sites].filter(
      ([other, { storedAs = other }]) => storedAs === src || other === src,
    );
    const named = places.filter(([, site]) => site.id === id);
    const origins = named.length > 0 ? named : places;
    const matches = origins.flatMap(
      ([other, it]) =>
        matchInlineSites(before.original, it.state, after.original, it.state).get(other) ??
        movedSpawnOf(before.original, after.original, it) ??
        [],
    );
    const logics = new Set(matches.map((match) => childLogic(after, match)));
    // A later deploy must again find all places from which the child may come.
    if (matches.length === origins.length && logics.size === 1)
      return inlineSitesOf(after.original).get(matches[0]!)!.storedAs ?? matches[0]!;
    if (hasEnded === true) return '';
    const { state } = sites.get(src)!;
    const problem = `the new chart lacks the inline logic of the child ${id}, or it is ambiguous`;
    throw new Error(`${problem}; ${inlineRemedy} in ${state}; or ${childRemedy}`);
  }

  #adaptChild(child: PackedActor): void {
    const { number, parent, id } = child;
    const [oldParent, newParent] = this.#logics.get(parent)!;
    const oldSrc =
      this.#oldState.actors?.find((actor) => actor.number === number)?.src ?? child.src;
    const isSettled = child.src !== oldSrc || this.#invoked.has(number);
    const src = isSettled ? child.src : this.#spawnedSrcOf(child);
    this.#actors.set(number, { ...child, src });
    const [oldLogic, logic] = [childLogic(oldParent, oldSrc), childLogic(newParent, src)];
    this.#logics.set(number, [oldLogic, logic]);
    if (child.hasEnded === true && this.#payloads !== undefined)
      this.#actors.set(number, this.#payloads.endedChild({ ...child, src }, this.#base.release));
    if (!this.#isRunning(number)) return;
    if (
      logic === undefined ||
      (oldLogic !== undefined && stateFormatOf(logic) !== stateFormatOf(oldLogic))
    ) {
      const problem = logic === undefined ? 'lacks' : 'has another kind of logic for';
      throw new Error(
        `the new chart ${problem} ${src}, which the child ${id} runs; ${childRemedy}`,
      );
    }
    if (logic.kind === 'machine') this.#adaptMachine(number);
  }

  #adaptActivity(activity: Activity): Activity {
    const pathOf = (number: number): string[] => {
      const actor = this.#actors.get(number);
      return actor === undefined ? [] : [...pathOf(actor.parent), actor.src];
    };
    const child = this.#actors.get(activity.actor!)!;
    const adapted = { ...activity, id: child.id, source: activitySource(pathOf(child.number)) };
    return this.#payloads?.activity(adapted, this.#base.release, child) ?? adapted;
  }

  #convertTimer(timer: Timer): Timer {
    if (this.#payloads === undefined || timer.to === noActor) return timer;
    return this.#payloads.timer(timer, this.#base.release, this.#actors.get(timer.to ?? 0));
  }

  #adaptMachine(number: number): void {
    const [oldChart, chart] = this.#logics.get(number) as [HostedChart | undefined, HostedChart];
    const actor = this.#actors.get(number);
    const state = actor?.state ?? this.#root;
    const oldState =
      this.#oldState.actors?.find((candidate) => candidate.number === number)?.state ??
      this.#oldState;
    const template = tryTemplate(chart, state);
    if (template?.status !== 'active') {
      const problem = template === undefined ? 'which its new chart lacks' : 'which is final';
      const subject = `the child ${actor!.id} is in ${JSON.stringify(state.value)}`;
      throw new Error(`${subject}, ${problem}; keep that state, or \`migrate\` the child`);
    }
    const oldTemplate = oldChart && tryTemplate(oldChart, oldState);
    const wasActive = oldTemplate !== undefined && oldTemplate.status === 'active';
    const oldNodes = wasActive ? activeStateNodes(oldTemplate) : [];
    const nodes = activeStateNodes(template);
    const change: ActorChange = {
      number,
      before: { chart: oldChart ?? chart, state: oldState, nodes: oldNodes },
      after: { chart, state, nodes },
      matches: matchStates(oldNodes, nodes, this.#isLogged),
    };
    this.#adaptAfterTimers(change);
    this.#assertEventsHandled(change);
    const childIds = this.#adaptInvocations(change);
    const { childIds: _, ...rest } = state;
    const order = this.#isLogged ? orderAfter(change) : undefined;
    const adapted = {
      ...rest,
      value: template.value,
      ...(childIds.length > 0 && { childIds }),
      ...(order && { order }),
    };
    if (actor === undefined) this.#root = adapted;
    else this.#actors.set(number, { ...actor, state: adapted });
  }

  // ---- timers

  #adaptAfterTimers(change: ActorChange): void {
    const isAfterTimer = ({ id, event, actor = 0, to = 0 }: Timer) =>
      actor === change.number &&
      to === actor &&
      id !== undefined &&
      parseBuiltInEvent((event as unknown as EventObject).type)?.kind === 'after';
    const pending = new Map(this.#timers.filter(isAfterTimer).map((timer) => [timer.id!, timer]));
    const timers = change.after.nodes.flatMap((node) => this.#afterTimersOf(node, change, pending));
    this.#timers = this.#timers.filter((timer) => !isAfterTimer(timer)).concat(timers);
  }

  #afterTimersOf(
    node: AnyStateNode,
    change: ActorChange,
    pending: ReadonlyMap<string, Timer>,
  ): readonly Timer[] {
    const { number, before, after } = change;
    const nowMs = this.#options.stepContext.at;
    const oldNode = change.matches.get(node);
    const oldDelays = oldNode === undefined ? [] : delaysOf(oldNode);
    const timerOf = (delay: Delay) => oldNode && pending.get(afterEventType(oldNode.id, delay));
    const enteredMs = oldDelays
      .map((delay) => this.#armedMs(timerOf(delay), delay, number, before))
      .find((ms) => ms !== undefined);
    const delays = delaysOf(node);
    const firedDelays = oldDelays.filter((delay) => timerOf(delay) === undefined);
    let unmatchedFiredCount = firedDelays.filter((delay) => !delays.includes(delay)).length;
    // Reuse the old timers for changed delays, because `upgradeDraft` finds a timer by its number.
    const unmatchedTimers = oldDelays.flatMap((candidate) =>
      delays.includes(candidate) ? [] : (timerOf(candidate) ?? []),
    );
    return delays.flatMap((delay): Timer[] => {
      const type = afterEventType(node.id, delay);
      const startMs = enteredMs ?? nowMs;
      const delayMs = this.#delayMs(delay, number, after, startMs);
      const keptTimer = oldDelays.includes(delay) ? timerOf(delay) : undefined;
      if (keptTimer !== undefined) {
        const oldDelayMs = this.#delayMs(delay, number, before, startMs);
        // A skeleton has no functions, so it cannot tell whether a computed delay has changed.
        const isComputed =
          implementationOf(delay, before) === undefined &&
          typeof implementationOf(delay, after) === 'function';
        const keepsDeadline =
          isComputed || delayMs === undefined || delayMs === oldDelayMs || enteredMs === undefined;
        const dueMs = keepsDeadline ? keptTimer.dueMs : startMs + delayMs;
        return [{ ...keptTimer, id: type, event: { type }, dueMs }];
      }
      const transitions = node.after.filter((transition) => transition.eventType === type);
      const isDueInFuture = enteredMs !== undefined && enteredMs + (delayMs ?? 0) > nowMs;
      if (!isDueInFuture && !alwaysExits(node, transitions)) {
        const isTargetless = transitions.every(({ target }) => target === undefined);
        if (firedDelays.includes(delay) || (isTargetless && unmatchedFiredCount-- > 0)) return [];
      }
      if (delayMs === undefined) {
        const problem = `the new delay ${delay} of ${node.id} cannot be computed without an event`;
        throw new Error(`${problem}; compute it from the context`);
      }
      const actor = number === 0 ? {} : { actor: number, to: number };
      const armedField = typeof delay === 'string' ? { armedMs: startMs } : {};
      const timerNumber = unmatchedTimers.shift()?.number ?? ++this.#lastNumber;
      const dueMs = startMs + delayMs;
      return [{ id: type, dueMs, number: timerNumber, event: { type }, ...actor, ...armedField }];
    });
  }

  #armedMs(timer: Timer | undefined, delay: Delay, number: number, version: ActorVersion) {
    if (timer === undefined || timer.number === 0) return undefined;
    if (timer.armedMs !== undefined) return timer.armedMs;
    const nowMs = this.#options.stepContext.at;
    const delayMs = this.#delayMs(delay, number, version, nowMs);
    return delayMs === undefined ? undefined : Math.min(nowMs, timer.dueMs - delayMs);
  }

  /** Computes a delay as of the time `atMs`. Returns undefined if it throws or reads the event. */
  #delayMs(delay: Delay, number: number, version: ActorVersion, atMs: number): number | undefined {
    if (typeof delay === 'number') return timerDelayMs(delay);
    const { machine } = version.chart;
    const implementation = implementationOf(delay, version);
    if (implementation === undefined) return undefined;
    if (typeof implementation !== 'function') return timerDelayMs(implementation as number);
    const context = { ...this.#options.stepContext, at: atMs };
    const salt = `delay ${this.#base.address} ${number}`;
    try {
      const compute = (): number => {
        const snapshot = resolveSnapshot(machine, copyJson(version.state));
        return timerDelayMs(implementation({ context: snapshot.context, event: unavailableEvent }));
      };
      return inSandbox(context, salt, compute, this.#options.semantics.enterSandbox);
    } catch {
      return undefined;
    }
  }

  /** Throws if a delayed event is pending for this actor, and only the old chart handles it. */
  #assertEventsHandled({ number, before, after }: ActorChange): void {
    for (const { event, to = 0, actor = 0 } of this.#timers) {
      const { type } = event as unknown as EventObject;
      if (to !== number || parseBuiltInEvent(type) !== undefined) continue;
      if (actor !== 0 && !this.#isRunning(actor)) continue;
      if (
        !handlesEvent(before.chart.machine.root, type) ||
        handlesEvent(after.chart.machine.root, type)
      )
        continue;
      throw new Error(
        `a timer will send ${type}, which the new chart does not handle; keep a transition for it`,
      );
    }
  }

  // ---- invocations

  /**
   * Renames or stops an actor's invoked children to match the new chart, and records the children
   * to start. Returns the remaining children.
   */
  #adaptInvocations({ number, before, after, matches }: ActorChange) {
    const children = new Map(after.state.childIds);
    const oldChildIds = new Set(before.state.childIds?.map(([id]) => id));
    const childOf = ({ definition }: Invocation) =>
      this.#actors.get(children.get(definition.id) ?? 0);
    // Skip the children that `migrate` has removed.
    const oldInvocations = invocationsIn(before.nodes).filter(
      ({ definition: { id } }) => children.has(id) || !oldChildIds.has(id),
    );
    const srcOf = (old: Invocation) => childOf(old)?.src ?? (old.definition.src as string);
    const newInvocations = invocationsIn(after.nodes);
    const isSameInline: MatchRule = (old, next) => {
      if (!this.#isLogged) return inlineCount(old.node) === inlineCount(next.node);
      if (srcOf(old) !== old.definition.src) return srcOf(old) === next.definition.src;
      const sites = matchInlineSites(
        before.chart.original,
        old.node.id,
        after.chart.original,
        next.node.id,
      );
      return sites.get(srcOf(old)) === next.definition.src;
    };
    const isStrict = this.#isLogged;
    const guessed = isStrict
      ? guessedStates(before.nodes, after.nodes, matches)
      : new Set<AnyStateNode>();
    const pairing = { srcOf, matches, guessed, isSameInline, isStrict };
    const pairs = pairInvocations(oldInvocations, newInvocations, pairing);
    const keptInvocations = new Set(pairs.values());
    const addedInvocations = newInvocations.filter((invocation) => !pairs.has(invocation));
    const renames = new Map<string, string | undefined>();
    for (const old of oldInvocations.filter((invocation) => !keptInvocations.has(invocation))) {
      const child = childOf(old);
      const replacement = addedInvocations.find(({ node }) => matches.get(node) === old.node);
      if (replacement !== undefined && child !== undefined && child.hasEnded !== true)
        throw replacedChildError(child, replacement);
      // If an added invocation is in truth the old one, its work would be done twice.
      const mayBeOld = ({ node, definition }: Invocation): boolean =>
        isInline(definition.src) && (matches.get(node) === old.node || guessed.has(node));
      if (isStrict && isInline(srcOf(old)) && !hasOwnId(old) && addedInvocations.some(mayBeOld))
        throw ambiguityError(old);
      if (child === undefined) continue;
      endActor(this.#actors, child.number);
      renames.set(child.id, undefined);
    }
    for (const [{ definition }, old] of pairs) {
      if (number === 0) this.#rootIds.set(old.definition.id, definition.id);
      const child = childOf(old);
      if (child === undefined) continue;
      const { id, src, systemId, isSynced } = describeInvocation(definition);
      const isReregistered = child.hasEnded !== true && systemId !== old.definition.systemId;
      const linkFields = { isSynced: isSynced || undefined, ...(isReregistered && { systemId }) };
      this.#actors.set(child.number, { ...child, id, src, ...linkFields });
      this.#invoked.add(child.number);
      renames.set(child.id, id);
    }
    for (const { definition } of addedInvocations) {
      const input = (snapshot: AnyMachineSnapshot, self: AnyActorRef) =>
        inputOf(definition, snapshot, self);
      this.#newInvocations.push({ parent: number, ...describeInvocation(definition), input });
    }
    return [...children].flatMap(([oldId, child]) => {
      const id = renames.has(oldId) ? renames.get(oldId) : oldId;
      return id === undefined ? [] : [[id, child] as const];
    });
  }
}

const inlineRemedy = 'first deploy an edit that only gives an `id` to the inline logic';
const childRemedy = 'keep it, or change or remove the child in `migrate`';

function replacedChildError({ id, src }: PackedActor, { node, definition }: Invocation): Error {
  const label = (source: unknown) => (isInline(source) ? 'inline logic' : source);
  const [newSource, oldSource] = [String(label(definition.src)), String(label(src))];
  const problem = `${node.id} invokes ${newSource} while ${id} runs ${oldSource}`;
  const naming = isInline(src) && isInline(definition.src) ? `${inlineRemedy}; or ` : '';
  return new Error(
    `${problem}; ${naming}wait for its end, or change or remove the child in \`migrate\``,
  );
}

function ambiguityError({ node, definition: { src } }: Invocation): Error {
  const subject = `${isInline(src) ? 'inline logic' : (src as string)} in ${node.id}`;
  const remedy = 'first deploy an edit that only gives it an `id`, and keep that id';
  return new Error(`${subject} is ambiguous in the new chart; ${remedy}`);
}

interface Pairing extends Pick<ActorChange, 'matches'> {
  readonly srcOf: (old: Invocation) => string;
  readonly guessed: ReadonlySet<AnyStateNode>;
  readonly isSameInline: MatchRule;
  /** Whether to throw where only the order could decide. */
  readonly isStrict: boolean;
}

function pairInvocations(
  oldInvocations: readonly Invocation[],
  newInvocations: readonly Invocation[],
  { srcOf, matches, guessed, isSameInline, isStrict }: Pairing,
): ReadonlyMap<Invocation, Invocation> {
  const hasSameName: MatchRule = (old, { definition }) =>
    !isInline(definition.src) && srcOf(old) === definition.src;
  const areInline: MatchRule = (old, next) => isInline(srcOf(old)) && isInline(next.definition.src);
  const isInSameState: MatchRule = (old, next) =>
    matches.get(next.node) === old.node && !guessed.has(next.node);
  const hasSameId: MatchRule = (old, next) =>
    hasOwnId(old) && old.definition.id === next.definition.id;
  const isInNewState: MatchRule = (old, next) =>
    !hasStateId(old.node.machine.root, next.node.id) || matches.has(next.node);
  const pairs = new Map<Invocation, Invocation>();
  const unambiguous =
    (rule: MatchRule): MatchRule =>
    (old, next) => {
      if (!rule(old, next)) return false;
      const paired = new Set([old, next, ...pairs.keys(), ...pairs.values()]);
      const hasRival =
        oldInvocations.some((it) => !paired.has(it) && rule(it, next)) ||
        newInvocations.some((it) => !paired.has(it) && rule(old, it));
      if (hasRival && isStrict) throw ambiguityError(old);
      return true;
    };
  const matchRules: readonly MatchRule[] = [
    (old, next) =>
      hasSameId(old, next) &&
      (hasSameName(old, next) || areInline(old, next)) &&
      isInNewState(old, next),
    (old, next) =>
      isStrict && isInSameState(old, next) && hasSameName(old, next) && isSameTwin(old, next),
    unambiguous((old, next) => isInSameState(old, next) && hasSameName(old, next)),
    (old, next) => isInSameState(old, next) && areInline(old, next) && isSameInline(old, next),
    // The invocation was moved to another active state.
    unambiguous((old, next) => hasSameName(old, next) && isInNewState(old, next)),
  ];
  return matchByRules(oldInvocations, newInvocations, matchRules, pairs);
}

/** Tells apart the invocations of one `src` in one state by their inputs and transitions. */
function isSameTwin(old: Invocation, next: Invocation): boolean {
  const twins = twinsIn(old.node, old.definition.src);
  if (!twins.includes(old.definition)) return false;
  if (new Set(twins.map(hashOfUse)).size > 1)
    return hashOfUse(old.definition) === hashOfUse(next.definition);
  // All look the same, as in a chart that release 0.5.0 has recorded, so they keep their order.
  const countOf = ({ node, definition }: Invocation): number =>
    node.invoke.filter(({ src }) => src === definition.src).length;
  return countOf(old) === countOf(next);
}

function invocationsIn(nodes: readonly AnyStateNode[]): readonly Invocation[] {
  return nodes.flatMap((node) => node.invoke.map((definition) => ({ node, definition })));
}

function hasOwnId({ node, definition }: Invocation): boolean {
  return definition.id !== defaultInvokeId(node.id, node.invoke.indexOf(definition));
}

function inlineCount(node: AnyStateNode): number {
  return node.invoke.filter(({ src }) => isInline(src)).length;
}

function hasStateId(node: AnyStateNode, id: string): boolean {
  return node.id === id || Object.values(node.states).some((child) => hasStateId(child, id));
}

function describeInvocation({ id, src, systemId, onSnapshot }: InvokeDefinition) {
  return { id, src: src as string, systemId, isSynced: Boolean(onSnapshot) };
}

function inputOf(
  { id, input }: InvokeDefinition,
  { context }: AnyMachineSnapshot,
  self: AnyActorRef,
) {
  if (typeof input !== 'function') return input;
  try {
    return input({ context, event: unavailableEvent, self }) as unknown;
  } catch (cause) {
    const problem = `the input of the new invocation ${id} cannot be computed`;
    throw new Error(`${problem} (${(cause as Error).message}); compute it from the context`, {
      cause,
    });
  }
}

/** Stands in for the event that caused a state's entry, which is not stored. Reading it throws. */
const unavailableEvent = new Proxy(
  {},
  {
    get(): never {
      throw new Error('an upgrade has no event');
    },
  },
);

/** Returns the storage format of a logic's state. The kinds `effect` and `activity` share one. */
function stateFormatOf({ kind }: HostedLogic): string {
  return kind === 'effect' ? 'activity' : kind;
}

function tryTemplate({ machine }: HostedChart, state: PackedMachineState) {
  try {
    for (const id of Object.values(state.history ?? {}).flat()) machine.getStateNodeById(id);
    return snapshotTemplateOf(machine, state.value);
  } catch {
    return undefined;
  }
}

type Delay = number | string;

function implementationOf(delay: Delay, { chart }: ActorVersion) {
  return implementationsOf(chart.machine).delays[delay];
}

function delaysOf(node: AnyStateNode): readonly Delay[] {
  return [...new Set(node.after.map(({ delay }) => delay as Delay))];
}

/** Whether one of these transitions is always taken, and each of them exits or re-enters `node`. */
function alwaysExits(node: AnyStateNode, transitions: AnyStateNode['after']): boolean {
  const isOutside = (target: AnyStateNode | undefined): boolean =>
    target === undefined || (target !== node && isOutside(target.parent));
  const exitsState = ({ target, reenter }: (typeof transitions)[number]) =>
    target !== undefined && (reenter || target.every(isOutside));
  return transitions.some(({ guard }) => guard === undefined) && transitions.every(exitsState);
}

/** Whether any state of a chart has a transition for this event type. */
function handlesEvent(node: AnyStateNode, type: string): boolean {
  if ([...transitionsByEvent(node).keys()].some((it) => matchesEvent(it, type))) return true;
  return Object.values(node.states).some((child) => handlesEvent(child, type));
}

/** Carries over the order in which XState tries eventless transitions. New states come last. */
function orderAfter({ before, after, matches }: ActorChange): readonly string[] | undefined {
  const { order } = before.state;
  if (order === undefined) return undefined;
  const positions = new Map<string | undefined, number>(order.map((id, n) => [id, n]));
  const positionOf = (node: AnyStateNode) => positions.get(matches.get(node)?.id) ?? order.length;
  return after.nodes.toSorted((a, b) => positionOf(a) - positionOf(b)).map(({ id }) => id);
}
