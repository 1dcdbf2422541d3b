/**
 * Decides whether functions are pure. The analysis fails closed: a function may read its arguments
 * and the following, and anything else is reported by name, as is code that cannot be analysed.
 *
 * - The built-ins of builtIns.ts, which also lists the pure functions of a few packages.
 * - Variables that are never assigned again, if they hold a primitive, a pure function, or an
 *   object that cannot change: it is frozen, an `enum`, or confined (confinement.ts).
 */
import { freeUsesOf, isNative } from '../model/argumentUses.js';
import { functionsIn, isBuiltIn } from '../model/chartFunctions.js';
import { isActor } from '../model/childActors.js';
import {
  classesOf,
  coverageCounter,
  isActorLogic,
  isPureBuiltIn,
  isPureInPackage,
  pureGlobals,
  textOf,
} from './builtIns.js';
import { confines, isMutable } from './confinement.js';
import {
  exportKindOf,
  importedBy,
  importedNameOf,
  isEnum,
  isSettled,
  scriptWithExports,
} from './moduleExports.js';
import { type Closures, isModule, isProxy, platformSources, withoutMock } from './nodeClosures.js';
import {
  type Binding,
  collectsActions,
  definitionOf,
  isAssigned,
  isEnqueued,
  keyOf,
  outerReferencesOf,
  type Script,
  type Syntax,
  scriptOf,
} from './nodeSyntax.js';

/** Why a value is not known to be constant. */
export type Doubt =
  | 'variable'
  | 'object'
  | 'platform'
  | 'unreadable'
  | 'the clock'
  | 'a random number';

/** The rest of an expression such as `limits.user.max`, after its variable. */
interface Access {
  readonly keys: readonly string[];
  /** Whether the code only compares the result with `===`. */
  readonly isCompared: boolean;
}

/** The global functions that the model's platform observes, and those that return nothing. */
const harmlessGlobal =
  /^(?:console\.\w+|performance\.now|crypto\.\w*[rR]andom\w+|process\.(?:hrtime|uptime))\b/u;

export class OutsideReads {
  /** What the functions read that may change, by its name in the user's code. */
  readonly doubts = new Map<string, Doubt>();
  /** The names of what the functions assign or add to outside. */
  readonly writes = new Set<string>();
  /** The names that start with a variable of an enclosing `enqueueActions`. */
  readonly stepNames = new Set<string>();
  /** The objects that are constant only as long as the chart does not change them. */
  readonly confined = new Set<unknown>();
  /** The outside objects that the functions may change, with their names. */
  readonly exposed = new Map<unknown, string>();
  /** The names of the members that the functions may use. `[` stands for any name. */
  readonly #words = new Set(['valueOf', 'toString', 'toJSON']);
  readonly #entersPackages: boolean;
  readonly #closures: Closures;
  readonly #sources = platformSources();
  readonly #examined = new Map<object, Doubt | undefined>();

  constructor(closures: Closures, { entersPackages = true } = {}) {
    this.#closures = closures;
    this.#entersPackages = entersPackages;
  }

  add(code: unknown): void {
    if (typeof code !== 'function') return;
    const doubt = this.#ofFunction(code);
    if (doubt !== undefined) this.doubts.set(code.name || 'an unnamed function', doubt);
  }

  mentions(word: string): boolean {
    return this.#words.has(word);
  }

  /** Adds the code that the functions may call through their arguments, which hold `objects`. */
  addMembersOf(objects: readonly object[]): void {
    const isUsed = (key: string) => this.#words.has(key) || this.#words.has('[');
    const holders = objects.filter(
      (it) =>
        typeof it === 'object' && !isActor(it) && !isActorLogic(it) && !ArrayBuffer.isView(it),
    );
    for (let count = -1; count < this.#examined.size; ) {
      count = this.#examined.size;
      for (const holder of holders) {
        if (holder instanceof Map || holder instanceof Set)
          holder.forEach((it: unknown) => this.add(it));
        if (holder instanceof Error) continue;
        for (const [key, member] of Object.entries<any>(Object.getOwnPropertyDescriptors(holder)))
          if (member.get || Array.isArray(holder) || isUsed(key))
            this.add(member.get ?? member.value);
        // `valueKey` decides on the classes of the platform.
        for (const it of classesOf(holder))
          if (
            !isNative(it) &&
            Object.getOwnPropertyNames(Object(it).prototype).some(isUsed) &&
            !this.#closures.packageOf(it)?.startsWith('node:')
          )
            this.add(it);
      }
    }
  }

  /** Whether a function has no name that could be an outside one, so that it needs no parser. */
  #isClosed(code: object): boolean {
    if (isNative(code) || isBuiltIn(code) || Object.keys(Object(code).prototype ?? {}).length > 0)
      return false;
    const { scopes } = this.#closures.of(code);
    const isOutside = (word: string) =>
      word in globalThis || scopes.some((it) => Object.hasOwn(it, word));
    return !wordsOf(code).some(isOutside) && freeUsesOf(code).length === 0;
  }

  /** Records the doubts of the user's own code. That of other code is returned to its caller. */
  #ofFunction(given: object): Doubt | undefined {
    const code = withoutMock(given) as object;
    if (this.#sources.has(code)) return this.#sources.get(code) as Doubt;
    if (this.#examined.has(code)) return this.#examined.get(code);
    this.#examined.set(code, undefined);
    try {
      const isClosed = this.#isClosed(code);
      if (!isClosed && this.#isTrusted(code)) return undefined;
      for (const word of wordsOf(code)) this.#words.add(word);
      if (/[\w$)\].]\[\D|\b(?:values|entries|Reflect)\b/u.test(textOf(code))) this.#words.add('[');
      if (!isClosed) this.#examined.set(code, this.#examine(code));
    } catch {
      this.#examined.set(code, 'unreadable');
    }
    return this.#examined.get(code);
  }

  #isTrusted(value: unknown): boolean {
    if (isPureBuiltIn(value)) return true;
    if (typeof value !== 'function' || isBuiltIn(value)) return false;
    const { target = value } = this.#closures.of(value);
    return (
      Object.values(console).includes(value) ||
      (isPureInPackage(this.#closures.packageOf(target as object), value.name) &&
        (target === value || !isActor(Object(this.#closures.of(value).receiver))))
    );
  }

  #examine(code: object): Doubt | undefined {
    if (isBuiltIn(code)) return firstOf(functionsIn(code), (it) => this.#ofFunction(it));
    const { location, target, receiver, boundArguments = [] } = this.#closures.of(code);
    if (target !== undefined)
      return firstOf([target, receiver, ...boundArguments], (it) => this.#ofValue(it, () => false));
    const packageName = this.#closures.packageOf(code);
    if (isNative(code) || packageName?.startsWith('node:')) return 'platform';
    if (packageName !== undefined && !this.#entersPackages) return 'platform';
    if (location === undefined) {
      for (const { path, name } of freeUsesOf(code)) {
        const root = path[0] ?? name!;
        if (!pureGlobals.has(root) && root !== 'console' && !coverageCounter.test(root))
          this.doubts.set(root, 'unreadable');
      }
      return undefined;
    }
    const definition = definitionOf(textOf(code), location);
    for (const reference of outerReferencesOf(definition)) {
      const { keys, end } = chainOf(reference);
      const names = [reference.getSource(), ...keys];
      if (coverageCounter.test(names[0])) continue;
      if (this.#belongsToAction(code, definition, reference)) continue;
      if (reference.scope.getBinding(names[0])?.scope.path.find(collectsActions))
        this.stepNames.add(nameOf(names));
      const isWrite = isAssigned(end) || this.#adds(code, names, end);
      if (isWrite) this.writes.add(nameOf(names));
      if (isWrite) this.#expose(code, names.slice(0, -1));
      if (isWrite && isDiscarded(end.parentPath)) continue;
      const isCompared = /^[=!]==$/u.test(end.parent.operator);
      const doubt = this.#ofReference(code, reference, { keys, isCompared });
      if (doubt === undefined) continue;
      if (packageName !== undefined)
        return doubt === 'variable' || doubt === 'object' ? 'platform' : doubt;
      this.#expose(code, end.key === 'callee' ? names.slice(0, -1) : names);
      this.doubts.set(nameOf(names), doubt);
    }
    // The methods of a constructor function are not in its text.
    const methods = Object.values<any>(
      Object.getOwnPropertyDescriptors(Object(code).prototype ?? {}),
    );
    return firstOf(methods, (it) => this.#ofValue(it.get ?? it.value, () => it.value === code));
  }

  /** Whether a step only enqueues a function that has or is a reference. It runs as an action. */
  #belongsToAction(code: object, definition: Syntax, reference: Syntax): boolean {
    const { keys, end } = chainOf(reference);
    const action = end.find((it: Syntax) => isEnqueued(it) && it.isDescendant(definition));
    if (action !== end) return action?.isFunction() === true;
    const { value } = this.#closures.resolve(code, [reference.getSource(), ...keys]);
    if (typeof value !== 'function' || isBuiltIn(value)) return false;
    return this.#ofReference(code, reference, { keys, isCompared: true }) === undefined;
  }

  #expose(code: object, names: readonly string[]): void {
    // `effectOf` judges the arguments of an enclosing `enqueueActions`.
    if (!/^(?:|context|event|self|system)$/u.test(names[0] ?? ''))
      this.exposed.set(this.#closures.resolve(code, names).value, nameOf(names));
  }

  /** Whether an expression is the method that adds to a built-in collection. */
  #adds(code: object, names: readonly string[], end: Syntax): boolean {
    return (
      end.key === 'callee' &&
      /^(?:push|add|set)$/u.test(names.at(-1)!) &&
      isPureBuiltIn(this.#closures.resolve(code, names).value)
    );
  }

  #ofReference(code: object, reference: Syntax, access: Access): Doubt | undefined {
    if (!reference.isIdentifier()) return reference.isThisExpression() ? 'variable' : 'platform';
    const { name, start } = reference.node;
    const { scopes, location } = this.#closures.of(code);
    const binding = reference.scope.getBinding(name);
    const scope = scopes.find((it) => Object.hasOwn(it, name));
    if (scope === undefined) return binding ? 'unreadable' : this.#ofGlobal(name, access);
    const value = scope[name];
    const script = scriptOf(location!.scriptId);
    if (binding === undefined)
      return name === 'exports' && isModule(value)
        ? this.#ofModule(value, access, () => script)
        : 'platform';
    const isImport = binding.kind === 'module';
    const origin = () =>
      name === 'exports'
        ? script
        : importedBy(script, isImport ? binding.path.parentPath : binding.path);
    if (isEnum(script, name)) return undefined;
    if (!isSettled(binding, start)) return 'variable';
    if (
      (typeof value === 'function' || isModule(value)) &&
      name !== 'exports' &&
      hasReplacedMember(binding)
    )
      return 'variable';
    if (isModule(value)) return this.#ofModule(value, access, origin);
    // tsc wraps the default import of a CommonJS module in an object of its own.
    if (binding.path.node.init?.callee?.name === '__importDefault')
      return this.#ofAccess(
        Object(value).default,
        { ...access, keys: access.keys.slice(1) },
        () => false,
      );
    if (isImport) return this.#ofExport(value, importedNameOf(binding), access, origin);
    let isConfined: boolean | undefined;
    const doubt = this.#ofAccess(value, access, () => (isConfined ??= confines(binding, value)));
    if (isConfined === true) this.confined.add(value);
    return doubt;
  }

  #ofGlobal(name: string, { keys }: Access): Doubt | undefined {
    if (harmlessGlobal.test([name, ...keys].join('.'))) return undefined;
    if (!pureGlobals.has(name)) return 'platform';
    // A member that a program has added is enumerable, or still missing.
    const [holder, [key]] = [Object(Reflect.get(globalThis, name)), keys];
    if (key === undefined || name === 'Date' || name === 'URL') return undefined;
    return key in holder && !Object.keys(holder).includes(key) ? undefined : 'platform';
  }

  #ofModule(module: any, access: Access, origin: () => Script | undefined): Doubt | undefined {
    const [name, ...keys] = access.keys;
    if (name === undefined)
      return firstOf(Object.keys(module), (key) =>
        this.#ofModule(module, { ...access, keys: [key] }, origin),
      );
    const getter: object | undefined = Object(Object.getOwnPropertyDescriptor(module, name)).get;
    if (getter === undefined || this.#isTrusted(module[name]))
      return this.#ofExport(
        module[name],
        name,
        { ...access, keys },
        () => scriptWithExports(module) ?? origin(),
      );
    // A compiler exports through a getter, which returns a variable or another module's member.
    const [, other] = /([\w$]+)\[[\w$]+\]/u.exec(textOf(getter)) ?? [];
    const definition = definitionOf(textOf(getter), this.#closures.of(getter).location!);
    if (other !== undefined) {
      const { path } = definition.scope.getBinding(other);
      const script = scriptOf(this.#closures.of(getter).location!.scriptId);
      const inner = this.#closures.resolve(getter, [other]).value;
      return this.#ofModule(inner, access, () => importedBy(script, path) ?? origin());
    }
    return firstOf(outerReferencesOf(definition), (it) =>
      this.#ofReference(getter, it, { ...access, keys: [...chainOf(it).keys, ...keys] }),
    );
  }

  #ofExport(
    value: unknown,
    name: string,
    access: Access,
    origin: () => Script | undefined,
  ): Doubt | undefined {
    const doubt = this.#ofAccess(value, access, () => false);
    const isFunction = typeof value === 'function';
    if (
      isFunction &&
      (doubt !== undefined ||
        (this.#closures.packageOf(value) !== undefined &&
          (name === 'default' || this.#isTrusted(value))))
    )
      return doubt;
    const home = isFunction ? this.#closures.of(value).location : undefined;
    const kind =
      exportKindOf(origin(), name) ?? (home && exportKindOf(scriptOf(home.scriptId), name));
    if (kind === 'enum') return undefined;
    return doubt ?? (kind === 'constant' ? undefined : (kind ?? 'unreadable'));
  }

  #ofAccess(value: any, access: Access, isConfined: () => boolean): Doubt | undefined {
    const [key, ...keys] = access.keys;
    if (Object(value) !== value || (key === undefined && access.isCompared)) return undefined;
    if (key === undefined) return this.#ofValue(value, isConfined);
    const member = Object.getOwnPropertyDescriptor(value, key);
    if (this.#sources.has(member?.value)) return this.#ofFunction(member!.value);
    if (typeof value === 'function' && !(key in value)) return 'object';
    const needsWhole =
      member === undefined ||
      !('value' in member) ||
      (typeof member.value === 'function' && /\b(?:this|super)\b/u.test(textOf(member.value)));
    if (needsWhole) return this.#ofValue(value, isConfined);
    // A library may be a function or an object with members, such as `_` or Node's `util`.
    const library =
      typeof member.value === 'function' ? this.#closures.packageOf(member.value) : undefined;
    if (library !== undefined && member.value.name === key && this.#isTrusted(member.value))
      return undefined;
    if (!isPureBuiltIn(value) && isMutable(value) && !isConfined()) return 'object';
    return this.#ofAccess(member.value, { ...access, keys }, isConfined);
  }

  /** Examines a value with all of its parts. */
  #ofValue(value: unknown, isConfined: () => boolean): Doubt | undefined {
    const parts = new Set<any>([value]);
    for (const given of parts) {
      const part: any = withoutMock(given);
      // A saved `Date` is not the one that the model observes.
      if (part === Date) return 'the clock';
      if (Object(part) !== part || isActorLogic(part) || this.#isTrusted(part)) continue;
      const isFunction = typeof part === 'function';
      const doubt = isFunction ? this.#ofFunction(part) : undefined;
      if (doubt !== undefined) return doubt;
      if (isProxy(part) || (isMutable(part) && !isConfined())) return 'object';
      if (isFunction && isBuiltIn(part)) continue;
      if (part instanceof Map || part instanceof Set)
        for (const it of [...part.entries()].flat()) parts.add(it);
      if (!isFunction) for (const it of classesOf(part)) if (!isNative(it)) parts.add(it);
      for (const key of isFunction ? Object.keys(part) : Reflect.ownKeys(part)) {
        const member: any = Object.getOwnPropertyDescriptor(part, key);
        parts.add(member.get ?? member.value);
      }
    }
    return undefined;
  }
}

/** Whether a function assigns a member of a class or of a module, as in `Rules.allows = …`. */
function hasReplacedMember({ referencePaths, scope }: Binding): boolean {
  return referencePaths.some(
    (it: Syntax) =>
      it.key === 'object' &&
      isAssigned(chainOf(it).end) &&
      it.scope.getFunctionParent() !== scope.getFunctionParent() &&
      (chainOf(it).keys.length === 1 || chainOf(it).keys[0] === 'prototype'),
  );
}

function wordsOf(code: object): string[] {
  return textOf(code).match(/[\p{ID_Continue}$]+/gu) ?? [];
}

function nameOf(names: readonly string[]): string {
  return names.join('.').replace(/^__vi\w+__\./u, '');
}

/** Returns the names that follow a variable, and the expression that they form. */
function chainOf(reference: Syntax): { keys: string[]; end: Syntax } {
  const keys: string[] = [];
  let end = reference;
  for (; end.key === 'object' && keyOf(end.parentPath) !== undefined; end = end.parentPath)
    keys.push(keyOf(end.parentPath)!);
  return { keys, end };
}

/** Whether nothing depends on the result of a write. `||=` and its like also decide by a read. */
function isDiscarded({ node, parent }: Syntax): boolean {
  return (
    (parent.type === 'ExpressionStatement' || parent.operator === 'void') &&
    !/^[|&?]{2}=$/u.test(node.operator)
  );
}

function firstOf<T>(
  items: readonly T[],
  doubtOf: (item: T) => Doubt | undefined,
): Doubt | undefined {
  for (const item of items) {
    const doubt = doubtOf(item);
    if (doubt !== undefined) return doubt;
  }
  return undefined;
}
