/** Finds the machines of a module or a JSON file: exported or not, and inside factories. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInNewContext } from 'node:vm';
import type { AnyStateMachine } from 'xstate';
import { isRecord } from '../../machines/basics/arrays.js';
import { majorVersionOf } from '../../machines/xstate/xstateInternals.js';
import { loadMsMax } from '../../services/platform/loading/nodeImportModule.js';
import { type LoadedModule, ModuleRunner, messageOf } from './nodeModuleRunner.js';
import { replicatedMachinesOf } from './nodeRaftchartFacade.js';
import { isRestricted } from './nodeRestriction.js';
import { isJson } from './nodeSourceFiles.js';
import { adoptedMachine, machineOf, rejectionPrefix, xstateVersionAt } from './nodeXstateFacade.js';
import { parameterReason, placeholder, unknownIn, withoutMarks } from './placeholder.js';

const waitSecondsMax = 10;

/** A machine, or the reason why it cannot be drawn. */
export interface FoundMachine {
  /** The names that select the machine after `#`. The first one is shown. */
  readonly names: readonly string[];
  readonly isExported: boolean;
  /** Whether the file itself calls `createMachine` for it. */
  readonly isOwn: boolean;
  readonly machine?: AnyStateMachine | undefined;
  readonly problem?: string | undefined;
}

export interface SearchOptions {
  readonly read: (file: string) => string;
  /** The names of functions from other files that return a machine. */
  readonly factories?: readonly string[];
}

export interface FoundMachines {
  readonly machines: readonly FoundMachine[];
  readonly exportNames: readonly string[];
  /** Whether the file exports a result of `replicate`. */
  readonly replicates?: boolean;
  /** The imports and globals that placeholders have replaced. */
  readonly replaced: readonly string[];
  /** The errors of the statements that failed. */
  readonly errors: readonly string[];
}

/**
 * Whether a value is an XState 5 machine. Also recognizes machines from another copy of the
 * package. The check relies on `root`, a property that XState 4 machines lack.
 */
export function isMachine(value: unknown): value is AnyStateMachine {
  if (typeof value !== 'object' || value === null) return false;
  const { root, transition } = value as { root?: { machine?: unknown }; transition?: unknown };
  return root?.machine === value && typeof transition === 'function';
}

/** Whether a file's syntax shows a machine. No code runs. Throws for a syntax error. */
export function definesMachine(file: string, { read, factories = [] }: SearchOptions): boolean {
  const text = read(file);
  if (!isJson(file)) {
    // Parsing is slow, and most files lack the words that a call would need.
    const mayCall = factories.length > 0 || /\bcreateMachine\b|\bMachine\s*[(<]/u.test(text);
    return mayCall && new ModuleRunner(read, factories).createsMachine(file);
  }
  try {
    return isConfig(JSON.parse(text));
  } catch {
    return false;
  }
}

/**
 * Returns the machines of a file, in source order. If `wanted` names an exported function in which
 * no machine was found, that function is called. Throws if the file cannot be read or compiled.
 */
export async function findMachines(
  file: string,
  { read, factories = [] }: SearchOptions,
  wanted?: string,
): Promise<FoundMachines> {
  if (isJson(file)) return machinesOfJson(file, read(file));
  const runner = new ModuleRunner(read, factories);
  const module = withinLoadTime(() => runner.run(file));
  const exports = exportsOf(module);
  const machines = await ownMachines(module, exports);
  for (const [name, value] of exports) {
    if (machines.some(({ names }) => names.includes(name))) continue;
    const isFactory = name === wanted && typeof value === 'function' && !unknownIn(value);
    const result = isFactory ? await callFactory(value as () => unknown) : value;
    // A plain configuration counts only in a file that creates no machine from it.
    const takesConfig = name === wanted || module.facts.sites.length === 0;
    const outcome =
      takesConfig && isConfig(result)
        ? fromConfig(result, xstateVersionAt(path.dirname(file)))
        : outcomeOf(result, false);
    if (outcome) machines.push({ names: [name], isExported: true, isOwn: false, ...outcome });
  }
  for (const [name, value] of exports)
    for (const found of replicatedMachines(name, value, machines)) machines.push(found);
  const [doubt] = runner.doubts;
  const doubted = doubt === undefined ? {} : { problem: `its states may depend on ${doubt}` };
  return {
    machines: machines.map((found) => ({ ...doubted, ...found })),
    exportNames: exports.map(([name]) => name),
    replicates: exports.some(([, value]) => Object.keys(replicatedMachinesOf(value)).length > 0),
    replaced: [...runner.replaced],
    errors: module.errors,
  };
}

/**
 * Returns the machines that a module exports when Node imports it, or undefined if that fails.
 * Unlike `findMachines`, Node supports top-level `await` and the user's own loaders.
 */
export async function importMachines(file: string): Promise<FoundMachines | undefined> {
  try {
    const exports = (await withTimeout(import(pathToFileURL(file).href))) as object;
    const adopted = new Map(
      Object.values(exports)
        .filter(isMachine)
        .map((machine) => [machine, adoptedMachine(machine, file)]),
    );
    const machines = Object.entries(exports).flatMap(([name, value]) =>
      isMachine(value)
        ? { names: [name], isExported: true, isOwn: true, machine: adopted.get(value) }
        : [],
    );
    return { machines, exportNames: Object.keys(exports), replaced: [], errors: [] };
  } catch {
    return undefined;
  }
}

/** Interrupts a module whose code never returns. */
function withinLoadTime<T>(run: () => T): T {
  try {
    return runInNewContext('run()', { run }, { timeout: loadMsMax }) as T;
  } catch (cause) {
    if (Object(cause).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw cause;
    throw new Error(`its code still runs after ${loadMsMax / 1_000} s; look for an endless loop`, {
      cause,
    });
  }
}

/** Code that waits for a blocked operation, such as a connection, would wait forever. */
function withTimeout(result: unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error(`its code still waits after ${waitSecondsMax} s`));
    const timer = isRestricted() ? setTimeout(fail, 1000 * waitSecondsMax) : undefined;
    void Promise.resolve(result)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

type Outcome = Pick<FoundMachine, 'machine' | 'problem'>;

function exportsOf({ exports }: LoadedModule): (readonly [string, unknown])[] {
  return isMachine(exports) || typeof exports === 'function' || isConfig(exports)
    ? [['default', exports]]
    : Object.entries(exports ?? {});
}

async function ownMachines(
  module: LoadedModule,
  exports: readonly (readonly [string, unknown])[],
): Promise<FoundMachine[]> {
  const machines: FoundMachine[] = [];
  for (const [i, site] of module.facts.sites.entries()) {
    const values = module.created[i]!;
    let failure = module.failure ?? 'the code before it returns early';
    if (values.length === 0)
      await withTimeout(module.slices[i]?.()).catch(
        (error: unknown) => (failure = messageOf(error)),
      );
    if (values.length === 0) values.push(placeholder('a machine', rejectionPrefix + failure));
    for (const value of values) {
      const outcome = outcomeOf(value, true);
      if (outcome === undefined) continue;
      // `provide` returns another machine with the same configuration.
      const aliases = exports.filter(
        ([, other]) =>
          other === value || (isMachine(other) && other.config === outcome.machine?.config),
      );
      const machine = aliases.map(([, other]) => other).find(isMachine) ?? outcome.machine;
      const id = machine?.config.id;
      const candidates = [...aliases.map(([name]) => name), site.name, id];
      const names = [...new Set(candidates)].filter(
        (name): name is string =>
          name !== undefined && !machines.some((other) => other.names.includes(name)),
      );
      if (names.length === 0) names.push(`${site.name ?? 'machine'}${machines.length + 1}`);
      const isExported = exports.some(([name]) => names.includes(name));
      machines.push({ names, isExported, isOwn: true, ...outcome, machine });
    }
  }
  return machines;
}

/** Returns the machines of an exported result of `replicate`, except those that are `known`. */
function replicatedMachines(
  exportName: string,
  exported: unknown,
  known: readonly FoundMachine[],
): FoundMachine[] {
  return Object.entries(replicatedMachinesOf(exported)).flatMap(([key, value]) => {
    const outcome = outcomeOf(value, true);
    const isSame = ({ machine, problem }: FoundMachine) =>
      machine?.config === outcome?.machine?.config && problem === outcome?.problem;
    if (outcome === undefined || known.some(isSame)) return [];
    const isTaken = known.some(({ names }) => names.includes(key));
    const name = isTaken ? `${exportName}.${key}` : withoutMarks(key);
    return { names: [name], isExported: false, isOwn: false, ...outcome };
  });
}

/** Returns undefined for a value that is no machine, such as one of another library. */
function outcomeOf(value: unknown, isCreated: boolean): Outcome | undefined {
  if (isMachine(value))
    return majorVersionOf(value) === 5 ? { machine: value } : fromConfig(value.config, 6);
  const unknown = unknownIn(value);
  if (unknown === undefined) {
    const isXstate4 = isRecord(value) && value['__xstatenode'] === true;
    return isXstate4 ? fromConfig(value['config'], 4) : undefined;
  }
  const { name, reason } = unknown;
  if (reason.startsWith(rejectionPrefix) && (isCreated || name.startsWith('a machine')))
    return { problem: reason.slice(rejectionPrefix.length) };
  return isCreated ? { problem: `it is the result of ${name}, and ${reason}` } : undefined;
}

async function callFactory(factory: (...args: unknown[]) => unknown): Promise<unknown> {
  const args = Array.from({ length: factory.length }, (_, i) =>
    placeholder(`argument ${i + 1}`, parameterReason),
  );
  try {
    return await withTimeout(Reflect.apply(factory, undefined, args));
  } catch (error) {
    return placeholder('a machine', rejectionPrefix + messageOf(error));
  }
}

function isConfig(value: unknown): boolean {
  if (!isRecord(value) || isMachine(value) || !isRecord(value['states'])) return false;
  return value['initial'] !== undefined || value['type'] === 'parallel';
}

function fromConfig(config: unknown, version: number | undefined): Outcome {
  try {
    return { machine: machineOf(config, {}, version) };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}

function machinesOfJson(file: string, text: string): FoundMachines {
  if (!isConfig(JSON.parse(text)))
    throw new Error('it is not the configuration of a machine, which has "initial" and "states"');
  // Running the text as a module records the lines of its states.
  const config = new ModuleRunner(() => `module.exports = ${text}`, []).run(file).exports;
  const outcome = fromConfig(config, xstateVersionAt(path.dirname(file)));
  const found = { names: ['default'], isExported: true, isOwn: true, ...outcome };
  return { machines: [found], exportNames: ['default'], replaced: [], errors: [] };
}
