/**
 * The interface of a MapReduce app: the map and reduce functions that workers run.
 *
 * Both must be pure. A task may run more than once, for example after a worker dies, and every
 * attempt must produce the same result.
 *
 * By default an app sees what a sequential program would see: `map` gets a whole file, and `reduce`
 * an array. For more data than fits into memory, the app asks for parts of files (`reads`) and for
 * a stream of values (`streamsValues`).
 */

/** An intermediate value. A value that JSON would alter, such as a `Set`, fails its task. */
export type Json =
  string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

/** Emits one intermediate key-value pair. */
export type Emit<V extends Json> = (key: string, value: V) => void;

/** Pairs that a map function returns instead of emitting them. */
export type Pairs<V extends Json> =
  Iterable<readonly [string, V]> | AsyncIterable<readonly [string, V]>;

/**
 * The result of reduce: the text that follows the key and a separator on the output line. An empty
 * string writes the key alone. An iterable writes one line per item, lazily. Returning undefined
 * writes no line.
 */
export type Output = string | number | undefined | Iterable<string | number>;

/** The members of an app other than `map` and `reduce`. */
export interface AppOptions<V extends Json = any> {
  /** Merges two values of one key within a map task, so that there is less intermediate data. */
  combine?(a: V, b: V): V;
  /** Chooses a key's output file, from 0 to `parts - 1`. Default: a hash of the key. */
  partition?(key: string, parts: number): number;
  /** Orders the keys within an output, like a `sort` callback. Default: by UTF-16 code units. */
  compare?(a: string, b: string): number;
}

/** The return value of a map function. */
export type MapAnswer<V extends Json> = Pairs<V> | void | Promise<Pairs<V> | void>;

/** A map function that receives its input as one string. */
export interface ContentsMap<V extends Json = any> {
  /**
   * With `contents`, `map` gets a whole file, of up to 256 MiB. With `chunks`, it gets a file of
   * any size in several calls, each with some complete lines. Default: `contents`.
   */
  readonly reads?: 'contents' | 'chunks' | undefined;
  /** Emits or returns the pairs of a file or a chunk. */
  map(name: string, contents: string, emit: Emit<V>): MapAnswer<V>;
}

/** A map function that streams lines. A large file is divided among several calls. */
export interface LinesMap<V extends Json = any> {
  readonly reads: 'lines';
  /**
   * Called once per input split. `lines` yields the split's lines without their terminators. The
   * lines are read lazily, and can be read only until the call ends. Each iteration starts at the
   * first line.
   */
  map(name: string, lines: Iterable<string>, emit: Emit<V>): MapAnswer<V>;
}

/** A reduce function that receives an array. */
export interface ArrayReduce<V extends Json = any> {
  readonly streamsValues?: false | undefined;
  /** Called once per key, with all its values: up to 10 million, and 128 MiB of JSON. */
  reduce(key: string, values: V[]): Output | Promise<Output>;
}

/** A reduce function whose values need not fit into memory. */
export interface StreamReduce<V extends Json = any> {
  readonly streamsValues: true;
  /** Called once per key, with all its values. A second loop over them throws. */
  reduce(key: string, values: Iterable<V>): Output | Promise<Output>;
}

/**
 * A MapReduce app. Its module exports the members by name, or as one default object.
 *
 * @example
 * ```ts
 * import type { MapReduceApp } from 'raftchart/mapreduce';
 *
 * const wordCount: MapReduceApp<number> = {
 *   map(_, contents, emit) {
 *     for (const word of contents.match(/\w+/gu) ?? []) emit(word, 1);
 *   },
 *   reduce: (_, counts) => counts.length,
 * };
 * export default wordCount;
 * ```
 */
export type MapReduceApp<V extends Json = any> = (ContentsMap<V> | LinesMap<V>) &
  (ArrayReduce<V> | StreamReduce<V>) &
  AppOptions<V>;

/** The named parameters that a job passes to its app. */
export type Parameters = Readonly<Record<string, string>>;

/** A factory that creates an app from a job's parameters. Must be the module's default export. */
export type MakeApp<V extends Json = any> = (parameters: Parameters) => MapReduceApp<V>;

/** Returns a one-line validation error, or undefined if the value is a valid app. */
export function validateApp(candidate: unknown): string | undefined {
  const app = candidate as Partial<Record<keyof MapReduceApp, unknown>> | null | undefined;
  for (const name of ['map', 'reduce'] as const) {
    if (typeof app?.[name] !== 'function') return `it does not export a function named ${name}`;
  }
  if (![undefined, 'contents', 'chunks', 'lines'].includes(app?.reads as string | undefined)) {
    return "`reads` must be 'contents', 'chunks' or 'lines'";
  }
  if (!['undefined', 'boolean'].includes(typeof app?.streamsValues))
    return '`streamsValues` must be true or false';
  for (const name of ['combine', 'partition', 'compare'] as const) {
    const member = app?.[name];
    if (member !== undefined && typeof member !== 'function') return `${name} is not a function`;
  }
  return undefined;
}

/** Yields the lines of a text, without line terminators. */
export function* linesOf(contents: string): Generator<string> {
  for (let from = 0; from < contents.length;) {
    const end = contents.indexOf('\n', from);
    const to = end < 0 ? contents.length : end;
    yield contents.slice(from, contents[to - 1] === '\r' && to > from ? to - 1 : to);
    from = to + 1;
  }
}
