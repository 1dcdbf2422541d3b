/** Resolves the argument of `raftchart diagram`: a built-in chart, or a machine from a module. */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { type AnyStateMachine, type ChartOptions, chartOf } from '../../diagram/chart.js';
import { nearestName } from '../../diagram/nearestName.js';
import { importModule } from '../../services/mapReduce/loading/nodeImportModule.js';
import { describeLoadError } from '../../services/mapReduce/loading/nodeLoadError.js';
import { badInput, type CliError } from '../cliError.js';
import { type BuiltInChart, builtInCharts } from './builtInCharts.js';
import { type BuiltInChartName, builtInChartNames } from './diagramNames.js';

/** A chart to draw. Only the built-in charts have a title. */
export interface DiagramSource extends Omit<BuiltInChart, 'title'> {
  readonly title?: string | undefined;
}

const modulePattern = /\.([cm]?[jt]s)$/iu;

/**
 * Loads the chart that `source` names: a built-in chart, a module path (`FILE`), or one export of a
 * module (`FILE#name`). Throws a usage error for bad input.
 */
export async function diagramSource(
  source: string,
  options: ChartOptions = {},
): Promise<DiagramSource> {
  if (Object.hasOwn(builtInCharts, source)) return builtInCharts[source as BuiltInChartName];
  const [, file = source, name] = /^(.+?)#([^#]*)$/u.exec(source) ?? [];
  if (!existsSync(file) && !modulePattern.test(file)) throw unknownNameError(source);
  const machine = selectMachine(await loadExports(file), file, name);
  return { chart: chartOf(machine, options), isSimulated: false };
}

function unknownNameError(source: string): CliError {
  const nearest = nearestName(source, builtInChartNames);
  const hint =
    nearest === undefined
      ? `name one of ${builtInChartNames.join(', ')}`
      : `did you mean ${nearest}?`;
  return badInput(`${source}: there is no such machine here, and no such file; ${hint}`);
}

async function loadExports(file: string): Promise<Readonly<Record<string, unknown>>> {
  if (!existsSync(file))
    throw badInput(`${file}: there is no such file; name a file that can be read`);
  if (statSync(file).isDirectory()) throw badInput(`${file}: it is a folder; name a file in it`);
  if (!modulePattern.test(file)) {
    throw badInput(
      `${file}: not a module; name a .js, .mjs, .cjs or .ts file that exports a machine`,
    );
  }
  const isTypeScript = /ts$/iu.test(file);
  const { typescript } = process.features as { readonly typescript?: string | false };
  if (isTypeScript && (typescript ?? false) === false) {
    const { version } = process;
    throw badInput(
      `${file}: Node ${version} cannot load TypeScript; compile it, or use Node 22.18 or later`,
    );
  }
  try {
    return await importModule(path.resolve(file));
  } catch (error) {
    throw badInput(
      `${file}: it cannot be loaded: ${describeLoadError(path.resolve(file), error)}`,
      error,
    );
  }
}

/** Returns the named export, or else the default export, or else the module's only machine. */
function selectMachine(
  moduleExports: Readonly<Record<string, unknown>>,
  file: string,
  name: string | undefined,
): AnyStateMachine {
  const machines = new Map(Object.entries(moduleExports).filter(isMachineEntry));
  const names = [...machines.keys()];
  const availableMachinesText =
    names.length === 0 ? 'it exports no XState 5 machine' : `it has ${names.join(', ')}`;
  if (name !== undefined) {
    const machine = machines.get(name);
    if (machine !== undefined) return machine;
    const isExported = Object.hasOwn(moduleExports, name);
    throw badInput(
      `${file}: ${name} ${isExported ? 'is not an XState 5 machine' : 'is not exported'}; ` +
        availableMachinesText,
    );
  }
  const machine = machines.get('default') ?? [...machines.values()][0];
  if (machine === undefined) {
    throw badInput(
      `${file}: ${availableMachinesText}; export what createMachine or setup().createMachine made`,
    );
  }
  if (machines.has('default') || new Set(machines.values()).size === 1) return machine;
  const choicesText = names.map((exportName) => `${file}#${exportName}`).join(', ');
  throw badInput(`${file}: it exports several machines; choose one of ${choicesText}`);
}

/**
 * Whether an export is an XState 5 machine. Also recognizes machines from another copy of the
 * package. The check relies on `root`, a property that XState 4 machines lack.
 */
function isMachineEntry(entry: [string, unknown]): entry is [string, AnyStateMachine] {
  const [, value] = entry;
  if (typeof value !== 'object' || value === null) return false;
  const { root, transition } = value as { root?: { machine?: unknown }; transition?: unknown };
  return root?.machine === value && typeof transition === 'function';
}
