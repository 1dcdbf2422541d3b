/** Translates the configuration of an XState 4 machine to XState 5, for drawing only. */
import { and, stateIn } from 'xstate';
import { isRecord, listOf } from '../../machines/basics/arrays.js';
import type { Config } from './checkedConfig.js';

const rootKeys = ['predictableActionArguments', 'preserveActionOrder', 'tsTypes'];

/** Returns the version of XState that the keys of a configuration suggest, if they suggest one. */
export function apparentVersion(state: Config): 4 | 5 | undefined {
  const { on, after, always, onDone, invoke, states } = state;
  const transitions = [on, after, { always, onDone }, ...listOf(invoke)]
    .flatMap((map) => Object.values(map ?? {}) as unknown[])
    .flatMap(listOf)
    .filter(isRecord);
  const uses = (keys: readonly string[]) =>
    transitions.some((item) => keys.some((key) => key in item));
  const children = Object.values(states ?? {}).map((child) => apparentVersion(child as Config));
  if (uses(['guard', 'reenter']) || children.includes(5)) return 5;
  const hasOldKey = [...rootKeys, 'onEntry', 'onExit', 'activities'].some((key) => key in state);
  const hasOldTransition = uses(['cond', 'internal', 'in']) || (isRecord(on) && '' in on);
  return hasOldKey || hasOldTransition || children.includes(4) ? 4 : undefined;
}

/** XState 5 requires an initial state, so a parent without one gets one, and `lacksInitial`. */
export function fromXstate4(state: Config, isRoot = true): Config {
  const { on, after, always, onDone, invoke, states, activities, data, ...rest } = state;
  const convert = (transitions: unknown) =>
    (transitions === undefined ? [{}] : listOf(transitions)).map((item) =>
      transitionOf(item, isRoot),
    );
  const convertAll = (map: unknown, keyName: string) => {
    const converted: Record<string, Config[]> = {};
    const entries = Array.isArray(map)
      ? map.map((item: Config) => [String(item[keyName]), item] as const)
      : Object.entries(map ?? {});
    for (const [key, item] of entries)
      converted[key] = [...(converted[key] ?? []), ...convert(item)];
    return converted;
  };
  const { '': transient = [], ...byEvent } = convertAll(on, 'event');
  const eventless = [...transient, ...(always === undefined ? [] : convert(always))];
  const invocations = listOf(invoke).map((item) => {
    const { id, src, onDone: done, onError } = (isMachine(item) ? { src: item } : item) as Config;
    return {
      id,
      src: nameOrLogic(src),
      ...(done !== undefined && { onDone: convert(done) }),
      ...(onError !== undefined && { onError: convert(onError) }),
    };
  });
  const children = Object.entries(states ?? {}).map(
    ([key, child]) => [key, fromXstate4(child as Config, false)] as const,
  );
  const isParallel = rest['parallel'] === true || rest['type'] === 'parallel';
  return {
    ...rest,
    id: rest['id'] ?? (isRoot ? rest['key'] : undefined),
    ...(isParallel && { type: 'parallel', initial: undefined }),
    ...(children.length > 0 &&
      !rest['initial'] &&
      !isParallel && { initial: children[0]![0], lacksInitial: true }),
    entry: rest['entry'] ?? rest['onEntry'],
    exit: rest['exit'] ?? rest['onExit'],
    output: data,
    on: byEvent,
    after: convertAll(after, 'delay'),
    ...(eventless.length > 0 && { always: eventless }),
    ...(onDone !== undefined && { onDone: convert(onDone) }),
    invoke: [...invocations, ...listOf(activities).map((item) => ({ src: nameOrLogic(item) }))],
    ...(states !== undefined && { states: Object.fromEntries(children) }),
  };
}

function transitionOf(transition: unknown, isRoot: boolean): Config {
  const fields: Config = isRecord(transition) ? transition : { target: transition };
  const { cond, in: inState, internal, target, event: _event, delay: _delay, ...rest } = fields;
  const targets = listOf(target).filter((name) => name !== '') as string[];
  // JavaScript names an inline function after its key, which would hide the guard's source.
  if (typeof cond === 'function' && cond.name === 'cond')
    Object.defineProperty(cond, 'name', { value: '' });
  const guards = [
    ...listOf(cond).map(withParams),
    ...listOf(inState).map((value) => stateIn(value as never)),
  ];
  // In XState 4, a transition re-enters its state unless a target starts with a dot.
  const isInternal = internal ?? (targets.length === 0 || targets.some((name) => name[0] === '.'));
  return {
    ...rest,
    // The root has no siblings, so XState 4 looks for its targets among its children.
    ...(targets.length > 0 && {
      target: targets.map((name) => (isRoot && !/^[.#]/u.test(name) ? `.${name}` : name)),
    }),
    guard: guards.length > 1 ? and(guards as never) : guards[0],
    reenter: isInternal === false && !isRoot,
  };
}

/** In XState 4, the parameters of a guard stand beside its type. */
function withParams(guard: unknown): unknown {
  if (!isRecord(guard)) return guard;
  const { type, ...params } = guard;
  return Object.keys(params).length === 0 ? guard : { type, params };
}

/** XState 4 also names an actor with an object, as in `{ type: 'load' }`. */
function nameOrLogic(source: unknown): unknown {
  return isRecord(source) && typeof source['type'] === 'string' ? source['type'] : source;
}

function isMachine(value: unknown): boolean {
  return isRecord(value) && 'root' in value;
}
