/**
 * Runs an application's module far enough to find its machines, outside the application.
 *
 * An import is loaded only when running code reads it, so what only actions and components use is
 * never loaded. Whatever is missing or fails becomes a placeholder. The caller blocks side effects,
 * with `nodeRestriction.ts`.
 */
import { realpathSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import { runInThisContext } from 'node:vm';
import { type Compiler, compilerFor } from '../../services/platform/loading/nodeCompiler.js';
import { type Hooks, hooksName, instrumentPlugin, type Link, ModuleFacts } from './instrument.js';
import { raftchartFacade } from './nodeRaftchartFacade.js';
import { isRestricted } from './nodeRestriction.js';
import { modulePattern, scriptOf } from './nodeSourceFiles.js';
import { xstateFacade } from './nodeXstateFacade.js';
import { isPlaceholder, markUnknown, placeholder, unknownIn, withoutMarks } from './placeholder.js';
import { recordLiteral } from './sourceLocations.js';

type Exports = Record<string, unknown>;

export interface LoadedModule {
  readonly facts: ModuleFacts;
  exports: Exports;
  /** For each site, the values that its call of `createMachine` has returned. */
  readonly created: readonly unknown[][];
  slices: readonly (() => Promise<void>)[];
  /** The errors of the statements that failed, with their locations. */
  readonly errors: string[];
  /** Why the module stopped before its end, if it did. */
  failure?: string;
}

interface Compiled {
  readonly source: string;
  readonly facts: ModuleFacts;
  readonly bind: (scope: object) => (...args: unknown[]) => void;
}

/** Packages that work only inside a rendered component. */
const replacedPackages =
  /^(?:react|react-dom|react-native|@xstate\/(?:react|vue|svelte|solid))(?:\/|$)/u;
/** Globals of browsers that Node defines too, with other contents. */
const replacedGlobals = /^(?:navigator|(?:local|session)Storage)$/u;
const timerGlobals = /^set(?:Timeout|Interval)$/u;

const compiledByFile = new Map<string, Compiled>();

export function messageOf(error: unknown): string {
  return withoutMarks(error instanceof Error ? error.message : String(error)).split('\n', 1)[0]!;
}

/** Loads one module and what it needs. Runners share no module instances, except for packages. */
export class ModuleRunner {
  /** The imports and globals that placeholders have replaced. */
  readonly replaced = new Set<string>();
  /** The skipped or failed statements that seem to build states, each with the reason. */
  readonly doubts: string[] = [];
  readonly #modules = new Map<string, LoadedModule>();
  readonly #compilers = new Map<string, Compiler>();
  readonly #read: (file: string) => string;
  readonly #factories: readonly string[];

  /** Calls of the functions named in `factories` are treated like calls of `createMachine`. */
  constructor(read: (file: string) => string, factories: readonly string[]) {
    this.#read = read;
    this.#factories = factories;
  }

  /** Whether the syntax of a module shows a call that creates a machine. No code runs. */
  createsMachine(file: string): boolean {
    return this.#compile(realpathSync(file)).facts.sites.length > 0;
  }

  /** Runs a module. Throws if it cannot be read or compiled. */
  run(file: string): LoadedModule {
    const realFile = realpathSync(file);
    const module = this.#load(realFile);
    for (const source of module.facts.sources) {
      if (!modulePattern.test(this.#resolve(source, realFile) ?? '') && !isBuiltin(source))
        this.#require(source, realFile);
    }
    return module;
  }

  #load(file: string): LoadedModule {
    const known = this.#modules.get(file);
    if (known !== undefined) return known;
    const { facts, bind } = this.#compile(file);
    const created = facts.sites.map(() => []);
    const module: LoadedModule = { facts, exports: {}, created, slices: [], errors: [] };
    this.#modules.set(file, module);
    const required = new Map<string, unknown>();
    const require = (source: string): unknown => {
      if (!required.has(source)) required.set(source, this.#require(source, file));
      return required.get(source);
    };
    for (const [name, link] of facts.reexports) {
      const get = () => importedValue(require(link.source), link, name);
      Object.defineProperty(module.exports, name, { get, enumerable: true });
    }
    if (facts.reexports.size > 0) Object.defineProperty(module.exports, '__esModule', esModuleFlag);
    const dynamicImport = async (source: string) => require(source);
    try {
      const run = bind(this.#scopeOf(facts, require));
      const hooks = this.#hooksOf(module, file);
      run(module.exports, require, module, file, path.dirname(file), dynamicImport, hooks);
    } catch (error) {
      module.failure = `${shortPath(file)} failed: ${messageOf(error)}`;
      module.errors.push(messageOf(error));
      for (const [name, { value, writable }] of Object.entries(
        Object.getOwnPropertyDescriptors(module.exports),
      )) {
        if (writable && value === undefined)
          module.exports[name] = placeholder(name, module.failure);
      }
    }
    return module;
  }

  #compile(file: string): Compiled {
    const { source, filename } = scriptOf(file, this.#read(file));
    const factories = this.#factories.filter((name) => source.includes(name));
    const key = [filename, ...factories].join('#');
    const known = compiledByFile.get(key);
    if (known?.source === source) return known;
    const facts = new ModuleFacts(factories);
    const code = this.#compilerFor(file).transform({
      source,
      filename,
      ts: /tsx?$/iu.test(filename),
      jsx: !/ts$/iu.test(filename),
      babel: { plugins: [instrumentPlugin(source, facts)] },
    });
    const [, errorJson] = /^exports\.__JITI_ERROR__ = (.*)/su.exec(code) ?? [];
    if (errorJson !== undefined) {
      const { message, line } = JSON.parse(errorJson) as { message: string; line: number };
      const [reason = ''] = message.replace(`${filename}: `, '').split('\n', 1);
      throw new Error(`${reason.replace(/\.?\s*(?:\(\d+:\d+\))?\s*$/u, '')} (${file}:${line})`);
    }
    // `with` lets the scope supply imports and globals without changing the text of functions.
    const parameters = `exports, require, module, __filename, __dirname, jitiImport, ${hooksName}`;
    const wrapper = `(function () { with (arguments[0]) return function (${parameters}) {`;
    const bind = runInThisContext(`${wrapper}${code}\n}})`, { filename: file }) as Compiled['bind'];
    compiledByFile.set(key, { source, facts, bind });
    return { source, facts, bind };
  }

  /** Returns the object that resolves the free variables of a module. */
  #scopeOf({ imports }: ModuleFacts, require: (source: string) => unknown): object {
    const exit = () => {
      throw new Error('it calls process.exit');
    };
    const assigned = new Map<string | symbol, unknown>([
      ['process', Object.create(process, { exit: { value: exit } })],
    ]);
    const get = (_: object, name: string | symbol): unknown => {
      if (typeof name === 'symbol') return undefined;
      const link = imports.get(name);
      if (link !== undefined) return importedValue(require(link.source), link, name);
      if (assigned.has(name)) return assigned.get(name);
      this.replaced.add(name);
      return placeholder(name, `${name} exists only in the application`);
    };
    const has = (_: object, name: string | symbol): boolean =>
      imports.has(name as string) ||
      assigned.has(name) ||
      !(name in globalThis) ||
      replacedGlobals.test(name as string) ||
      (timerGlobals.test(name as string) && isRestricted());
    return new Proxy({}, { has, get, set: (_, name, value) => Boolean(assigned.set(name, value)) });
  }

  #hooksOf(module: LoadedModule, file: string): Hooks {
    const doubt = (line: number, text: string) =>
      this.doubts.push(`the statement at ${shortPath(file)}:${line} ${text}`);
    let last: unknown;
    return {
      get last() {
        return last;
      },
      isUnknown: (value) => isPlaceholder((last = value)),
      operate(text, operator, [a, b]) {
        const unknown = unknownIn(a) ?? unknownIn(b);
        return unknown === undefined ? operator(a, b) : placeholder(text, unknown.reason);
      },
      test(value, line, isStructural) {
        const unknown = unknownIn(value);
        if (unknown === undefined) return value;
        if (isStructural) doubt(line, `tests ${unknown.name}, and ${unknown.reason}`);
        return false;
      },
      attempt(run, name, line, isStructural) {
        try {
          return run();
        } catch (error) {
          module.errors.push(`${messageOf(error)} (${shortPath(file)}:${line})`);
          if (isStructural) doubt(line, `failed: ${messageOf(error)}`);
          return placeholder(name, `${shortPath(file)}:${line} failed: ${messageOf(error)}`);
        }
      },
      unknown: placeholder,
      self: (classes) =>
        placeholder('this', 'it belongs to an object of the application', ([field = '', ...rest]) =>
          this.#machineInClass(file, classes[field], rest.join('.')),
        ),
      runsActors: () => !isRestricted(),
      delay: (value, text) =>
        value === undefined || Number.isNaN(value) ? markUnknown(text) : value,
      literal(value, place) {
        const [line, keyLines] = JSON.parse(place) as [number, [string, number][]];
        recordLiteral(value, { file, line, keyLines });
        return value;
      },
      created(site, value) {
        module.created[site]!.push(value);
        return value;
      },
      slices: (slices) => void (module.slices = slices),
    };
  }

  /**
   * Returns the machine that a class creates for one of its fields. The machine comes from a slice,
   * because a constructor may start work that never ends. A module without machines is not run.
   */
  #machineInClass(importer: string, className = '', fieldName = ''): unknown {
    const link = this.#modules.get(importer)!.facts.imports.get(className);
    const file = link === undefined ? importer : this.#resolve(link.source, importer);
    if (file === undefined || file.split(path.sep).includes('node_modules')) return undefined;
    const site = this.#compile(file).facts.sites.findIndex(
      ({ field }) =>
        field?.name === fieldName && field.owners.includes(link?.imported ?? className),
    );
    if (site < 0) return undefined;
    const { created, slices } = this.#load(file);
    // A slice that awaits nothing has ended when the call returns.
    if (created[site]!.length === 0) slices[site]?.().catch(() => {});
    return created[site]![0];
  }

  /** Returns the exports of an imported module, or a placeholder. */
  #require(source: string, importer: string): unknown {
    const replace = (reason: string) => {
      this.replaced.add(source);
      return placeholder(source, `${source} ${reason}`);
    };
    // With `baseUrl`, an import such as `xstate/order` may name a folder of the application.
    if (/^xstate(?:$|\/(?:lib|es|dist|actions|actors|guards)\b)/u.test(source))
      return xstateFacade(importer, this.#namesImported(source, importer));
    if (replacedPackages.test(source)) return replace('is not loaded for a diagram');
    try {
      if (isBuiltin(source)) return createRequire(importer)(source);
      const file = this.#resolve(source, importer);
      if (file === undefined)
        return replace(source.startsWith('.') ? 'does not exist' : 'is not installed');
      if (file.endsWith('.json')) return JSON.parse(this.#read(file));
      if (!modulePattern.test(file)) return replace('is not JavaScript');
      // A link to a checkout of this package leads out of node_modules.
      const isOwn = /^raftchart(?:\/|$)/u.test(source);
      const isPackage =
        (isOwn || file.split(path.sep).includes('node_modules')) && file.endsWith('js');
      const exports = isPackage ? createRequire(importer)(file) : this.#load(file).exports;
      return source === 'raftchart' ? raftchartFacade(exports) : exports;
    } catch (error) {
      return replace(`cannot be loaded: ${messageOf(error)}`);
    }
  }

  #namesImported(source: string, importer: string): readonly string[] {
    const links = [...this.#modules.get(importer)!.facts.imports.values()];
    return links.filter((link) => link.source === source).map(({ imported }) => imported);
  }

  #compilerFor(file: string): Compiler {
    if (!this.#compilers.has(file)) this.#compilers.set(file, compilerFor(file));
    return this.#compilers.get(file)!;
  }

  #resolve(source: string, importer: string): string | undefined {
    try {
      const file = this.#compilerFor(importer).resolve(source);
      return file === undefined ? undefined : realpathSync(file);
    } catch {
      // The import names no file, like a bundler's virtual module.
      return undefined;
    }
  }
}

const esModuleFlag = { value: true, writable: true, configurable: true };

/** Returns one export of a module, with the interoperation of ES modules and CommonJS. */
function importedValue(exports: unknown, { source, imported }: Link, local: string): unknown {
  const unknown = unknownIn(exports);
  if (unknown !== undefined) return placeholder(local, unknown.reason);
  const values = Object(exports) as Exports;
  const isEsModule = values['__esModule'] === true || Symbol.toStringTag in values;
  if (imported === '*' || (imported === 'default' && !isEsModule)) return exports;
  if (imported in values) return values[imported];
  // `export *` of a placeholder leaves its mark among the keys.
  const inherited = Object.keys(values).map(unknownIn).find(Boolean);
  return placeholder(local, inherited?.reason ?? `${source} does not export it`);
}

function shortPath(file: string): string {
  return path.relative('.', file);
}
