/**
 * Finds the context fields that a deploy adds, and that an instance lacks. Such an instance does
 * not fit, because new code would compute with `undefined`. Filling in the initial value would be
 * a guess: an old order would pay a new fee.
 *
 * Inputs are not stored, so a `context` function is called with an input that has only a key, and
 * with a stand-in that has everything. A field counts if all calls that return have it, and some
 * call gives it a value. So fields from a spread, or with a random or timed name, do not count.
 *
 * A function that validates its input throws on both. Every key in its text then counts as a
 * field, which an instance has if that name occurs anywhere in its context.
 *
 * Limits: the text of such a function lacks the keys of its helpers. Arrays, maps and large or deep
 * objects count as one field.
 */
import type { AnyStateMachine } from 'xstate';
import { type Packed, unpack } from '../../model/packing/pack.js';
import type { FieldPath } from '../../model/state/storedCharts.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { withPlaceholders } from '../machineVersions.js';

export interface InitialField {
  readonly path: FieldPath;
  /** Absent in a stored chart. */
  readonly value?: unknown;
  /** Set for a key in the text of a function, which may be a field at any depth, or none. */
  readonly isWritten?: true;
}

/** A machine from a skeleton has its stored fields, or undefined if none were stored. */
export const fieldsByMachine = new WeakMap<AnyStateMachine, readonly InitialField[] | undefined>();

/** The most keys of a nested object whose fields count, and the longest path. */
const [keysMax, depthMax] = [100, 5];
/** Two times that differ in each of their parts. */
const trialTimes = [0, 981_075_661_001];
/** A stand-in throws after so many reads, which ends a loop over it. */
const readsMax = 100_000;

/** Returns the fields that have a value in each initial context, unless they are unknown. */
export function initialFieldsOf(machine: AnyStateMachine): readonly InitialField[] | undefined {
  if (!fieldsByMachine.has(machine)) {
    const contexts = initialContextsOf(machine);
    fieldsByMachine.set(
      machine,
      contexts.length === 0 ? writtenKeysOf(machine) : commonFields(contexts, []),
    );
  }
  return fieldsByMachine.get(machine);
}

/** A key with a value, or a shorthand whose name is too long to come from a minifier. */
const keyPattern =
  /(?<=[{,]\s*)(?:["']?([a-z_$][\w$-]*)["']?\s*:|([a-z_$][\w$]{2,})(?=\s*[,}]))/giu;
const commentPattern = /\/\*[^]*?\*\/|(?<=^|\s)\/\/.*/gu;
const otherWords = ['input', 'self', 'spawn', 'true', 'false', 'null', 'undefined'];

function writtenKeysOf({ config }: AnyStateMachine): InitialField[] {
  const text = String(config.context as unknown).replaceAll(commentPattern, '');
  const names = new Set(
    [...text.matchAll(keyPattern)].map(([, key, shorthand]) => (key ?? shorthand)!),
  );
  const keys = [...names].filter((name) => !otherWords.includes(name)).sort();
  return keys.map((key) => ({ path: [key], isWritten: true }));
}

function initialContextsOf({ config }: AnyStateMachine): unknown[] {
  const context: unknown = config.context ?? {};
  if (typeof context !== 'function') return [context];
  // A spread must yield no fields, because an instance may have had another input.
  const keyOnly = (): object => Object.defineProperty({}, 'key', { value: 'key' });
  return [keyOnly, createStandIn].flatMap((createInput) =>
    trialTimes.flatMap((at) => {
      const args = { input: createInput(), self: createStandIn(), spawn: createStandIn() };
      try {
        return [inSandbox({ at, seed: 0, runsOnce: true }, 'context', () => context(args))];
      } catch {
        return [];
      }
    }),
  );
}

/** Returns a value that has every property and method. */
export function createStandIn(): object {
  let readCount = 0;
  const standIn: object = new Proxy(() => standIn, {
    get(_, name): unknown {
      if (++readCount > readsMax) throw new RangeError('the input has no end');
      if (name === Symbol.iterator) return () => [].values();
      return name === Symbol.toPrimitive ? () => 0 : standIn;
    },
  });
  return standIn;
}

const isRecord = (it: unknown): it is Readonly<Record<string, unknown>> =>
  typeof it === 'object' &&
  it !== null &&
  [Object.prototype, null].includes(Object.getPrototypeOf(it));

function commonFields(objects: readonly unknown[], parent: FieldPath): InitialField[] {
  if (!objects.every(isRecord) || parent.length === depthMax) return [];
  const names = Object.keys(objects[0]!).filter((it) => objects.every((o) => Object.hasOwn(o, it)));
  if (parent.length > 0 && names.length > keysMax) return [];
  return names.sort().flatMap((name) => {
    const [path, values] = [[...parent, name], objects.map((it) => it[name])];
    const value = values.find((it) => it !== undefined);
    return value === undefined ? [] : [{ path, value }, ...commonFields(values, path)];
  });
}

const addedByEdit = new WeakMap<AnyStateMachine, readonly [AnyStateMachine, InitialField[]]>();

/** Returns the fields that only `next` has. None counts as added if the old ones are unknown. */
export function addedFieldsOf(old: AnyStateMachine, next: AnyStateMachine): InitialField[] {
  if (addedByEdit.get(next)?.[0] !== old) {
    const [before, after = []] = [initialFieldsOf(old), initialFieldsOf(next)];
    const known = new Set((before ?? after).map(({ path }) => JSON.stringify(path)));
    addedByEdit.set(next, [old, after.filter(({ path }) => !known.has(JSON.stringify(path)))]);
  }
  return addedByEdit.get(next)![1];
}

/** Returns the outermost of `fields` that a stored context lacks. `undefined` is a value. */
export function lackedFields(fields: readonly InitialField[], stored: Packed): InitialField[] {
  if (fields.length === 0) return [];
  const context = unpack(stored, 'context', withPlaceholders);
  let json: string | undefined;
  return fields.filter(({ path, isWritten }) => {
    if (isWritten) return !(json ??= JSON.stringify(stored)).includes(`"${path[0]}":`);
    const holder = path.slice(0, -1).reduce((it, name) => Object(it)[name], context);
    return isRecord(holder) && !Object.hasOwn(holder, path.at(-1)!);
  });
}

const isIdentifier = (name: string): boolean => /^[a-z_$][\w$]*$/iu.test(name);

/** Returns the code that reads a path, such as `context.price.tax`. */
export function accessText(root: string, path: FieldPath, dot = '.'): string {
  const bracket = dot === '.' ? '[' : `${dot}[`;
  const steps = path.map((it) =>
    isIdentifier(it) ? dot + it : `${bracket}${JSON.stringify(it)}]`,
  );
  return root + steps.join('');
}

/** The message reaches probes and logs, so it shows no text, which may be a secret. */
function valueText(value: unknown): string {
  if (value === null || ['number', 'boolean'].includes(typeof value)) return String(value);
  if (Array.isArray(value) && value.length === 0) return '[]';
  if (isRecord(value) && Object.keys(value).length === 0) return '{}';
  return value === '' ? "''" : 'VALUE';
}

/** The length to which the check of a deploy cuts a reason. */
const reasonLengthMax = 300;

/**
 * Returns the refusal, with a `migrate` for as many fields of one object as fit into it. `childIds`
 * leads from the instance of `machine` to the actor that lacks them.
 */
export function lackedFieldsError(
  machine: string,
  childIds: readonly string[],
  lacked: readonly InitialField[],
): Error {
  const { path, isWritten } = lacked[0]!;
  if (isWritten) {
    const problem = `it lacks ${path[0]}, a new key in a context function that needs a real input`;
    const remedy = 'set that field in `migrate`, or set it to undefined if it is no field';
    return new Error(`${problem}; raise \`version\`, and ${remedy}`);
  }
  const parent = path.slice(0, -1);
  const holderPath = [...childIds.flatMap((id) => ['children', id]), 'context', ...parent];
  const holder = accessText('old', holderPath);
  const exists =
    holderPath.length > 1 ? ` && ${accessText('old', holderPath, '?.').replace('?.', '.')}` : '';
  const entries = lacked
    .filter((it) => it.path.length === path.length && parent.every((key, n) => key === it.path[n]))
    .map(({ path: own, value }) => {
      const name = own.at(-1)!;
      return `${isIdentifier(name) ? name : JSON.stringify(name)}: ${valueText(value)}`;
    });
  const others = lacked.length > 1 ? ` and ${lacked.length - 1} more` : '';
  const problem = `it lacks the new ${accessText('context', path)}${others}`;
  for (let count = entries.length; ; count--) {
    const fill = `${holder} = { ${entries.slice(0, count).join(', ')}, ...${holder} }`;
    const line = `migrate(old) { if (old.machine === '${machine}'${exists}) ${fill}; return old; }`;
    const message = `${problem}; raise \`version\`, and choose its value in ${line}`;
    if (message.length <= reasonLengthMax || count === 1) return new Error(message);
  }
}
