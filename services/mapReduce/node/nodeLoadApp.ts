/** Loads an app's module and validates its exports. */
import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { appFlaw, type MakeApp, type MapReduceApp, type Parameters } from '../app.js';
import { reasonOf } from '../job/assignment.js';
import { importModule } from './nodeImportModule.js';
import { placed } from './nodeThrownPlace.js';

/** The names of the built-in apps. */
export const shippedApps = ['wordCount', 'indexer', 'grep', 'sort', 'invertedIndex'] as const;

/** An app could not be loaded. The one-line message names the problem and a remedy. */
export class AppRefused extends Error {
  constructor(line: string, options?: ErrorOptions) {
    super(line, options);
    this.name = 'AppRefused';
  }
}

/**
 * Loads a built-in app by name, or a module by its absolute path. Rejects with {@link AppRefused}.
 */
export async function loadApp(app: string, parameters: Parameters = {}): Promise<MapReduceApp> {
  const isShipped = (shippedApps as readonly string[]).includes(app);
  const url = isShipped ? new URL(`../apps/${app}.js`, import.meta.url) : pathToFileURL(app);
  if (!isShipped) assertLoadable(app);
  const loading = isShipped ? import(url.href) : importModule(app);
  const module = await loading.catch(async (cause: unknown) => {
    throw new AppRefused(isTyped(cause) ? noTypes(app) : await cannotLoad(app, cause), { cause });
  });
  const { default: whole, ...named } = module as { readonly default?: unknown };
  const given = appFlaw(named) === undefined ? named : (defaultOf(whole) ?? named);
  const candidate = typeof given === 'function' ? made(app, given as MakeApp, parameters) : given;
  const flaw = appFlaw(candidate);
  if (flaw !== undefined) throw new AppRefused(`${fileURLToPath(url)} is not an app: ${flaw}`);
  const [name] = typeof given === 'function' ? [] : Object.keys(parameters);
  if (name !== undefined) throw new AppRefused(`the app ${app} takes no parameters, but got ${name}`);
  return candidate as MapReduceApp;
}

/** Unwraps the nested default export that compilers generate for CommonJS. */
function defaultOf(whole: unknown): unknown {
  const { __esModule: isCompiled, default: inner } = (whole ?? {}) as Record<string, unknown>;
  return isCompiled === true ? inner : whole;
}

function made(app: string, make: MakeApp, parameters: Parameters): MapReduceApp {
  try {
    return make(parameters);
  } catch (cause) {
    throw new AppRefused(`the app ${app}: ${reasonOf(placed(cause))}`, { cause });
  }
}

function assertLoadable(path: string): void {
  if (!existsSync(path)) {
    const shipped = shippedApps.join(', ');
    throw new AppRefused(`there is no app ${path}: name a file or a built-in app (${shipped})`);
  }
}

/** Whether an import failed because neither Node nor a loader handles TypeScript. */
function isTyped(error: unknown): boolean {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === 'ERR_UNKNOWN_FILE_EXTENSION' && /\.[mc]?ts\b/iu.test(message);
}

function noTypes(app: string): string {
  const remedies = "use Node 22.18 or later, or NODE_OPTIONS='--import tsx', or compile it";
  return `Node ${process.version} by itself does not run TypeScript (${app}): ${remedies}`;
}

async function cannotLoad(app: string, cause: unknown): Promise<string> {
  const { loadFlaw } = await import('./nodeLoadFlaw.js');
  return `the app ${app} cannot be loaded: ${loadFlaw(app, cause)}`;
}
