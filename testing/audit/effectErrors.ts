/**
 * Looks for errors of the actions and callbacks that a model skips, with dry runs of each. A check
 * throws if the code may throw. Otherwise it returns whether all of the code ran on known data.
 */
import type { EventObject } from 'xstate';
import type { BoundAction } from '../../machines/xstateInternals.js';
import { isNative } from '../model/argumentUses.js';
import { textOf } from './builtIns.js';
import { DryRun, ignoringErrors } from './dryRun.js';
import type { Closures } from './nodeClosures.js';
import { OutsideReads } from './outsideReads.js';
import { Unknowns, UnprovenError } from './unknowns.js';

/** The effects on a path that use outside state, as a list from the latest backwards. */
export interface EffectHistory {
  readonly run: (dryRun: DryRun) => void;
  readonly previous: EffectHistory | undefined;
}

export class EffectErrors {
  /** The effects before the next one that is checked. */
  history: EffectHistory | undefined;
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
    const { context, event, self } = Object(info);
    // The arguments of an enclosing `enqueueActions` belong to this path.
    return this.#check(exec, /^(?:context|event)\b/u, (dryRun) => {
      const args = {
        context: dryRun.copy(context),
        event: dryRun.copy(event),
        self: dryRun.withAnyPayload({ id: self?.id, sessionId: self?.sessionId }),
        system: dryRun.placeholder,
      };
      dryRun.copy<any>(exec)(args, dryRun.copy(params));
    });
  }

  /** Checks the body of a callback actor, its cleanup, and its listeners on an event or on any. */
  checkCallback(body: object, input: unknown, received?: EventObject): boolean {
    if (/^async\b/u.test(textOf(body)))
      throw new TypeError('an async function returns a promise, which XState calls as the cleanup');
    return this.#check(body, /^input\b/u, (dryRun) => {
      const { placeholder } = dryRun;
      const listeners: ((event: unknown) => void)[] = [];
      const cleanup = dryRun.copy<any>(body)({
        input: dryRun.copy(input),
        self: placeholder,
        system: placeholder,
        receive: (listener: (event: unknown) => void) => void listeners.push(listener),
        sendBack(event: unknown) {
          if (Object(event) !== event) throw new TypeError('sendBack needs an event object');
        },
        emit() {},
      });
      for (const listener of listeners) listener(dryRun.copy(received) ?? placeholder);
      cleanup?.();
    });
  }

  #check(code: object, known: RegExp, run: EffectHistory['run']): boolean {
    if (!this.#closures.hasInspector) return false;
    const [dryRun, unknowns, reads] = [this.#dryRun, this.#unknowns, this.#readsOf(code)];
    const doubts = [...reads.doubts].filter(([name]) => !known.test(name));
    const state = doubts.filter(([, doubt]) => doubt === 'variable' || doubt === 'object');
    const roots = state
      .filter(([name, doubt]) => doubt === 'variable' || this.#isData(code, name))
      .map(([name]) => rootOf(name));
    if (reads.hasWrites || state.length > 0) this.history = { run, previous: this.history };
    unknowns.outsideNames = doubts.map(([name]) => name);
    const explore = (unknownNames: readonly string[]): boolean => {
      dryRun.unknownNames = new Set(unknownNames);
      return unknowns.explore(() => dryRun.runEffect(() => run(dryRun)));
    };
    try {
      // The target of a write may be missing on another path to the same state.
      return explore([]) && !reads.hasWrites;
    } catch (error) {
      if (state.length === 0 || this.#failed.has(code)) throw error;
    }
    // The outside state may be one that the program sets up later, or that of another path.
    try {
      explore(roots);
      if (!roots.some((name) => dryRun.hasAssigned(name))) return false;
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
        ignoringErrors(() => dryRun.runEffect(() => run(dryRun)));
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

  /** Returns the function of a name such as `api.save`, unless it is a built-in method. */
  #helperAt(code: object, name: string): object | undefined {
    const { value } = this.#closures.resolve(code, name.split('.'));
    return typeof value === 'function' && !isNative(value) ? value : undefined;
  }
}

function rootOf(name: string): string {
  return name.split('.')[0]!;
}
