/** Looks up the variables that a function has captured. Only Node's inspector can show them. */
import { loadedScripts, type ScriptLocation } from './nodeLoadedScripts.js';

export interface Closure {
  /** Copies of the enclosing scopes, innermost first, without the global object. */
  readonly scopes: readonly Readonly<Record<string, unknown>>[];
  /** Undefined for a native function, and if the platform has no inspector. */
  readonly location?: ScriptLocation;
  /** For a bound function, the original, its `this` and its first arguments. */
  readonly target?: unknown;
  readonly receiver?: unknown;
  readonly boundArguments?: readonly unknown[];
}

const slotName = 'raftchart.closure';
const slotExpression = `globalThis[Symbol.for('${slotName}')]`;

function inspect(code: object): Closure {
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  // A test runner may load this module in another realm than the one in which the session runs.
  const mainGlobal = process.getBuiltinModule('node:vm').runInThisContext('globalThis');
  const slot: Record<string, any> = { code };
  // A session on its own thread responds synchronously.
  const post = (method: string, params: object): any => {
    let response: unknown;
    session.post(`Runtime.${method}`, params, (_, result) => (response = result));
    return response;
  };
  session.connect();
  try {
    mainGlobal[Symbol.for(slotName)] = slot;
    const { objectId } = post('evaluate', { expression: `${slotExpression}.code` }).result;
    const { internalProperties = [] } = post('getProperties', { objectId, ownProperties: true });
    for (const { name, value } of internalProperties) {
      slot[name] = value.value;
      if (value.objectId === undefined || name === '[[Prototype]]') continue;
      const functionDeclaration = `function () { ${slotExpression}['${name}'] = this; }`;
      post('callFunctionOn', { objectId: value.objectId, functionDeclaration });
    }
  } finally {
    Reflect.deleteProperty(mainGlobal, Symbol.for(slotName));
    session.disconnect();
  }
  return {
    scopes: Array.from<any>(slot['[[Scopes]]'] ?? [])
      .filter(({ description }) => description !== 'Global')
      .map(({ object }) => object),
    location: slot['[[FunctionLocation]]'],
    boundArguments: slot['[[BoundArgs]]'],
    target: slot['[[TargetFunction]]'],
    receiver: slot['[[BoundThis]]'],
  };
}

/** The end of a path of names, such as `store.user.name`. */
export interface Resolved {
  readonly value: unknown;
  /** The value before each name. The first is undefined, unless the variable is global. */
  readonly holders: readonly unknown[];
}

/** A cache for one search, since variables can change between searches. */
export class Closures {
  readonly #closures = new WeakMap<object, Closure>();

  /** Returns the installed package or the module of Node that defines a function. */
  packageOf(code: object): string | undefined {
    const { location } = this.of(code);
    return location && loadedScripts().packageOf(location.scriptId);
  }

  get hasInspector(): boolean {
    return this.of(inspect).location !== undefined;
  }

  of(code: object): Closure {
    try {
      if (!this.#closures.has(code)) this.#closures.set(code, inspect(code));
    } catch {
      this.#closures.set(code, { scopes: [] });
    }
    return this.#closures.get(code)!;
  }

  /** Evaluates a path as `code` would. It ends at a getter, unless that exports from a module. */
  resolve(code: object, [root = '', ...names]: readonly string[]): Resolved {
    const scope = this.of(code).scopes.find((it) => Object.hasOwn(it, root));
    const holders: unknown[] = [scope === undefined ? globalThis : undefined];
    try {
      let value: any = Reflect.get(scope ?? globalThis, root);
      for (const name of names) {
        if (Object(value) !== value) break;
        holders.push(value);
        const getter = Reflect.get(Object.prototype, '__lookupGetter__').call(value, name);
        if (getter && !isModule(value) && value !== globalThis) return { value: getter, holders };
        value = value[name];
      }
      return { value, holders };
    } catch {
      return { value: undefined, holders }; // An export is not initialized yet.
    }
  }
}

export function isModule(value: any): boolean {
  return value?.[Symbol.toStringTag] === 'Module' || value?.['__esModule'] === true;
}

export function isProxy(value: unknown): boolean {
  return globalThis.process?.getBuiltinModule?.('node:util')?.types.isProxy(value) ?? false;
}

/** Returns Node's functions that compare or format values. */
export function pureNodeFunctions(): unknown[] {
  const util = globalThis.process?.getBuiltinModule?.('node:util');
  if (util === undefined) return [];
  const assert = process.getBuiltinModule('node:assert');
  const assertions = Object.entries(assert).filter(([name]) => /^ok$|equal$|^strict$/iu.test(name));
  return [
    util.isDeepStrictEqual,
    util.inspect,
    util.format,
    assert,
    ...assertions.map(([, it]) => it),
  ];
}

/** Returns the function that a mock of Jest or Vitest calls, or any other value unchanged. */
export function withoutMock(code: any): unknown {
  if (typeof code !== 'function' || code['_isMockFunction'] !== true) return code;
  return code.getMockImplementation() ?? doNothing;
}

function doNothing(): void {}

/** Returns the platform's functions that read the clock or a random number, with what they read. */
export function platformSources(): ReadonlyMap<unknown, string> {
  const { process: host, performance, crypto } = globalThis;
  const sources = new Map<unknown, string>();
  const add = (source: string, holder: any, names: readonly string[]): void => {
    for (const name of names) if (holder?.[name] !== undefined) sources.set(holder[name], source);
  };
  for (const holder of [Date, performance, host, host?.hrtime])
    add('the clock', holder, ['now', 'uptime', 'hrtime', 'bigint']);
  const suffixes = ['', 'Bytes', 'Int', 'UUID', 'FillSync'];
  for (const holder of [Math, crypto, host?.getBuiltinModule?.('node:crypto')])
    add('a random number', holder, ['getRandomValues', ...suffixes.map((it) => `random${it}`)]);
  return sources;
}
