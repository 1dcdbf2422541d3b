/**
 * Looks for errors of the actions and callbacks that a model skips, with dry runs of each. A check
 * throws if the code may throw. Otherwise it returns whether all of the code ran on known data.
 */
import type { AnyActor, EventObject } from 'xstate';
import {
  type BoundAction,
  builtInActionTypes,
  hostedActor,
} from '../../machines/xstateInternals.js';
import { isNative } from '../model/argumentUses.js';
import { isActor } from '../model/childActors.js';
import type { ModelState } from '../model/model.js';
import { classesOf, textOf } from './builtIns.js';
import { DryRun, ignoringErrors } from './dryRun.js';
import { canSend, referencesIn } from './hiddenEffects.js';
import type { Closures } from './nodeClosures.js';
import { OutsideReads } from './outsideReads.js';
import { Unknowns, UnprovenError } from './unknowns.js';

/** The effects on a path that use outside state, as a list from the latest backwards. */
export interface EffectHistory {
  /** A callback that `isPast` may still run, so its cleanup is left out. */
  readonly run: (dryRun: DryRun, isPast?: boolean) => void;
  readonly previous: EffectHistory | undefined;
}

export class EffectErrors {
  /** The effects before the next one that is checked. */
  history: EffectHistory | undefined;
  /** Whether a check that passes also rules out that an effect of another path has helped it. */
  isThorough = false;
  /** The names of the outside data that the effects assign. */
  readonly #written = new Set<string>();
  readonly #failed = new WeakSet<object>();
  readonly #closures: Closures;
  readonly #unknowns = new Unknowns();
  readonly #dryRun: DryRun;
  readonly #reads = new WeakMap<object, OutsideReads>();

  constructor(closures: Closures) {
    this.#closures = closures;
    this.#dryRun = new DryRun(closures, this.#unknowns);
  }

  /** Lets code read any payload of an event. */
  addUnlisted(event: EventObject): void {
    const unknowns = this.#unknowns;
    if (!unknowns.payloads.has(event)) unknowns.payloads.set(event, unknowns.vary());
  }

  /** Returns an unlisted event on which `check` passes: itself, or else with an example payload. */
  findPassing(event: EventObject, check: () => void): EventObject | undefined {
    const { payloads } = this.#unknowns;
    const unknown = payloads.get(event);
    const example = this.#unknowns.examplesOfMembers(unknown);
    if (Object.keys(example).length === 0) return event;
    let found: EventObject | undefined;
    for (const candidate of [{ ...event, ...example }, event])
      ignoringErrors(() => {
        payloads.set(event, candidate);
        check();
        found = candidate;
      });
    payloads.set(event, unknown);
    return found;
  }

  checkAction({ exec, info, params }: BoundAction): boolean {
    if (exec === undefined || /^async\b/u.test(textOf(exec))) return true;
    const { context, event, self, system } = Object(info);
    // The arguments of an enclosing `enqueueActions` belong to this path.
    return this.#check(exec, /^(?:context|event|self|system)\b/u, (dryRun) => {
      const args = dryRun.copy({ context, event, self, system });
      dryRun.copy<any>(exec)(args, dryRun.copy(params));
    });
  }

  /** Whether an enqueued function may change a variable of its step, or use an actor in one. */
  actsThroughStep(code: object): boolean {
    const { stepNames, writes, exposed } = this.#readsOf(code);
    const roots = new Set([...stepNames].map(rootOf));
    const actors = [...exposed].filter(([value]) => referencesIn(value).some(canSend));
    return [...writes, ...actors.map(([, name]) => name)].some((name) => roots.has(rootOf(name)));
  }

  /** Checks the body of a callback actor, its cleanup, and its listeners on an event or on any. */
  checkCallback(body: object, self: AnyActor | undefined, received?: EventObject): boolean {
    if (/^async\b/u.test(textOf(body)))
      throw new TypeError('an async function returns a promise, which XState calls as the cleanup');
    return this.#check(body, /^input\b/u, (dryRun, isPast = false) => {
      const listeners: ((event: unknown) => void)[] = [];
      const cleanup = dryRun.copy<any>(body)({
        ...dryRun.copy({ input: self?.options?.input, self, system: self?.system }),
        receive: (listener: (event: unknown) => void) => void listeners.push(listener),
        sendBack: assertIsEvent,
        emit: assertIsEvent,
      });
      for (const listener of listeners) listener(dryRun.copy(received) ?? this.#unknowns.vary());
      if (dryRun.handles.has(cleanup))
        throw new TypeError('its result is no function, but XState calls it as the cleanup');
      if (!isPast) cleanup?.();
    });
  }

  #check(code: object, known: RegExp, run: EffectHistory['run']): boolean {
    if (!this.#closures.hasInspector) return false;
    const [dryRun, unknowns, reads] = [this.#dryRun, this.#unknowns, this.#readsOf(code)];
    const isOutside = (name: string) =>
      !known.test(name) && !reads.stepNames.has(name) && !this.#isMisspelt(code, name);
    const doubts = [...reads.doubts].filter(([name]) => isOutside(name));
    const targets = [...reads.writes].filter(
      (name) => isOutside(name) && this.#lacksHolder(code, name),
    );
    const state = [
      ...doubts.filter(([, doubt]) => doubt === 'variable' || doubt === 'object'),
      ...targets.map((name) => [name, 'object'] as const),
    ];
    const roots = state
      .filter(([name, doubt]) => doubt === 'variable' || this.#isData(code, name))
      .map(([name]) => rootOf(name));
    if (reads.writes.size + state.length > 0) this.history = { run, previous: this.history };
    for (const name of reads.writes) this.#written.add(name);
    const isSetByChart = (name: string) =>
      [...this.#written].some((it) => name.startsWith(`${it}.`));
    const needsPath = state.some(([name]) => isSetByChart(name) && this.#lacksHolder(code, name));
    unknowns.outsideNames = doubts.map(([name]) => name);
    const explore = (unknownNames: readonly string[]): boolean => {
      dryRun.unknownNames = new Set(unknownNames);
      return unknowns.explore(() => dryRun.runEffect(() => run(dryRun)));
    };
    try {
      const isExact = explore([]) && reads.writes.size === 0;
      if (!needsPath || !this.isThorough) return isExact;
    } catch (error) {
      if (state.length === 0 || this.#failed.has(code)) throw error;
    }
    // The outside state may be one that the program sets up later, or that of another path.
    try {
      explore(roots);
      if (!needsPath && !roots.some((name) => dryRun.hasAssigned(name))) return false;
    } catch (error) {
      if (!(error instanceof UnprovenError) && roots.length === state.length) throw error;
    }
    this.#failed.add(code);
    const variables = state.filter(([, it]) => it === 'variable').map(([name]) => rootOf(name));
    this.#repeatHistory(variables.filter((name) => !dryRun.hasAssigned(name)));
    this.#failed.delete(code);
    return false;
  }

  /** Runs the effects of this path alone, on fresh copies. Throws the error of the latest. */
  #repeatHistory(unknownNames: readonly string[]): void {
    const runs: EffectHistory['run'][] = [];
    for (let it = this.history; it !== undefined; it = it.previous) runs.unshift(it.run);
    const unknowns = this.#unknowns;
    // In `if (socket) socket.close()`, both must see the same value.
    unknowns.outsideNames = unknowns.outsideNames.filter(
      (name, _, all) => !all.some((it) => it !== name && rootOf(it) === rootOf(name)),
    );
    unknowns.explore(() => {
      const dryRun = new DryRun(this.#closures, unknowns);
      dryRun.unknownNames = new Set(unknownNames);
      for (const run of runs.slice(0, -1))
        ignoringErrors(() => dryRun.runEffect(() => run(dryRun, true)));
      return dryRun.runEffect(() => runs.at(-1)!(dryRun));
    });
  }

  #readsOf(code: object): OutsideReads {
    if (!this.#reads.has(code)) {
      const reads = new OutsideReads(this.#closures, { entersPackages: false });
      reads.add(code);
      for (const [name, doubt] of reads.doubts)
        if (doubt === 'object') reads.add(this.#helperAt(code, name));
      this.#reads.set(code, reads);
    }
    return this.#reads.get(code)!;
  }

  /** Whether a name is part of the program's data, rather than a helper or part of a library. */
  #isData(code: object, name: string): boolean {
    const { value } = this.#closures.resolve(code, [rootOf(name)]);
    return !this.#helperAt(code, name) && !this.#dryRun.isForeign(this.#dryRun.copy(value));
  }

  /** Whether `session` in a name such as `session.id` has yet to be set. */
  #lacksHolder(code: object, name: string): boolean {
    const names = name.split('.');
    return this.#closures.resolve(code, names).holders.length < names.length;
  }

  /** Whether a name is called, but is no method of its class. A plain object may gain one. */
  #isMisspelt(code: object, name: string): boolean {
    const names = name.split('.');
    const holder = this.#closures.resolve(code, names).holders[names.length - 1];
    if (names.length === 1 || typeof holder !== 'object' || !textOf(code).includes(`${name}(`))
      return false;
    return classesOf(holder!).length > 0 && !Reflect.has(holder!, names.at(-1)!);
  }

  /** Returns the function of a name such as `api.save`, unless it is a built-in method. */
  #helperAt(code: object, name: string): object | undefined {
    const { value } = this.#closures.resolve(code, name.split('.'));
    return typeof value === 'function' && !isNative(value) ? value : undefined;
  }
}

/** Throws what XState would when it executes a built-in action, which a model only resolves. */
export function checkBuiltIn({ type, info, params }: BoundAction, { pending }: ModelState): true {
  const { emit, sendTo, spawnChild, stopChild } = builtInActionTypes;
  const { to, event, systemId } = Object(params);
  if (type === emit || type === sendTo) assertIsEvent(event);
  if (type === sendTo && typeof to === 'object' && !isActor(to))
    throw new TypeError('its target is no actor; `createEmptyActor()` can stand in for one');
  if (
    type === stopChild &&
    isActor(Object(params)) &&
    (hostedActor.parentOf(params as AnyActor) === undefined || params === Object(info).self)
  )
    throw new TypeError('an actor can stop only its own children');
  if (
    type === spawnChild &&
    systemId !== undefined &&
    pending.filter(({ actor }) => Object(actor).systemId === systemId).length > 1
  )
    throw new TypeError(`two actors have the system id ${systemId}`);
  return true;
}

function assertIsEvent(event: unknown): void {
  if (Object(event) !== event) throw new TypeError(`${String(event)} is no event object`);
}

function rootOf(name: string): string {
  return name.split('.')[0]!;
}
