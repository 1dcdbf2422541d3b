/**
 * Reads the fields of all objects that a root reaches, including private ones, so that an invariant
 * needs no accessor in shipped code. Like a debugger's console, the inspector may evaluate `a.#b`
 * outside the class. Closures stay hidden, but a bound private method leads to its object.
 */
import { Session } from 'node:inspector';
import { isProxy } from 'node:util/types';

type Field = readonly [label: string, value: unknown];

const privateNamesByPrototype = new WeakMap<object, readonly string[]>();

const nameOf = (label: string): string => label.slice(label.indexOf('.') + 1);

/** Returns labels such as `Router.#pending`, from the source of a class and of its ancestors. */
function privateLabelsOf(prototype: object | null): readonly string[] {
  if (prototype === null || !Object.hasOwn(prototype, 'constructor')) return [];
  let labels = privateNamesByPrototype.get(prototype);
  if (labels !== undefined) return labels;
  const names = String(prototype.constructor).match(/(?<=^\s+)#\w+(?= =|;)/gmu) ?? [];
  const inherited = privateLabelsOf(Object.getPrototypeOf(prototype));
  const all = [...names.map((name) => `${prototype.constructor.name}.${name}`), ...inherited];
  // A name that both a class and its ancestor declare is ambiguous.
  labels = all.filter((it) => !all.some((other) => other !== it && nameOf(other) === nameOf(it)));
  privateNamesByPrototype.set(prototype, labels);
  return labels;
}

/** Passes values to and from the inspector, which responds synchronously in the same thread. */
const exchange: { input?: unknown; output?: unknown } = {};

function privateFieldsOf(session: Session, objects: readonly object[]): Field[] {
  const labels = objects.map((object) => privateLabelsOf(Object.getPrototypeOf(object)));
  const reads = labels.flatMap((own, n) => own.map((it) => `exchange.input[${n}].${nameOf(it)}`));
  Object.assign(exchange, { input: objects, output: undefined });
  const expression = `void (exchange.output = [${reads.join()}])`;
  session.post('Runtime.evaluate', { expression, replMode: true });
  const { output } = exchange;
  if (!Array.isArray(output)) throw new Error('the inspector cannot read the private fields');
  return labels.flat().map((label, n) => [label, output[n]]);
}

/** Returns the `this` of a bound function. */
function receiverOf(session: Session, method: unknown): unknown {
  Object.assign(exchange, { input: method, output: undefined });
  const functionDeclaration = 'function () { exchange.output = this; }';
  session.post('Runtime.evaluate', { expression: 'exchange.input' }, (_error, { result }) =>
    session.post('Runtime.getProperties', { objectId: result.objectId! }, (_, properties) => {
      const { value } = properties.internalProperties!.find((it) => it.name === '[[BoundThis]]')!;
      session.post('Runtime.callFunctionOn', { objectId: value!.objectId, functionDeclaration });
    }),
  );
  return exchange.output;
}

/** Returns the fields of class instances, labelled as `Class.field`. Skips opaque objects. */
export function reachableFields(
  roots: readonly object[],
  isOpaque: (className: string, value: object) => boolean,
): Field[] {
  const [fields, seen, session] = [[] as Field[], new Set<unknown>(), new Session()];
  let instances: object[] = [];
  const visit = (value: unknown): void => {
    if (typeof value === 'function' && value.name.startsWith('bound #'))
      return visit(receiverOf(session, value));
    if (typeof value !== 'object' || value === null || seen.has(value)) return;
    seen.add(value);
    const name: string = Object.getPrototypeOf(value)?.constructor?.name ?? 'Object';
    if (isOpaque(name, value) || ArrayBuffer.isView(value)) return;
    if (value instanceof Map || value instanceof Set || Array.isArray(value))
      return value.forEach((item: unknown) => visit(item));
    // A proxy has the class of its target, but none of its private fields.
    if (name !== 'Object' && !isProxy(value)) instances.push(value);
    for (const key of Object.keys(value)) {
      const item: unknown = Object.getOwnPropertyDescriptor(value, key)!.value;
      if (name !== 'Object') fields.push([`${name}.${key}`, item]);
      visit(item);
    }
  };
  session.connect();
  Reflect.set(globalThis, 'exchange', exchange);
  try {
    for (visit(roots); instances.length > 0;) {
      const found = privateFieldsOf(session, instances);
      instances = [];
      fields.push(...found);
      for (const [, value] of found) visit(value);
    }
  } finally {
    Reflect.deleteProperty(globalThis, 'exchange');
    session.disconnect();
  }
  return fields;
}
