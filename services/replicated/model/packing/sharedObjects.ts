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
import { type Budget, type Extension, pack } from './pack.js';
import type { PackedState, SharedPaths } from './packedState.js';

type Path = SharedPaths[number][number];

/** Whether no part of an object occurs anywhere else. */
type IsOpaque = (value: object) => boolean;

/** Returns an extension for one pass over a state, during which no value may change. */
export function keepingIdentity(base: Extension, budget?: Budget): Extension {
  return { ...base, copies: new Map(), budget };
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
export function sharedPathsOf(packed: unknown, isOpaque?: IsOpaque): SharedPaths | undefined {
  const repeated = new Map<object, Path[]>();
  visitObjects(packed, isOpaque, (value, isRepeated) => {
    // A reference to an actor has its number.
    if (isRepeated && !('$actor' in value)) repeated.set(value, []);
  });
  if (repeated.size === 0) return undefined;
  visitObjects(packed, isOpaque, (value, _, path) => repeated.get(value)?.push([...path]));
  return [...repeated.values()];
}

/** Visits the parts of an object only where that object first occurs. */
function visitObjects(
  root: unknown,
  isOpaque: IsOpaque | undefined,
  onObject: (value: object, isRepeated: boolean, path: Path) => unknown,
): void {
  const seen = new Set<object>();
  const path: (string | number)[] = [];
  const visitFields = (holder: any): void => {
    if (!Array.isArray(holder)) for (const name in holder) visit(holder[name], name);
    else for (let index = 0; index < holder.length; index++) visit(holder[index], index);
  };
  const visit = (value: unknown, name: string | number): void => {
    if (typeof value !== 'object' || value === null) return;
    const isRepeated = seen.size === seen.add(value).size;
    path.push(name);
    onObject(value, isRepeated, path);
    if (!isRepeated && isOpaque?.(value) !== true) visitFields(value);
    path.pop();
  };
  visitFields(root);
}

const valueAt = (packed: unknown, path: Path): any =>
  path.reduce<any>((holder, name) => holder[name], packed);

/** Changes parsed JSON, so that all paths of each shared object lead to its first copy. */
export function link<T>(packed: T, shared: SharedPaths): T {
  for (const [first, ...others] of shared) {
    const value: unknown = valueAt(packed, first!);
    for (const path of others) valueAt(packed, path.slice(0, -1))[path.at(-1)!] = value;
  }
  return packed;
}

/** Returns a state as it is stored. A finished instance takes no step, so it needs no paths. */
export function withSharedPaths(state: PackedState, isOpaque?: IsOpaque): PackedState {
  if (state.status === 'done' || holdsNoObjects(state)) return state;
  const shared = sharedPathsOf(dataOf(state), isOpaque);
  return shared === undefined ? state : { ...state, shared };
}

/** The packed snapshot of a child is always a new object, so only its fields can be shared. */
function holdsNoObjects({ context, actors = [] }: PackedState): boolean {
  return isFlat(context) && actors.every((it) => it.state === undefined && isFlat(it.snapshot));
}

function isFlat(packed: any): boolean {
  if (typeof packed !== 'object') return true;
  for (const name in packed) if (typeof packed[name] === 'object') return false;
  return true;
}

/** The inverse of `withSharedPaths`, for a parsed state, whose parts it changes. */
export function withSharedObjects(state: PackedState): PackedState {
  if (state.shared === undefined) return state;
  const { shared, ...fields } = state;
  return link(fields, shared);
}

/**
 * Notes the shared objects of a state that is about to be unpacked with `extension`. Returns a
 * function that finds the path of one that has been changed in place since.
 */
export function watchShared(state: PackedState, extension: Extension): () => Path | undefined {
  const watched = sharedPathsOf(dataOf(state))?.map(([path]) => {
    const packed: object = valueAt(state, path!);
    return { path, packed, json: JSON.stringify(packed) };
  });
  const { copies, ...plain } = extension;
  const isChanged = (packed: object, json: string): boolean => {
    // Unpacking copies an object only if it contains a type tag.
    const value = json.includes('{"$') ? copies!.get(packed) : packed;
    return value !== undefined && JSON.stringify(pack(value, 'a shared object', plain)) !== json;
  };
  return () => watched?.find(({ packed, json }) => isChanged(packed, json))?.path;
}
