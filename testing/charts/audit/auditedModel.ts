/**
 * A model that observes its own steps. It reads no source code, and records a gap if a step:
 *
 * - changes the previous state, or gives another result when it is repeated, except for ids;
 * - needs an actor that the model does not run, as when it reads that actor's snapshot.
 *
 * A search is complete only if it met no gap. Side effects are no gaps, and neither are
 * opaque values that a step creates, such as functions and random ids: only the results of guards
 * tell them apart. The identities of all other objects are tracked, because `===` can see them.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { hostedActor, isCallbackLogic } from '../../../machines/xstate/xstateInternals.js';
import type { DoubtKind, Doubts } from '../../../properties/search/doubts.js';
import { isOpaque, type ValueKey, valueKey } from '../../../sim/valueKey.js';
import { historyText } from '../formatState.js';
import {
  childName,
  isActor,
  isGeneratedId,
  isMachine,
  isUnnamedPromise,
  type PendingChild,
} from '../model/childActors.js';
import { type ChildrenOptions, createModel } from '../model/createModel.js';
import type { Model, ModelStart, ModelState } from '../model/model.js';
import { ModelPlatform } from '../model/modelPlatform.js';
import { guardResults } from './guardResults.js';
import { InternalEvents } from './internalEvents.js';
import type { SupplyDelays } from './missingDelays.js';
import { withZones } from './zones.js';

interface AuditOptions extends ModelStart, ChildrenOptions {
  readonly events?: unknown;
  abstract?(snapshot: AnyMachineSnapshot): string;
}

export interface AuditedState extends ModelState {
  /** The structure of everything that decides the state's future. */
  readonly structure: string;
  /** The key of the state: its structure without random ids, and what the guards make of it. */
  readonly text: string;
  /** Which of the state's objects are the same, or are constants, as `===` would show. */
  readonly identities: string;
}

/** The result of a step, with its key if that was needed. */
interface Probe {
  readonly before: ModelState;
  readonly state: ModelState;
  readonly key: ValueKey | undefined;
}

/** The most promises without an id that a key counts for a machine. A loop may spawn any number. */
const unnamedMax = 3;

/** Matches a string, or a number that is too long for a count. */
export const tokenPattern = /"(?:\\.|[^"\\])*"|[\d.]{7,}/gu;

const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gu;

export class AuditedModel implements Model {
  /** Whether the search may lack steps that a real actor takes. */
  hasGap = false;
  /** Whether a state had a child machine that the model does not run. */
  hasIdleChild = false;
  readonly doubts: Doubts;
  readonly internalEvents: InternalEvents;
  /** What the steps have read: `the clock`, `a random number` or `a random id`. */
  readonly sources = new Set<string>();
  /** The types of the events that the test lists. */
  readonly listedTypes = new Set<string>();
  /** The types of the events that each state was not given, because it reads their payload. */
  readonly untriedTypes = new Map<ModelState, readonly string[]>();
  /** Whether the order of two timers can depend on when they start, or on an unknown delay. */
  hasOverlap = false;
  /** The same model, without the comparison of repeated steps. */
  readonly #inner: Model;
  /** Whether a step may have read a wrong value, so that no path is a counterexample. */
  isUntrusted = false;
  /** Whether a step was no pure function of its state. */
  #isImpure = false;
  readonly #options: AuditOptions;
  /** The random ids that steps have created, as they appear in a key. */
  readonly #ids = new Set<string>();
  /** The ids from the model's own `crypto.randomUUID`. A repeated step gets the same ones. */
  readonly #uuids = new Set<string>();
  /** The references that states have held. A constant has a positive number, any other has 0. */
  readonly #references = new Map<unknown, number>();
  /** The opaque values of the first initial context. */
  #originals: readonly unknown[] | undefined;
  readonly #guardPlatform = new ModelPlatform();
  /** Whether guards run only for a key. The search may never take their transitions. */
  #isKeying = false;
  readonly #stubs = new WeakSet<AnyActorRef>();
  readonly #countsByTransitions = new Map<string, number>();
  readonly #probes = new Map<EventObject, Probe>();
  #initial: AuditedState | undefined;

  constructor(
    machine: AnyStateMachine,
    options: AuditOptions,
    supplyDelays: SupplyDelays,
    doubts: Doubts,
  ) {
    this.#options = options;
    this.doubts = doubts;
    this.internalEvents = new InternalEvents(machine);
    const onMachine = (own: AnyStateMachine): void =>
      supplyDelays(own, (name) => this.#onMissing('delay', name));
    onMachine(machine);
    const model = createModel(machine, options, {
      platform: new ModelPlatform({
        onRead: (source) => this.sources.add(source),
        onUuid: (uuid) => this.#uuids.add(uuid),
      }),
      allowsCrash: true,
      onGap: (message) => this.#distrust('not-modelled', message),
      onReplaced: (id) => {
        if (!isGeneratedId(id)) this.#onSharedId(id);
      },
      onAction: (action) => {
        const { type, exec } = action;
        if (exec === undefined && !type.startsWith('xstate.')) this.#onMissing('action', type);
        this.internalEvents.onAction(action);
      },
      sendOutside() {},
      onMachine,
      onRebuilt: (snapshot) => this.#adoptCopies(snapshot),
      onStub: (actor) => this.#watchSnapshot(actor),
    });
    this.#inner = withZones(model, () => (this.hasOverlap = true));
  }

  get lines(): readonly string[] {
    return this.#inner.lines;
  }

  /** Whether the search must start again with `children`. It then gets no further events. */
  get needsChildren(): boolean {
    const { children, from } = this.#options;
    return this.hasIdleChild && children === undefined && from === undefined;
  }

  addGap(kind: DoubtKind, message: string): void {
    this.hasGap = true;
    this.doubts.add(kind, message);
  }

  initialState(): ModelState {
    return (this.#initial ??= this.#audit('the start', undefined, () =>
      this.#inner.initialState(),
    ));
  }

  canReceive(state: ModelState, event: EventObject): boolean {
    if (this.needsChildren) return false;
    // A callback is never done, unless the test lets it stand in for another actor.
    const endsCallback = state.pending.some(
      ({ id, logic }) => event.type === `xstate.done.actor.${id}` && isCallbackLogic(logic),
    );
    if (endsCallback && !this.listedTypes.has(event.type)) return false;
    return (
      this.untriedTypes.get(state)?.includes(event.type) !== true &&
      this.#inner.canReceive(state, event)
    );
  }

  step(state: ModelState, event: EventObject): ModelState {
    // With `children`, each step replays its path, and so creates the ids anew.
    if (this.#options.children === true && this.#ids.size > 0)
      if (
        valueKey(event)
          .text.match(tokenPattern)
          ?.some((token) => this.#ids.has(token)) === true
      )
        this.#distrust(
          'chance',
          `${event.type} carries a random id, which \`children\` cannot replay`,
        );
    const { events } = this.#options;
    // A function may create its payloads anew for each state. Only a callback that it returns twice
    // counts as a constant.
    if (typeof events === 'function')
      for (const item of valueKey(event, withoutActors).references) {
        if (this.#references.has(item)) continue;
        const again = typeof item === 'object' ? [] : events.call(this.#options, state.snapshot);
        const isConstant = valueKey(again, withoutActors).references.includes(item);
        this.#references.set(item, isConstant ? this.#references.size + 1 : 0);
      }
    const probe = this.#probes.get(event);
    const step = (): ModelState => this.#inner.step(state, event);
    return this.#audit(
      event.type,
      state as AuditedState,
      step,
      probe?.before === state ? probe : undefined,
    );
  }

  /** Takes a step with a proxy of `event`. If the search then takes that step, it is reused. */
  probe(before: ModelState, event: EventObject, proxy: EventObject): Probe {
    const state = this.#inner.step(before, proxy);
    // The key reads an event that the state has stored.
    const probe = { before, state, key: state.lines.length > 0 ? this.keyOf(state) : undefined };
    this.#probes.set(event, probe);
    return probe;
  }

  fireNextTimer(state: ModelState, index = 0): ModelState {
    const { type } = state.clock.timers[index]!.event;
    return this.#audit(type, state as AuditedState, () => this.#inner.fireNextTimer(state, index));
  }

  /** Returns the key of a whole state: its machines, its timers and its pending children. */
  keyOf({ snapshot, children = [], clock, pending, actors = [] }: ModelState): ValueKey {
    const [header, ...values] = partsOf(snapshot);
    for (const child of children) for (const part of partsOf(child)) values.push(part);
    const ids = pending.length === 0 ? '' : this.#idsOf(pending, children).join();
    for (const timer of clock.timers) {
      const id = clock.uncancellable?.includes(timer) === true ? undefined : timer.id;
      values.push(timer.event, id, actors[timer.owner ?? 0], actors[timer.target ?? 0]);
    }
    const hasOnlyContext = values.length + pending.length === 2 && snapshot.output === undefined;
    const parts = hasOnlyContext ? snapshot.context : values;
    const key = valueKey(parts, (value) => {
      if (isMachine(value)) return value.id;
      if (!isActor(value)) return undefined;
      const id = isGeneratedId(value.id) ? '' : value.id;
      const logic = hostedActor.logicOf(value);
      if (!actors.includes(value) || !isMachine(logic))
        return id === '' ? pending.some(({ actor }) => actor === value) : id;
      const own = value.getSnapshot();
      return [id, logic, hostedActor.isRunning(value) ? children.indexOf(own) : partsOf(own)];
    });
    const references = key.references.filter((item) => item !== parts && item !== snapshot.context);
    return { text: `${header as string} ${ids} ${key.text}`, opaque: key.opaque, references };
  }

  /** Returns what stands for the pending children in a key. */
  #idsOf(pending: readonly PendingChild[], children: readonly AnyMachineSnapshot[]): string[] {
    const ids = pending
      .map((child) => {
        if (!isGeneratedId(child.id)) return child.id;
        const parent = children.indexOf(hostedActor.parentOf(child.actor!)?.getSnapshot());
        return `${isUnnamedPromise(child) ? '?' : ''}${parent}`;
      })
      .sort();
    return ids.filter((id, index) => !id.startsWith('?') || id !== ids[index - unnamedMax]);
  }

  /** Records a gap if a later step has changed `state`. */
  checkUnchanged(state: ModelState): void {
    if (this.keyOf(state).text !== (state as AuditedState).structure)
      this.#distrust(
        'impure',
        'the chart changes its context in place; return new values from `assign`',
      );
  }

  #audit(
    cause: string,
    before: AuditedState | undefined,
    step: () => ModelState,
    probe?: Probe,
  ): AuditedState {
    const state = probe?.state ?? step();
    this.#noteChildren(state);
    const name = state.lines.join() || cause;
    const count = (this.#countsByTransitions.get(name) ?? 0) + 1;
    this.#countsByTransitions.set(name, count);
    const isSampled = Number.isInteger(Math.log2(count) / 2);
    if (!isSampled && before !== undefined && isSameState(before, state)) {
      const { structure, text, identities } = before;
      return Object.assign(state, { structure, text, identities });
    }
    const key = probe?.key ?? this.keyOf(state);
    // A transition that stores one constant may store others, so its next step is repeated too.
    if (this.#numberConstants(key, step, isSampled, before === undefined))
      this.#countsByTransitions.delete(name);
    const own = this.#audited(state, key);
    // Once a chart has created an id, any of its steps may create another.
    if (this.#isImpure || !(isSampled || this.#ids.size > 0)) return own;
    const again = this.#audited(step());
    if (again.text === own.text || this.#areMerged(own, again)) return own;
    if (before !== undefined) this.checkUnchanged(before);
    if (!this.#isImpure && this.#differOnlyInIds([own, again, this.#audited(step())]))
      return this.#audited(state, key);
    if (!this.#isImpure)
      this.addGap(
        'impure',
        `${cause} gives different results, so it depends on more than the state`,
      );
    this.#isImpure = true;
    return own;
  }

  /** Numbers a step's new references, and says whether the repeated step has one of them too. */
  #numberConstants(
    { references }: ValueKey,
    step: () => ModelState,
    isSampled: boolean,
    isStart: boolean,
  ): boolean {
    const items = references.filter((item) => !this.#references.has(item));
    if (items.length === 0 || this.#isImpure || this.#options.abstract !== undefined) return false;
    const repeated = isSampled || items.some(isOpaque) ? this.keyOf(step()).references : [];
    const constants = items.filter(
      (item) => repeated.includes(item) || (isStart && isOpaque(item)),
    );
    for (const item of items)
      if (!this.#references.has(item))
        this.#references.set(item, constants.includes(item) ? this.#references.size + 1 : 0);
    return constants.length > 0;
  }

  /** With `children`, each step creates the initial context anew. Its copies count as the same. */
  #adoptCopies({ context }: AnyMachineSnapshot): void {
    if (this.#originals?.length === 0) return;
    const copies = valueKey(context, withoutActors).references.filter(isOpaque);
    this.#originals ??= copies;
    for (const [index, item] of copies.entries())
      this.#references.set(
        item,
        this.#references.get(this.#originals[index]) ?? this.#references.size + 1,
      );
  }

  #identitiesOf(references: readonly unknown[]): string {
    if (this.#isImpure || this.#options.abstract !== undefined) return '';
    const numbers = new Map<unknown, number>();
    const numberOf = (item: unknown): number =>
      this.#references.get(item) ||
      (numbers.get(item) ?? numbers.set(item, -numbers.size).get(item)!);
    return ` ${references.map(numberOf).join()}`;
  }

  #audited(state: ModelState, { text: structure, references } = this.keyOf(state)): AuditedState {
    const { events } = this.#options;
    const ids: string[] = [];
    const numbered = (token: string): string =>
      this.#ids.has(token) || this.#uuids.has(token)
        ? `#${ids.indexOf(token) + 1 || ids.push(token)}`
        : token;
    let text = this.#ids.size === 0 ? structure : structure.replace(tokenPattern, numbered);
    if (this.#uuids.size > 0) text = text.replace(uuidPattern, numbered);
    const isCreated = (item: unknown): boolean =>
      isOpaque(item) && !this.#references.get(item) && !isActor(Object(item));
    this.#isKeying = true;
    if (
      this.#options.abstract === undefined &&
      !this.#isImpure &&
      (ids.length > 0 || references.some(isCreated))
    )
      text += this.#guardPlatform.runStep(0, () =>
        guardResults(state, Array.isArray(events) ? events : []),
      );
    this.#isKeying = false;
    return Object.assign(state, { structure, text, identities: this.#identitiesOf(references) });
  }

  /** Whether a step's results are equal but for ids: strings or long numbers that all differ. */
  #differOnlyInIds(results: readonly AuditedState[]): boolean {
    const tokens = results.map(({ structure }) => structure.match(tokenPattern) ?? []);
    const ids = tokens[0]!
      .map((_, index) => new Set(tokens.map((own) => own[index]!)))
      .flatMap((values) => (values.size === results.length ? [...values] : []));
    for (const id of ids) this.#ids.add(id);
    const outcomes = results.map((state) => this.#audited(state).text + state.lines.join());
    return new Set(outcomes).size === 1;
  }

  /** Whether two results of a step differ only in what `abstract` leaves out. */
  #areMerged(a: ModelState, b: ModelState): boolean {
    const [first, second] = [a, b].map(({ snapshot }) => this.#options.abstract?.(snapshot));
    return first !== undefined && first === second && a.lines.join() === b.lines.join();
  }

  #distrust(kind: DoubtKind, message: string): void {
    this.#isImpure = true;
    this.isUntrusted = true;
    this.addGap(kind, message);
  }

  #onMissing(what: string, name: string): void {
    const message = `the ${what} ${name} has no implementation; add one with \`machine.provide\``;
    this.doubts.add('no-implementation', message, name);
  }

  #onSharedId(id: string): void {
    const message = `two running actors have the id ${id}, so some of their events were not tried`;
    this.doubts.add('not-modelled', message, id);
  }

  #noteChildren({ pending, children = [] }: ModelState): void {
    for (const { machine } of children) this.internalEvents.onChild(machine);
    for (const child of pending) {
      const { id, logic } = child;
      if (logic === undefined) this.#onMissing('actor', id);
      if (pending.some((other) => other !== child && other.id === id)) this.#onSharedId(id);
      if (!isMachine(logic)) continue;
      this.hasIdleChild = true;
      this.internalEvents.onChild(logic);
      const message =
        `${childName(child)} is a machine, but ` +
        '`from` or `children: false` keeps it from running';
      this.doubts.add('not-modelled', message, isGeneratedId(id) ? logic.id : id);
    }
  }

  #watchSnapshot(actor: AnyActorRef): void {
    if (this.#stubs.has(actor)) return;
    this.#stubs.add(actor);
    const snapshot = new Proxy(actor.getSnapshot(), {
      get: (target, name) => {
        // XState itself reads the children of an actor that it stops.
        if (name !== 'children' && !this.#isKeying)
          this.#distrust(
            'not-modelled',
            `the snapshot of ${childName(actor)} is read, but it does not run`,
          );
        return Reflect.get(target, name);
      },
    });
    actor.getSnapshot = () => snapshot;
  }
}

/**
 * Estimates the memory of a step from the lengths of its keys. A tree of actors is rebuilt for
 * each.
 */
export function bytesOfStep(state: ModelState, key: string): number {
  const { lines, structure, identities, actors = [] } = state as AuditedState;
  const changed = lines.length > 0 ? 1_000 + 7 * (structure.length + identities.length) : 0;
  return 600 + key.length + changed + actors.length * (5_000 + 4 * structure.length);
}

function withoutActors(value: object): unknown {
  return isActor(value) || isMachine(value) ? 0 : undefined;
}

function partsOf(machine: AnyMachineSnapshot): unknown[] {
  const { status, value, context, output, children } = machine;
  const parts = [`${status} ${JSON.stringify(value)} ${historyText(machine)}`, context, output];
  // Other actors without an id count only while they are pending.
  for (const id of Object.keys(children).sort())
    if (!isGeneratedId(id) || isMachine(hostedActor.logicOf(Object(children[id]))))
      parts.push(children[id]);
  return parts;
}

/** Whether a step has left everything in place, as for an ignored event. */
function isSameState(before: ModelState, { snapshot, clock, pending }: ModelState): boolean {
  return (
    snapshot === before.snapshot &&
    clock === before.clock &&
    pending.length === before.pending.length
  );
}
