/**
 * Runs a user's actions without their side effects, on a copy of all that they can reach.
 *
 * Data is copied, and a function of the user is compiled again, in a scope of copied variables.
 * Anything else is foreign: the platform, an installed package, an object with private state. A
 * step may call foreign code, as it does in the model. Any other call of it is skipped.
 *
 * Invariant: copied code holds no reference to an original, except to pure built-ins.
 */
import { createEmptyActor, createMachine } from 'xstate';
import { implementationsOf, parseBuiltInEvent } from '../../machines/xstateInternals.js';
import { isNative } from '../model/argumentUses.js';
import { builtInKeys, isBuiltIn } from '../model/chartFunctions.js';
import { isActor, isActorSystem, isMachine } from '../model/childActors.js';
import {
  classesOf,
  coverageCounter,
  isPureBuiltIn,
  isPureInPackage,
  pureGlobals,
  textOf,
} from './builtIns.js';
import { Globals } from './globals.js';
import { referencesIn } from './hiddenEffects.js';
import { instrument, trackerName, withoutAsync } from './instrument.js';
import { type Closures, isModule, isProxy, platformSources, withoutMock } from './nodeClosures.js';
import { bindingOf } from './nodeSyntax.js';
import { type Unknowns, UnprovenError } from './unknowns.js';

/**
 * What a skipped call does. If `idle`, it returns undefined. If `busy`, it calls its callbacks and
 * returns a placeholder that allows any use, and async code runs at once. `Unknowns` tracks the
 * result instead, and the run then excuses no error.
 */
export type Surroundings = 'idle' | 'busy' | Unknowns;

/** Ends a loop that waits for a skipped call. */
const skipsMax = 10_000;
/** Pure built-ins are not copied, so code must not change them, or let them call back later. */
const escapesByBuiltIn = new RegExp(
  String.raw`\.fromAsync\b|(?<![.\w$])(?:${[...pureGlobals].join('|')})\.[\w.]+\s*[-+|?]*=[^=]`,
  'u',
);

/** The members that XState gives the events of a child, by their kind. */
const builtInPayloads: Readonly<Record<string, readonly string[]>> = {
  done: ['output', 'actorId'],
  error: ['error', 'actorId'],
  snapshot: ['snapshot'],
};

/** Returns a function that takes any property, and allows `new`. */
const blankFunction = (): any => Object.bind(undefined);

export class DryRun {
  /** Whether a step has used something that a skipped call may have changed. */
  isUnreliable = false;
  /** How often steps have called a random source that no model patches. */
  drawCount = 0;
  /** Whether time passes, so that busy surroundings also call the callbacks of timers. */
  firesTimers = true;
  /** Stands for an unknown value. */
  readonly placeholder: any = new Proxy(blankFunction(), {
    get: (_, key) => {
      this.#skip([]);
      this.#hasInventedValue ||= key === Symbol.toPrimitive;
      if (key === Symbol.toPrimitive) return () => 1;
      return key === Symbol.iterator
        ? () => [this.placeholder, this.placeholder].values()
        : this.placeholder;
    },
    set: () => true,
    apply: (_, __, args) => this.#skip(args),
    construct: () => this.placeholder,
  });
  /** The copies of the outside state that code has used. */
  readonly outside = new Set<unknown>();
  /** The names of the outside variables that count as unknown, whatever they hold at present. */
  unknownNames = new Set<PropertyKey>();
  /** The results of skipped calls that are known to be no functions. */
  readonly handles = new WeakSet<object>();
  readonly #compiled: object[] = [];
  readonly #sources = platformSources();
  readonly #draws: unknown[];
  readonly #closures: Closures;
  readonly #surroundings: Surroundings;
  readonly #unknowns: Unknowns | undefined;
  readonly #copies = new WeakMap<object, unknown>();
  readonly #originals = new WeakMap<object, unknown>();
  readonly #foreign = new WeakSet<object>();
  /** The keys under which foreign functions were read. Many have no name of their own. */
  readonly #keys = new WeakMap<object, string>();
  /** The inspector shows no identity of a variable, so two are the same if name and value are. */
  readonly #variables = new Map<string, Map<unknown, unknown>>();
  /** The objects and packages that have missed a call. */
  readonly #stale = new Set<unknown>();
  readonly #globals = new Globals();
  /** False only within `runSteps`, so that code which outlives its run has no effect either. */
  #isInEffect = true;
  #system: object | undefined;
  #skipCount = 0;
  #hasInventedValue = false;

  /** Runs that share `draws` get the same results from the random sources that no model patches. */
  constructor(closures: Closures, surroundings: Surroundings, draws: unknown[] = []) {
    this.#draws = draws;
    this.#closures = closures;
    isPureBuiltIn(undefined); // Lists the built-ins before a model patches them.
    this.#surroundings = surroundings;
    this.#unknowns = typeof surroundings === 'object' ? surroundings : undefined;
    this.placeholder = this.#unknowns?.outside ?? this.placeholder;
    this.outside.add(this.#variables);
  }

  /** Runs copied code as steps, whose foreign calls are real. */
  runSteps<T>(steps: () => T): T {
    this.#isInEffect = false;
    try {
      return steps();
    } finally {
      this.#isInEffect = true;
    }
  }

  /**
   * Runs copied code as an action, and returns whether all of it ran. Rethrows its error if no
   * skipped call explains it.
   */
  runEffect(effect: () => unknown): boolean {
    const wasInEffect = this.#isInEffect;
    this.#isInEffect = true;
    this.#skipCount = 0;
    this.#hasInventedValue = false;
    try {
      effect();
      return this.#skipCount === 0;
    } catch (error) {
      if (this.#unknowns !== undefined || !this.#mayBeCauseOf(error)) throw error;
      this.isUnreliable ||= this.#surroundings !== 'idle';
      return false;
    } finally {
      this.#isInEffect = wasInEffect;
    }
  }

  /** Runs the copied body of a promise or callback, if the surroundings are busy. */
  runInBackground(body: () => unknown): void {
    if (this.#surroundings === 'busy') this.runEffect(() => ignoringErrors(body));
  }

  /**
   * Calls a function that a step has handed to XState, if it is a copy or a copy has created it. A
   * step that could not be copied hands on originals, whose effects would be real.
   */
  callIfCopied(code: unknown, ...args: unknown[]): void {
    if (typeof code !== 'function') return;
    const scriptOf = (it: object) => this.#closures.of(it).location?.scriptId;
    const defines = (it: object) =>
      textOf(it).includes(textOf(code)) && scriptOf(it) === scriptOf(code);
    if (this.#originals.has(code) || this.#compiled.some(defines))
      Reflect.apply(code, undefined, args);
    else this.isUnreliable = true;
  }

  /** Returns an event whose missing payload is unknown, instead of undefined. */
  withAnyPayload(event: object, payload?: any): object {
    const keys = builtInPayloads[parseBuiltInEvent(Object(event).type)?.kind ?? ''];
    return new Proxy(event, {
      has: (_, key) => key in event || this.#taint(false),
      getOwnPropertyDescriptor: (_, key) =>
        Reflect.getOwnPropertyDescriptor(event, key) ?? this.#taint(undefined),
      ownKeys: () => this.#taint(Reflect.ownKeys(event)),
      get: (_, key) =>
        key in event || typeof key !== 'string' || keys?.includes(key) === false
          ? Reflect.get(event, key)
          : (payload?.[key] ?? this.#skip([])),
    });
  }

  hasAssigned(variable: string): boolean {
    return this.#variables.has(variable);
  }

  originalOf(value: any): any {
    return this.#originals.get(value) ?? value;
  }

  isForeign(value: any): boolean {
    return this.#foreign.has(value);
  }

  copy<T>(value: T): T;
  copy(value: any): unknown {
    if (value === console) return this.#wrap(value);
    if (
      Object(value) !== value ||
      this.#isUnknown(value) ||
      isPureBuiltIn(value) ||
      this.#originals.has(value)
    )
      return value;
    const payload = this.#unknowns?.payloads.get(value);
    if (this.#isUnknown(payload)) return this.withAnyPayload({ ...value }, payload);
    if (payload !== undefined) return { ...value, ...payload };
    if (this.#copies.has(value)) return this.#copies.get(value);
    if (value === globalThis || isProxy(value) || isModule(value) || isActor(value))
      return this.#wrap(value);
    // A model's system has other members than XState's.
    if (this.#unknowns !== undefined && isActorSystem(value))
      return this.#wrap((this.#system ??= createEmptyActor().system));
    if (typeof value === 'function') return this.#copyFunction(value);
    if (isMachine(value))
      return this.#note(
        value,
        createMachine(this.copy(value.config), this.copy(implementationsOf(value)) as never),
      );
    const classes = classesOf(value);
    const kind = classes.length === 1 && isNative(classes[0]!) ? Object(classes[0]).name : '';
    if (kind === 'Date' || kind === 'RegExp')
      return this.#note(value, new value.constructor(value));
    if (kind === 'Map' || kind === 'Set') {
      const copy = this.#note(value, new value.constructor());
      for (const [key, item] of value.entries())
        (copy.set ?? copy.add).call(copy, this.copy(key), this.copy(item));
      return copy;
    }
    if (kind === 'Array') return this.#fill(this.#note(value, []), value);
    if (!classes.every((it) => this.#isCopyable(it) && !textOf(it).includes('.#')))
      return this.#wrap(value);
    const prototype =
      classes.length === 0
        ? Object.getPrototypeOf(value) && Object.prototype
        : Object(this.copy(classes[0])).prototype;
    return this.#fill(this.#note(value, Object.create(prototype)), value);
  }

  /** Whether a placeholder or a proxy, rather than the user's code, may have caused an error. */
  #mayBeCauseOf(error: any): boolean {
    if (error?.name === 'DataCloneError' || error?.code === 'ERR_INVALID_ARG_TYPE') return true;
    if (this.#skipCount === 0) return false;
    return (
      this.#surroundings === 'idle' ||
      this.#hasInventedValue ||
      !/\b(?:undefined|null)\b/u.test(error?.message)
    );
  }

  #taint<T>(value: T): T {
    this.#unknowns?.vary();
    return value;
  }

  #isUnknown(value: unknown): boolean {
    return value === this.placeholder || this.#unknowns?.has(value) === true;
  }

  /** Whether a value holds a proxy, on which pure code would not give the real result. */
  #holdsProxy(value: unknown): boolean {
    return referencesIn(value).some((it) => this.isForeign(it) || this.#isUnknown(it));
  }

  /** Like `structuredClone`, but takes foreign data to be cloneable. */
  #clone(value: unknown): unknown {
    const parts = isProxy(value) ? [value] : referencesIn(value);
    if (parts.some((it) => this.isForeign(it) && isActor(it as object)))
      throw new TypeError('an actor cannot be cloned');
    return isProxy(value) || this.#holdsProxy(value) ? value : structuredClone(value);
  }

  #copyOutside(value: unknown, key: PropertyKey): unknown {
    if (typeof value === 'function' && key !== 'default') this.#keys.set(value, String(key));
    const copy = this.copy(value);
    if (typeof copy === 'object' && !this.isForeign(copy)) this.outside.add(copy);
    return copy;
  }

  #note<T extends object>(original: object, copy: T): T {
    this.#copies.set(original, copy);
    this.#originals.set(copy, original);
    return copy;
  }

  #fill(copy: object, original: object, keys = Reflect.ownKeys(original)): object {
    for (const key of keys) {
      const member: any = Object.getOwnPropertyDescriptor(original, key);
      for (const part of ['value', 'get', 'set'])
        if (part in member) member[part] = this.copy(member[part]);
      Reflect.defineProperty(copy, key, member);
    }
    return Object.isExtensible(original) ? copy : Object.preventExtensions(copy);
  }

  #isCopyable(code: object): boolean {
    const text = textOf(code);
    if (isNative(code) || isUnsafe(text) || /\bimport\s*\(/u.test(text)) return false;
    const parent = Object.getPrototypeOf(code);
    if (
      /^class\b/u.test(text) &&
      parent.name !== '' &&
      !isPureBuiltIn(parent) &&
      !this.#isCopyable(parent)
    )
      return false;
    return this.#closures.packageOf(code) === undefined;
  }

  #copyFunction(code: any): unknown {
    if (withoutMock(code) !== code) return this.copy(withoutMock(code));
    if (isBuiltIn(code)) {
      const keys = Object.keys(code).filter((key) => !builtInKeys.includes(key));
      return this.#fill(this.#note(code, Object.assign(blankFunction(), code)), code, keys);
    }
    const { target, receiver, boundArguments = [] } = this.#closures.of(code);
    if (target !== undefined && !this.#sources.has(target))
      return this.#note(code, (...args: unknown[]) =>
        Reflect.apply(this.copy<any>(target), this.copy(receiver), [
          ...boundArguments.map((it) => this.copy(it)),
          ...args,
        ]),
      );
    const compiled = this.#isCopyable(code) ? this.#compile(code) : undefined;
    if (compiled === undefined) return this.#wrap(code);
    this.#compiled.push(compiled);
    const runLater = (_: unknown, self: unknown, args: unknown[]): unknown => {
      const result = this.#skip([]);
      if (this.#surroundings === 'busy') ignoringErrors(() => compiled.apply(self, args));
      return result;
    };
    const copy = this.#note(
      code,
      /^async\b/u.test(textOf(code)) ? new Proxy(compiled, { apply: runLater }) : compiled,
    );
    if (code.prototype && copy.prototype)
      this.#fill(copy.prototype, code.prototype, Object.keys(code.prototype));
    return this.#fill(copy, code, Object.keys(code));
  }

  /** Compiles a function without `async` and `await`, so that none of its code outlives the run. */
  #compile(code: object, text = textOf(code)): any {
    for (const expression of [`(${text})`, `({${text}})`]) {
      let result: any;
      ignoringErrors(() => {
        const body =
          this.#unknowns === undefined ? withoutAsync(expression) : instrument(expression);
        // oxlint-disable-next-line no-implied-eval, no-new-func -- The code is already loaded.
        const create = new Function(
          `with (arguments[0]) return function () { 'use strict'; return ${body}; }`,
        );
        const [count, wasInEffect] = [this.#skipCount, this.#isInEffect];
        this.#isInEffect = true; // A class may have static initializers.
        try {
          result = create(this.#scopeOf(code)).call(this.placeholder);
        } finally {
          [this.#skipCount, this.#isInEffect] = [count, wasInEffect];
        }
      });
      if (typeof result === 'function') return result;
      const [method] = Object.values<any>(Object.getOwnPropertyDescriptors(result ?? {}));
      if (method !== undefined) return method.value ?? method.get ?? method.set;
    }
    return undefined;
  }

  #scopeOf(code: object): object {
    const { scopes, location } = this.#closures.of(code);
    this.#globals.addTestsIn(code);
    const assertDefined = (name: string): void => {
      if (this.#unknowns === undefined || name in this.copy(globalThis)) return;
      if (!this.#globals.mayExist(name, code, location))
        throw new ReferenceError(`${name} is not defined`);
    };
    const ownerOf = (name: string) => scopes.find((it) => Object.hasOwn(it, name));
    return new Proxy(
      {},
      {
        has: () => true,
        get: (_, name) => {
          if (typeof name !== 'string') return undefined;
          if (name === trackerName) return this.#unknowns;
          if (coverageCounter.test(name))
            return () => ({ s: [], f: [], b: new Proxy({}, { get: () => [] }) });
          const owner = ownerOf(name);
          if (owner === undefined) {
            if (name === 'structuredClone' && this.#unknowns !== undefined)
              return (it: unknown) => this.#clone(it);
            if (pureGlobals.has(name)) return Reflect.get(globalThis, name);
            assertDefined(name);
            const value = Reflect.get(this.copy(globalThis), name);
            return value === undefined && !(name in globalThis) ? this.#skip([], name) : value;
          }
          if (this.unknownNames.has(name)) return this.#skip([], name);
          const assigned = this.#variables.get(name);
          return assigned?.has(owner[name])
            ? assigned.get(owner[name])
            : this.#copyOutside(owner[name], name);
        },
        set: (_, name: string, value) => {
          const owner = ownerOf(name);
          if (owner === undefined) {
            assertDefined(name);
            return Reflect.set(this.copy(globalThis), name, value);
          }
          if (/^(?:const|module)$/u.test(bindingOf(name, textOf(code), location)?.kind))
            throw new TypeError(`Assignment to constant variable ${name}`);
          this.#variables.set(
            name,
            (this.#variables.get(name) ?? new Map()).set(owner[name], value),
          );
          return true;
        },
      },
    );
  }

  /** Returns the proxy of a foreign value. Assignments to its members stay in the proxy. */
  #wrap(original: any): unknown {
    if (this.#copies.has(original)) return this.#copies.get(original);
    const assigned = new Map<PropertyKey, unknown>();
    const get = (_: unknown, key: PropertyKey): unknown => {
      if (assigned.has(key)) return assigned.get(key);
      if (key === Symbol.hasInstance)
        return (it: unknown) => this.originalOf(it) instanceof original;
      this.isUnreliable ||= !this.#isInEffect && this.#stale.has(original);
      const getter = Reflect.get(Object.prototype, '__lookupGetter__').call(original, key);
      if (isModule(original) && this.unknownNames.has(key)) return this.#skip([], key);
      if (isModule(original))
        return getter && this.#isCopyable(getter)
          ? this.copy(getter)()
          : this.#copyOutside(original[key], key);
      if (this.#isInEffect && original !== globalThis && (getter || isProxy(original)))
        return this.#skip([]);
      const member = original[key];
      if (typeof member !== 'function') return this.#copyOutside(member, key);
      this.#keys.set(member, String(key));
      if (
        this.#isInEffect &&
        /^(?:toString|toJSON|Symbol\(Symbol.toPrimitive\))$/u.test(String(key))
      )
        return this.placeholder[Symbol.toPrimitive];
      if (this.#isInEffect && key === Symbol.iterator) return this.placeholder[key];
      return typeof original === 'function' && isPureBuiltIn(member) ? member : this.#wrap(member);
    };
    const proxy = new Proxy(typeof original === 'function' ? blankFunction() : {}, {
      get,
      set: (_, key, value) =>
        !isReadOnly(original, key) && Boolean(this.outside.add(assigned.set(key, value))),
      deleteProperty: (_, key) => Boolean(assigned.set(key, undefined)),
      has: (_, key) => assigned.has(key) || key in original,
      ownKeys: () => Object.keys(original),
      getOwnPropertyDescriptor: (_, key) =>
        Object.hasOwn(original, key)
          ? { get: () => get(_, key), enumerable: true, configurable: true }
          : undefined,
      getPrototypeOf: () =>
        isPureBuiltIn(Object.getPrototypeOf(original)) ? Object.getPrototypeOf(original) : null,
      apply: (_, self, args) =>
        this.#call(original, self, args, (given) =>
          Reflect.apply(original, this.#unwrap(self), given),
        ),
      construct: (_, args) =>
        this.#unknowns !== undefined
          ? this.#skip([])
          : (this.#call(original, undefined, args, (given) => Reflect.construct(original, given)) ??
            {}),
    });
    this.#foreign.add(proxy);
    return this.#note(original, proxy);
  }

  #unwrap(value: any): unknown {
    return this.isForeign(value) ? this.originalOf(value) : value;
  }

  #call(code: object, self: unknown, args: unknown[], call: (args: unknown[]) => unknown): any {
    const receiver = this.#unwrap(self);
    if (receiver === console) return undefined;
    const source = this.#sources.get(this.#closures.of(code).target ?? code);
    const owner = this.#closures.packageOf(code) ?? code;
    const isPure = isPureInPackage(this.#closures.packageOf(code), Object(code).name);
    if (this.#isInEffect) {
      const canRun = owner === 'node:path' || (isPure && (owner as string).startsWith('lodash'));
      if (canRun && !this.#holdsProxy(args))
        return Reflect.apply(code as () => unknown, undefined, args);
      if (this.#unknowns !== undefined)
        return source === undefined ? this.#track(code, args, this.#unknowns) : this.#skip([]);
      if (source === undefined) this.#stale.add(owner);
      if (
        source === undefined &&
        typeof receiver === 'object' &&
        this.isForeign(self) &&
        receiver !== globalThis &&
        !isModule(receiver)
      )
        this.#stale.add(receiver);
      // The user's own code may assign any of the copied variables.
      this.isUnreliable ||=
        owner === code &&
        !isNative(code) &&
        !Object.values(globalThis).includes(code) &&
        /[^=!<>]=[^=>]|\+\+/u.test(textOf(code));
      this.isUnreliable ||= args.some((it) => Object(it) === it && isActor(it as object));
      const isTimer = code === setTimeout || code === setInterval;
      return this.#skip(isTimer && !this.firesTimers ? [] : args);
    }
    this.isUnreliable ||=
      (this.#stale.has(owner) && !isPure) || (source === 'the clock' && !this.isForeign(self));
    const result = call(args.map((it) => this.#unwrap(it)));
    // A call such as `uuid()` is taken for a random source.
    const isDraw =
      source === 'a random number' ||
      (args.length === 0 && (!this.isForeign(self) || isModule(receiver)));
    return this.copy(isDraw ? (this.#draws[this.drawCount++] ??= result) : result);
  }

  /** Skips a foreign call. The user's code still runs, with unknown private state and imports. */
  #track(code: any, args: unknown[], unknowns: Unknowns): unknown {
    this.#skip([]);
    const text = textOf(code);
    const packageName = this.#closures.packageOf(code);
    // The platform calls back later, when an error cannot reach the actor.
    const isPlatform = isNative(code) || packageName?.startsWith('node:') || /^async\b/u.test(text);
    if (isPlatform || packageName !== undefined) {
      const name = this.#keys.get(code) ?? code.name;
      const result = unknowns.call(name, isPlatform ? [] : args);
      if (isPlatform || /^(?:rxjs|xstate) subscribe$/u.test(`${packageName} ${name}`))
        this.handles.add(result as object);
      return result;
    }
    const source = text
      .replaceAll(/\b(?:import|super)(?=\s*[.(])/gu, `${trackerName}.outside`)
      .replaceAll('.#', '.$');
    const compiled = isUnsafe(text) ? undefined : this.#compile(code, source);
    if (compiled === undefined)
      throw new UnprovenError(
        `${code.name || 'a function'} cannot take a dry run; move it into a promise`,
      );
    return Reflect.apply(compiled, unknowns.vary(), args);
  }

  /** Returns the result of a skipped call, or the value of the unknown variable `name`. */
  #skip(args: readonly unknown[], name?: PropertyKey): unknown {
    if (!this.#isInEffect) this.isUnreliable = true;
    if (++this.#skipCount > skipsMax) throw new RangeError('too many skipped calls');
    if (this.#unknowns !== undefined)
      return name === undefined ? this.#unknowns.vary() : this.#unknowns.named(name);
    if (this.#surroundings === 'busy')
      for (const it of args)
        if (typeof it === 'function' && it !== this.placeholder)
          ignoringErrors(() => it(this.placeholder, this.placeholder));
    return this.#surroundings === 'idle' ? undefined : this.placeholder;
  }
}

/** Whether an object is the namespace of a module, or has a constant under a key. */
function isReadOnly(holder: object, key: PropertyKey): boolean {
  if (isProxy(holder)) return false;
  if (isModule(holder)) return !Object.isExtensible(holder);
  return Object.getOwnPropertyDescriptor(holder, key)?.writable === false;
}

/** Whether a copy of a function may have a real effect, or never end. */
function isUnsafe(text: string): boolean {
  if (escapesByBuiltIn.test(text)) return true;
  return /\bwhile\s*\(|\bfor\s*\([^;)]*;\s*;/u.test(text) && /\b(?:catch|await|Date)\b/u.test(text);
}

export function ignoringErrors(run: () => unknown): void {
  try {
    run();
  } catch {
    // The error of a callback or of a promise does not reach the caller.
  }
}
