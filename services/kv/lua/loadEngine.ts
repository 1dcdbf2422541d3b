/**
 * The store's only way to reach the Lua engine. The build replaces this module with one that loads
 * the engine on the first call (`tools/bundling/lazyLuaEngine.ts`). A server that never runs a
 * script then spends no time or memory on the engine.
 */
import * as engine from './engine.js';

/** Returns the engine. This is synchronous, because applying a log entry cannot wait. */
export function loadEngine(): typeof engine {
  return engine;
}
