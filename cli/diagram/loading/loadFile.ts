/** Turns the machines of a file into charts and findings. Runs in the loading process. */
import { type AnyStateMachine, type Chart, chartOf } from '../../../diagram/chart.js';
import { codeOf } from '../../../diagram/hiddenCode.js';
import { lintMachine } from '../../../diagram/lint/lintMachine.js';
import {
  definesMachine,
  type FoundMachine,
  type FoundMachines,
  findMachines,
  importMachines,
  isMachine,
  type SearchOptions,
} from '../../../diagram/loading/nodeFindMachines.js';
import { messageOf } from '../../../diagram/loading/nodeModuleRunner.js';
import { isRestricted } from '../../../diagram/loading/nodeRestriction.js';
import {
  computedValueOf,
  forgetUnknownNames,
  isUnknown,
  withoutMarks,
} from '../../../diagram/loading/placeholder.js';
import {
  locationIn,
  originalOf,
  repeatedKeysOf,
} from '../../../diagram/loading/sourceLocations.js';
import type { LoadedFile, LoadedMachine, LoadRequest } from './loadingProtocol.js';

/** Throws if the file cannot be read or compiled. */
export async function loadFile(
  request: LoadRequest,
  read: SearchOptions['read'],
): Promise<LoadedFile> {
  const { file, purpose, factories = [] } = request;
  const code = new Map<object, string>();
  if (request.checksSyntaxFirst && !definesMachine(file, { read, factories }))
    return { machines: [], exportNames: [], replaced: [], errors: [], code };
  let source = '';
  const readAndKeep = (name: string): string => {
    const text = read(name);
    source += `${text}\n`;
    return text;
  };
  forgetUnknownNames();
  const found = await searchFile(request, { read: readAndKeep, factories });
  // The modules that `machineBehind` loads later have not built these machines.
  const loadedSource = source;
  // A machine with several names has one chart.
  const charts = new Map<AnyStateMachine, Chart>();
  const convert = ({ machine, ...rest }: FoundMachine): LoadedMachine => {
    if (machine === undefined || rest.problem !== undefined) return rest;
    try {
      const chart =
        charts.get(machine) ??
        plainCopy(
          chartOf(machine, { children: request.children }),
          purpose === 'diff' ? code : undefined,
        );
      charts.set(machine, chart);
      if (purpose !== 'lint') return { ...rest, chart };
      const { isExported } = rest;
      const written = {
        ...originalOf(machine.config),
        source: loadedSource,
        isExported,
        isUnknown,
        repeatedKeysOf,
        machineBehind,
      };
      const findings = lintMachine(machine, written).map((finding) => {
        const place = locationIn(machine.config, finding.keys) ?? { file, line: 1 };
        const message = withoutMarks(finding.message);
        return { ...finding, message, file: place.file, line: place.line };
      });
      return { ...rest, chart, findings };
    } catch (error) {
      return { ...rest, problem: messageOf(error) };
    }
  };
  return { ...found, machines: found.machines.map(convert), code };
}

/**
 * Returns the machine behind a placeholder such as `this.upload.machine`. That may load a module
 * which no chart needs, so it is done only while side effects are blocked.
 */
function machineBehind(actor: unknown): AnyStateMachine | undefined {
  try {
    const value = isRestricted() && computedValueOf(Object(actor));
    return isMachine(value) ? value : undefined;
  } catch {
    // A child that cannot be loaded must not fail its parent.
    return undefined;
  }
}

async function searchFile(
  { file, name, triesNode }: LoadRequest,
  options: SearchOptions,
): Promise<FoundMachines> {
  const hasWanted = ({ machines }: FoundMachines) =>
    machines.some(({ names, problem }) => !problem && (!name || names.includes(name)));
  const found = await findMachines(file, options, name);
  const lacksExport = found.machines.some(({ isExported, problem }) => isExported && problem);
  const isDone = hasWanted(found) && (name !== undefined || !lacksExport);
  if (isDone || !triesNode || found.exportNames.length === 0) return found;
  const imported = await importMachines(file);
  if (imported === undefined || !hasWanted(imported)) return found;
  // Node sees only the exported machines.
  const others = found.machines.filter(
    ({ names }) => !imported.machines.some((other) => names.includes(other.names[0]!)),
  );
  return { ...imported, machines: [...imported.machines, ...others] };
}

/**
 * Copies a chart without the marks of placeholders, which the arguments of built-in actions still
 * have. Adds the code behind each copied label to `code`.
 */
function plainCopy<T>(value: T, code: Map<object, string> | undefined): T {
  if (typeof value === 'string' || typeof value === 'function' || typeof value === 'symbol')
    return withoutMarks(String(value)) as T;
  if (typeof value !== 'object' || value === null) return value;
  const copy = Array.isArray(value)
    ? value.map((item) => plainCopy(item, code))
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plainCopy(item, code)]));
  const text = code && codeOf(value);
  if (text !== undefined) code?.set(copy, text);
  return copy as T;
}
