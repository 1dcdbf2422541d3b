/**
 * Tells workflows from other machines. A _workflow_ can end, or needs input. Only `start` or a
 * parent creates one, because an early event would discard its input, and a late one would run it
 * again. Any other machine, such as a counter or a cart, is created by its first event.
 */
import { Rejection } from '../model/rejection.js';

/** Why no event creates a machine's instances: `create: false`, or what makes it a workflow. */
export type ExplicitCause = 'option' | 'canEnd' | 'needsInput';

/** A state of a chart, or of its stored skeleton. */
export interface StateTree {
  readonly type: string;
  readonly states?: Readonly<Record<string, StateTree>>;
}

/** Whether a state can reach its final state. */
export function canEnd({ type, states = {} }: StateTree): boolean {
  const children = Object.values(states);
  return type === 'parallel' ? children.every(canEnd) : children.some((it) => it.type === 'final');
}

/** Returns the default input, which calls `onOtherRead` if anything but its `key` is read. */
export function observedInput(key: string, onOtherRead: () => void): object {
  const note = <T>(name: string | symbol | undefined, result: T): T => {
    if (name !== 'key') onOtherRead();
    return result;
  };
  return new Proxy(
    { key },
    {
      get: (input, name): unknown => note(name, Reflect.get(input, name)),
      has: (input, name) => note(name, name in input),
      getOwnPropertyDescriptor: (input, name) =>
        note(name, Reflect.getOwnPropertyDescriptor(input, name)),
      ownKeys: (input) => note(undefined, Reflect.ownKeys(input)),
    },
  );
}

/**
 * Begins an instance with the default input, and throws `refusal()` if the machine needs more. The
 * trial of `replicate` cannot show that for a machine whose start depends on its key.
 */
export function beginWithKey<T>(key: string, begin: (input: object) => T, refusal: () => Error): T {
  let needsInput = false;
  try {
    const result = begin(observedInput(key, () => (needsInput = true)));
    if (!needsInput) return result;
  } catch (error) {
    // `structuredClone` throws for the observed input instead of reading it.
    const isCloning = error instanceof DOMException && error.name === 'DataCloneError';
    if (!needsInput && !isCloning) throw error;
  }
  throw refusal();
}

/** Returns the rejection of an event for a missing instance of the machine `name`. */
export function missingRejection(address: string, name: string, cause: ExplicitCause): Rejection {
  const override = `set create: { ${name}: true }`;
  const remedy = `call it first, or ${override}`;
  const why = {
    option: 'its machine has create: false; call start() first',
    canEnd: `only start() creates a machine that can end; ${remedy}`,
    needsInput: `only start({ input }) creates a machine that reads its input; ${remedy}`,
  };
  return new Rejection('missing', `${address} does not exist, and ${why[cause]}`);
}
