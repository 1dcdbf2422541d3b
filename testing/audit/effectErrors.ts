/**
 * Looks for errors of the actions and callbacks that a model skips, with dry runs of each. A check
 * throws if the code may throw. Otherwise it returns whether all of the code ran on known data.
 */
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

  checkAction({ exec, info, params }: BoundAction, hasUnknownPayload: boolean): boolean {
    if (exec === undefined || /^async\b/u.test(textOf(exec))) return true;
    const { context, event, self } = Object(info);
    // The arguments of an enclosing `enqueueActions` belong to this path.
    const known = hasUnknownPayload ? /^context\b/u : /^(?:context|event)\b/u;
    return this.#check(exec, known, (dryRun) => {
      const args = {
        context: dryRun.copy(context),
        event: hasUnknownPayload ? dryRun.withAnyPayload(dryRun.copy(event)) : dryRun.copy(event),
        self: dryRun.withAnyPayload({ id: self?.id, sessionId: self?.sessionId }),
        system: dryRun.placeholder,
      };
      dryRun.copy<any>(exec)(args, dryRun.copy(params));
    });
  }

  /** Checks the body of a callback actor, its listeners and its cleanup. */
  checkCallback(body: object, input: unknown): boolean {
    return this.#check(body, /^input\b/u, (dryRun) => {
      const { placeholder } = dryRun;
      const listeners: ((event: unknown) => void)[] = [];
      const cleanup = dryRun.copy<any>(body)({
        input: dryRun.copy(input),
        self: placeholder,
        system: placeholder,
        receive: (listener: (event: unknown) => void) => void listeners.push(listener),
        sendBack() {},
        emit() {},
      });
      for (const listener of listeners) listener(placeholder);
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
      return explore([]);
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
