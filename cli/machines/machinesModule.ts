/** Loads the module that `--machines` names. Every import in it runs as it would in the app. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { importModule } from '../../services/platform/loading/nodeImportModule.js';
import { describeLoadError } from '../../services/platform/loading/nodeLoadError.js';
import { isMachine } from '../../services/replicated/model/packing/childLogic.js';
import { type Replicated, replicate } from '../../services/replicated/replicate.js';
import type { WebHandlerOptions } from '../../services/replicated/web/webHandler.js';
import { badInput, CliError } from '../cliError.js';

export interface MachinesModule {
  readonly machines: Replicated<any>;
  /** The module's export `access`: the options of its web handler. */
  readonly access: WebHandlerOptions<any, any> | undefined;
}

type Exports = Readonly<Record<string, any>>;

/** Rejects with a {@link CliError} if the module fails, or exports no machines. */
export async function loadMachinesModule(file: string): Promise<MachinesModule> {
  const absolute = path.resolve(file);
  if (!existsSync(absolute)) throw badInput(`there is no file ${file}`);
  try {
    const exports = withCommonJs(await importModule(absolute));
    return { machines: machinesOf(exports, file), access: exports['access'] };
  } catch (cause) {
    if (cause instanceof CliError) throw cause;
    const reason = describeLoadError(absolute, cause);
    throw new CliError(`${file} cannot be loaded: ${reason}`, { cause });
  }
}

/** Lifts the exports of a CommonJS module, which Node puts into the default export. */
function withCommonJs(exports: Exports): Exports {
  const inner: unknown = exports['default'];
  const isRecord = typeof inner === 'object' && inner !== null && !isMachine(inner as never);
  return isRecord ? { ...exports, default: undefined, ...inner } : exports;
}

function machinesOf(exports: Exports, file: string): Replicated<any> {
  const isReplicated = (value: any) => typeof value === 'function' && 'upgrade' in value;
  const chosen = [exports['machines'], exports['default']].find(isReplicated);
  if (chosen !== undefined) return chosen as Replicated<any>;
  const [otherName] = Object.entries(exports).find(([, value]) => isReplicated(value)) ?? [];
  if (otherName !== undefined)
    throw badInput(`${file} exports the result of replicate() as ${otherName}; name it machines`);
  const charts = Object.entries(exports)
    .filter(([name, value]) => name !== 'module.exports' && isMachine(value ?? {}))
    .map(([name, machine]) => [name === 'default' ? machine.id : name, machine]);
  if (charts.length > 0) return replicate(Object.fromEntries(charts));
  const remedy = 'export XState machines, or `const machines = replicate({ ... })`';
  throw badInput(`${file} exports no machines; ${remedy}`);
}
