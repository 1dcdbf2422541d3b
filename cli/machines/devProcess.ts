/** The process of `raftchart dev` that runs one edition of the user's module. */
import { statSync } from 'node:fs';
import { Session } from 'node:inspector';
import { createRequire } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import { modulePath } from '../../services/platform/loading/nodeErrorLocation.js';
import { definitionOf } from '../../services/replicated/replicate.js';
import { logStrayRejections } from '../../services/replicated/sandbox/nodeActivityScope.js';
import type { DevServer } from '../../services/replicated/server/dev/devServer.js';
import { UnfitInstances, unfitText } from '../../services/replicated/server/dev/devStore.js';
import { resetFolder } from '../../services/replicated/server/dev/nodeDevFolder.js';
import { devServer } from '../../services/replicated/server/dev/nodeDevServer.js';
import { loadMachinesModule, type MachinesModule } from './machinesModule.js';

export interface DevOptions {
  readonly data: string;
  readonly port: number;
  readonly origin?: readonly string[];
  readonly reset?: boolean;
  /** Whether this is the process that runs the module, and takes its orders over IPC. */
  readonly supervised?: boolean;
}

/** What to do with the stored instances: keep all, forget those that do not fit, or delete all. */
export type DevOrder = 'keep' | 'forget' | 'reset';

export type DevReport =
  /** `files` are the user's files that the module has loaded, or has tried to. */
  | { readonly type: 'loaded'; readonly files: readonly string[]; readonly error?: string }
  | { readonly type: 'serving'; readonly url: string; readonly instanceCount: number }
  /** `remedies` are the orders that would help. */
  | { readonly type: 'refused'; readonly error: string; readonly remedies: readonly DevOrder[] };

/** Loads the module, and starts the server at each order. Exits when the IPC channel closes. */
export async function runDevModule(file: string, options: DevOptions): Promise<void> {
  let serving: Promise<DevServer | undefined> = Promise.resolve(undefined);
  const exit = () => void serving.then((server) => server?.stop()).finally(() => process.exit());
  logStrayRejections();
  process.on('disconnect', exit).on('SIGHUP', exit);
  try {
    const module = await loadMachinesModule(file);
    process.on('message', (order: DevOrder) => {
      serving = serving.then((server) => serve(module, options, order, server));
    });
    const files = loadedFiles();
    definitionOf(module.machines).codeVersions.editedAtMs = lastSavedMs(files);
    report({ type: 'loaded', files });
  } catch (error) {
    const { message, cause } = error as Error;
    const named = `${message} ${(cause as Error)?.stack}`.match(
      /(?:file:\/\/|\b[a-z]:)?[\\/][^\s'"():]+/giu,
    );
    report({ type: 'loaded', files: loadedFiles(named ?? []), error: message });
  }
}

/** Ignores times in the future, which would make every worker look outdated. */
function lastSavedMs(files: readonly string[]): number {
  return files
    .map((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0)
    .reduce((latest, ms) => (ms > latest && ms <= performance.timeOrigin ? ms : latest), 0);
}

function report(message: DevReport): void {
  process.send!(message, () => {});
}

async function serve(
  { machines, access }: MachinesModule,
  { data: folder, port, origin: origins }: DevOptions,
  order: DevOrder,
  running: DevServer | undefined,
): Promise<DevServer | undefined> {
  try {
    await running?.stop();
    if (order === 'reset') await resetFolder(folder);
    const onUnfit = order === 'forget' ? 'forget' : 'reject';
    const server = await devServer(machines, { folder, port, access, origins, onUnfit });
    const { total } = await machines.count(server);
    report({ type: 'serving', url: server.url!, instanceCount: total });
    return server;
  } catch (thrown) {
    const { message, code } = thrown as NodeJS.ErrnoException;
    if (thrown instanceof UnfitInstances) {
      const error = unfitText(thrown.unfit, 'do not fit the machines');
      report({ type: 'refused', error, remedies: ['forget', 'reset'] });
    } else {
      const remedies: DevOrder[] = code === 'RAFT_DIVERGED' ? ['reset'] : [];
      report({ type: 'refused', error: message, remedies });
    }
    return undefined;
  }
}

/** Lists the files outside packages that any loader has run. Only the debugger knows them all. */
function loadedFiles(more: readonly string[] = []): readonly string[] {
  const names = [...more, ...Object.keys(createRequire(import.meta.url).cache)];
  const session = new Session();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params }) => names.push(params.url));
  session.post('Debugger.enable');
  session.disconnect();
  const ownFolder = modulePath(new URL('../..', import.meta.url).href);
  const isUsers = (file: string) =>
    path.isAbsolute(file) &&
    !file.split(path.sep).includes('node_modules') &&
    !file.startsWith(path.join(ownFolder, 'dist'));
  return [...new Set(names.map(modulePath).filter(isUsers))];
}
