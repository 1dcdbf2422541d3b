/**
 * Produces the files that load the Lua engine on first use.
 *
 * Only `require` loads synchronously, so the engine is bundled into one CommonJS file. Its path is
 * a literal, so bundlers of applications include it.
 */
import path from 'node:path';
import { bundleCommonJs } from './bundle.js';

const folder = 'services/kv/lua';
const engineOf = (project: string) => bundleCommonJs(path.join(project, folder, 'engine.ts'));

/** Maps each path to a function that generates the file, given the project folder. */
export const lazyLuaEngineFiles: Readonly<Record<string, (project: string) => Promise<string>>> = {
  [`${folder}/engine.cjs`]: async (project) => (await engineOf(project)).code,
  [`${folder}/engine.cjs.map`]: async (project) => (await engineOf(project)).map!.toString(),
  [`${folder}/requireEngine.cjs`]: async () =>
    "let engine;\nmodule.exports = () => (engine ??= require('./engine.cjs'));\n",
};

/** The module that replaces the compiled `loadEngine.ts`. */
export const lazyLuaEngineLoader: typeof lazyLuaEngineFiles = {
  [`${folder}/loadEngine.js`]: async () =>
    "export { default as loadEngine } from './requireEngine.cjs';\n",
};
