/**
 * Lets `instanceof` recognize the class of a stored error, of which only the name is known.
 *
 * A restored error is an object of a _stand-in_: an empty class with that name. During a step,
 * `Error[Symbol.hasInstance]`, which every `class … extends Error` inherits, compares the names.
 */
import type { Patch } from './patches.js';
import { running, stepUndoLog } from './stepContext.js';

type ErrorClass = new (message: string) => Error;

const builtInErrors = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError];
const standInsMax = 1_000;

const standIns = new Map<string, ErrorClass>();
const namesByPrototype = new WeakMap<object, readonly string[]>();

export function builtInErrorNamed(name: unknown): ErrorConstructor | undefined {
  return builtInErrors.find((builtIn) => builtIn.name === name);
}

/** `names` begins with an error's own class, and ends before `Error`. */
export function standInFor(names: readonly string[]): ErrorClass {
  const key = JSON.stringify(names);
  let standIn = standIns.get(key);
  if (standIn === undefined) {
    standIn = names.reduceRight<ErrorClass>(
      (base, name) =>
        builtInErrorNamed(name) ??
        Object.defineProperty(class extends base {}, 'name', { value: name }),
      Error,
    );
    if (standIns.size === standInsMax) standIns.clear();
    standIns.set(key, standIn);
    namesByPrototype.set(standIn.prototype, names);
  }
  adoptStandIns();
  return standIn;
}

function hasInstance(this: ErrorClass, value: unknown): boolean {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
  if (Object(value) !== value) return false;
  return namesByPrototype.get(Object.getPrototypeOf(value))?.includes(this.name) === true;
}

/** An assignment cannot override the inherited method, so a patch goes through this accessor. */
const comparison = {
  get usesNames(): boolean {
    return Error[Symbol.hasInstance] === hasInstance;
  },
  set usesNames(isOn: boolean) {
    if (!isOn) Reflect.deleteProperty(Error, Symbol.hasInstance);
    else
      Reflect.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, configurable: true });
  },
};

const patches: readonly Patch[] = [{ holder: comparison, name: 'usesNames', substitute: true }];

/** Compares by name until the running step ends, if there may be a restored error. */
export function adoptStandIns(): void {
  if (running.step !== undefined && standIns.size > 0 && !comparison.usesNames)
    stepUndoLog.apply(patches);
}

/** Compares by name during a function that runs after its step. */
export function withStandIns<T>(run: () => T): T {
  if (standIns.size === 0 || comparison.usesNames) return run();
  comparison.usesNames = true;
  try {
    return run();
  } finally {
    comparison.usesNames = false;
  }
}
