/**
 * A mutant is a known bug that can be injected into the code. It changes source text, replaces a
 * named guard or action of the server's machine, or replaces a method.
 */
import type { server } from '../../../machines/server.js';
import type { Schedule } from '../../../sim/schedule.js';
import type { SearchSpace } from './searchSpace.js';
import type { TextChange } from './sourceReplacement.js';

export { type GuardArguments, provide } from '../../search/playground/buggyMachines.js';

export interface Mutant {
  /** A unique id: `B` and a number for a well-known Raft bug, otherwise a descriptive name. */
  readonly id: string;
  /** The bug, in one sentence. */
  readonly bug: string;
  /** The invariants that the bug violates. Empty if no simulated run has exposed the bug. */
  readonly breaks: readonly string[];
  /** The search-and-replace edits that inject the bug into the source code. */
  readonly text?: readonly TextChange[];
  readonly machine?: typeof server;
  readonly part?: MethodReplacement;
  /**
   * Where to search for the bug (default: a single cluster): a kind of simulation, or for a `text`
   * mutant the name of a search in `allSearches.ts`, or of a part such as `raft/aimed`.
   * `'shards programs'` names its `programs`.
   */
  readonly searchSpace?: SearchSpace | string;
  /** A hand-written schedule, for a bug that random search hits too rarely. */
  readonly pinned?: Schedule<number>;
  /** A test file that fails with this bug. Required if `breaks` is empty. */
  readonly unitTest?: string;
}

type Method = (this: any, ...args: any[]) => unknown;

/** Describes how to inject a bug into a method: the method is replaced with `wrap(original)`. */
export interface MethodReplacement {
  /** The prototype of the class whose method is replaced. */
  readonly target: object;
  readonly method: string;
  readonly wrap: (original: Method) => Method;
}

/**
 * Replaces the mutant's method, calls `run`, and then restores the original method. Throws a
 * TypeError if the method does not exist. Text changes are not applied.
 */
export function withMutant<T>({ part }: Pick<Mutant, 'part'>, run: () => T): T {
  if (part === undefined) return run();
  const methods = part.target as Record<string, Method>;
  const original = methods[part.method];
  if (typeof original !== 'function') {
    throw new TypeError(`${part.target.constructor.name} has no method ${part.method}`);
  }
  methods[part.method] = part.wrap(original);
  try {
    return run();
  } finally {
    methods[part.method] = original;
  }
}
