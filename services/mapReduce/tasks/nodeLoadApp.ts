/** Loads an app's module and validates its exports. */

import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { errorMessageOf } from '../../../actors/raftError.js';
import { addErrorLocation } from '../../platform/loading/nodeErrorLocation.js';
import { importModule } from '../../platform/loading/nodeImportModule.js';
import { type MakeApp, type MapReduceApp, type Parameters, validateApp } from '../job/app.js';

export const builtInApps = ['wordCount', 'indexer', 'grep', 'sort', 'invertedIndex'] as const;

/** An app could not be loaded. The one-line message names the problem and a remedy. */
export class AppRefused extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'AppRefused';
  }
}

/** Loads a built-in app by name, or a module by absolute path. Rejects with {@link AppRefused}. */
export async function loadApp(app: string, parameters: Parameters = {}): Promise<MapReduceApp> {
  const isBuiltIn = (builtInApps as readonly string[]).includes(app);
  const url = isBuiltIn ? new URL(`../apps/${app}.js`, import.meta.url) : pathToFileURL(app);
  if (!isBuiltIn && !existsSync(app)) {
    const remedy = `name a file or a built-in app (${builtInApps.join(', ')})`;
    throw new AppRefused(`there is no app ${app}: ${remedy}`);
  }
  const importPromise = isBuiltIn ? import(url.href) : importModule(app);
  const module = await importPromise.catch(async (cause: unknown) => {
    throw new AppRefused(await loadErrorMessage(app, cause), { cause });
  });
  const { default: defaultExport, ...namedExports } = module as { readonly default?: unknown };
  const exported =
    validateApp(namedExports) === undefined
      ? namedExports
      : (unwrapDefault(defaultExport) ?? namedExports);
  const candidate =
    typeof exported === 'function' ? createApp(app, exported as MakeApp, parameters) : exported;
  const validationError = validateApp(candidate);
  if (validationError !== undefined)
    throw new AppRefused(`${fileURLToPath(url)} is not an app: ${validationError}`);
  const [name] = typeof exported === 'function' ? [] : Object.keys(parameters);
  if (name !== undefined)
    throw new AppRefused(`the app ${app} takes no parameters, but got ${name}`);
  return candidate as MapReduceApp;
}

/** Unwraps the nested default export that compilers generate for CommonJS. */
function unwrapDefault(defaultExport: unknown): unknown {
  const { __esModule: isCompiled, default: inner } = (defaultExport ?? {}) as Record<
    string,
    unknown
  >;
  return isCompiled === true ? inner : defaultExport;
}

function createApp(app: string, factory: MakeApp, parameters: Parameters): MapReduceApp {
  try {
    return factory(parameters);
  } catch (cause) {
    throw new AppRefused(`the app ${app}: ${errorMessageOf(addErrorLocation(cause))}`, { cause });
  }
}

async function loadErrorMessage(app: string, cause: unknown): Promise<string> {
  const { describeLoadError } = await import('../../platform/loading/nodeLoadError.js');
  return `the app ${app} cannot be loaded: ${describeLoadError(app, cause)}`;
}
