/**
 * Keeps the identity of an object that a state holds in several places.
 *
 * JSON repeats such an object, and readers get those copies. The state's field `shared` lists the
 * places, so that the next step finds one object again:
 *
 * ```json
 * { "context": { "queue": [{ "id": 1 }], "current": { "id": 1 } },
 *   "shared": [[["context", "queue", 0], ["context", "current"]]] }
 * ```
 *
 * In memory, packed data expresses the same by holding one object twice. `pack` and `unpack` keep
 * that for the objects that they copy if their extension comes from `keepingIdentity`.
 */
import { type Budget, copyPacked, type Extension } from './pack.js';
import type { PackedState, SharedPaths } from './packedState.js';

type Path = SharedPaths[number][number];

interface Hints {
  /** Whether no part of an object occurs anywhere else. */
  readonly isOpaque?: (value: object) => boolean;
  /** For some objects, an equal one that counts as the same. */
  readonly originals?: ReadonlyMap<object, object>;
}

/** Returns an extension for one pass over a state, during which no value may change. */
export function keepingIdentity({ pack, unpack }: Extension, budget?: Budget): Extension {
  return { pack, unpack, copies: new Map(), budget };
}

/** Returns the parts of a state that hold the machines' own values, at their paths. */
export function dataOf({ context, actors }: PackedState): object {
  const children = actors?.map(({ state, snapshot }) =>
    state === undefined
      ? { snapshot }
      : { state: { context: state.context, output: state.output, error: state.error } },
  );
  return { context, actors: children };
}

/** Returns undefined if packed data holds no object twice. */
export function sharedPathsOf(packed: unknown, hints: Hints = {}): SharedPaths | undefined {
  const repeated = new Map<object, Path[]>();
  visitObjects(packed, hints, (value, isRepeated) => {
    // A reference to an actor has its number.
    if (isRepeated && !('$actor' in value)) repeated.set(value, []);
  });
  if (repeated.size === 0) return undefined;
  visitObjects(packed, hints, (value, _, path) => repeated.get(value)?.push([...path]));
  return [...repeated.values()];
}

/** Visits the parts of an object only where that object first occurs. */
function visitObjects(
  root: unknown,
  { isOpaque, originals }: Hints,
  onObject: (value: object, isRepeated: boolean, path: Path) => unknown,
): void {
  const seen = new Set<object>();
  const path: (string | number)[] = [];
  const visitFields = (holder: any): void => {
    if (!Array.isArray(holder)) for (const name in holder) visit(holder[name], name);
    else for (let index = 0; index < holder.length; index++) visit(holder[index], index);
  };
  const visit = (field: unknown, name: string | number): void => {
    if (typeof field !== 'object' || field === null) return;
    const value = originals?.get(field) ?? field;
    const isRepeated = seen.size === seen.add(value).size;
    path.push(name);
    onObject(value, isRepeated, path);
    if (!isRepeated && isOpaque?.(value) !== true) visitFields(value);
    path.pop();
  };
  visitFields(root);
}

const valueAt = (packed: unknown, path: Path): any =>
  path.reduce<any>((holder, name) => holder?.[name], packed);

/** Changes parsed JSON, so that all paths of each shared object lead to its first copy. */
export function link<T>(packed: T, shared: SharedPaths): T {
  for (const [first, ...others] of shared) {
    const value: unknown = valueAt(packed, first!);
    for (const path of others) valueAt(packed, path.slice(0, -1))[path.at(-1)!] = value;
  }
  return packed;
}

/** Returns a state as it is stored. A finished instance takes no step, so it needs no paths. */
export function withSharedPaths(state: PackedState, hints?: Hints): PackedState {
  const shared = state.status === 'done' ? undefined : sharedPathsOf(dataOf(state), hints);
  return shared === undefined ? state : { ...state, shared };
}

/** The inverse of `withSharedPaths`, for a parsed state, whose parts it changes. */
export function withSharedObjects(state: PackedState): PackedState {
  if (state.shared === undefined) return state;
  const { shared, ...fields } = state;
  return link(fields, shared);
}

/**
 * Converts a stored state with a function that sees a copy in each place, as it does in a state of
 * an earlier release. So a conversion in place changes each copy once. Copies that are equal
 * afterwards become one object again, as do equal objects that have taken their places.
 */
export function convertCopies(
  state: PackedState,
  extension: Extension,
  convert: (extension: Extension) => PackedState,
): PackedState {
  const pass = keepingIdentity(extension);
  const copiesBefore = state.shared?.map((paths) => paths.map((it) => valueAt(state, it)));
  const next = convert(pass);
  // `unpack` and then `pack` may each have replaced an object.
  const successorOf = (value: any): any => pass.copies!.get(value) ?? value;
  const originals = new Map<object, object>();
  for (const [index, paths] of (state.shared ?? []).entries()) {
    const byJson = new Map<string, object>();
    const moved = copiesBefore![index]!.map((it) => successorOf(successorOf(it)));
    for (const copy of [...paths.map((it) => valueAt(next, it)), ...moved]) {
      const json = Object(copy) === copy ? jsonOf(copy) : undefined;
      if (json === undefined) continue;
      if (!byJson.has(json)) byJson.set(json, copy);
      originals.set(copy, byJson.get(json)!);
    }
  }
  const stored = withSharedPaths(next, { originals });
  return stored.shared === undefined ? stored : copyPacked(stored);
}

/** A copy that the conversion has dropped may have been changed into anything. */
function jsonOf(value: object): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}
