/** Measures with V8's coverage which functions of the state-changing code this process executes. */
import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

const buildUrl = new URL('../..', import.meta.url);

/** The code that changes replicated or durable state: Raft, storage and the state machines. */
const stateChangingCode = new RegExp(
  `^(?:${[
    'machines/',
    'actors/(?:applying|durability|membership|snapshots|store)/',
    'services/kv/(?:store|lua|service)/',
    'services/host/group/',
    'services/sharding/(?:shardable|shards|transactions)/',
    'services/replicated/(?!server/|web/|validation/)',
    'services/mapReduce/job/',
    'services/operations/backup/',
  ].join('|')})`,
  'u',
);
/** Tests, and the adapters for Node, which the simulator replaces. */
const excludedCode =
  /\.(?:test|fixture|contract)\.js$|\/testSupport\/|\/node[A-Z]\w*\.js$|reactHooks/u;

/** Whether a compiled file, given by its path in the build, counts for the coverage. */
export function isStateChanging(file: string): boolean {
  return file.endsWith('.js') && stateChangingCode.test(file) && !excludedCode.test(file);
}

interface CoveredFunction {
  readonly name: string;
  isExecuted: boolean;
}

export interface FunctionTotals {
  readonly executed: number;
  readonly total: number;
  /** For each source file, the names of its functions that were never executed. */
  readonly unexecuted: ReadonlyMap<string, readonly string[]>;
}

/**
 * V8 reports a function once the code around it has run. So a function that never ran counts once,
 * whatever it contains.
 */
export class FunctionCoverage {
  readonly #session = new Session();
  /** The functions of each file, by their offset. */
  readonly #files = new Map<string, Map<string, CoveredFunction>>();

  /** Starts measuring, and loads all state-changing code. Call it before importing any of that. */
  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    // Without counts and blocks, V8 optimizes a function as soon as it has been reported.
    await this.#session.post('Profiler.startPreciseCoverage', {
      callCount: false,
      detailed: false,
    });
    const files = readdirSync(buildUrl, { recursive: true, encoding: 'utf8' });
    for (const file of files.map((name) => name.replaceAll('\\', '/')).filter(isStateChanging))
      await import(new URL(file, buildUrl).href);
    await useUnbundledLuaEngine();
  }

  /** Updates the totals. It scans the heap, so call it only every few seconds. */
  async update(): Promise<void> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    for (const { url, functions } of result) {
      const file = url.slice(buildUrl.href.length);
      if (!url.startsWith(buildUrl.href) || !isStateChanging(file)) continue;
      const known = this.#files.get(file) ?? new Map<string, CoveredFunction>();
      this.#files.set(file, known);
      for (const { functionName: name, ranges } of functions) {
        const { startOffset, endOffset, count } = ranges[0]!;
        // Skip the module's own code, and the initializers that V8 creates for classes.
        if (startOffset === 0 || name.startsWith('<')) continue;
        const key = `${startOffset} ${endOffset}`;
        const item = known.get(key) ?? { name, isExecuted: false };
        known.set(key, item);
        item.isExecuted ||= count > 0;
      }
    }
  }

  get totals(): FunctionTotals {
    const all = [...this.#files.values()].flatMap((functions) => [...functions.values()]);
    const unexecuted = [...this.#files].flatMap(([file, functions]) => {
      const names = [...functions]
        .filter(([, { isExecuted }]) => !isExecuted)
        .map(([key, { name }]) => name || excerptOf(file, Number.parseInt(key, 10)));
      return names.length === 0 ? [] : [[file.replace(/\.js$/u, '.ts'), names] as const];
    });
    return {
      executed: all.filter(({ isExecuted }) => isExecuted).length,
      total: all.length,
      unexecuted: new Map(unexecuted.sort(([a], [b]) => (a < b ? -1 : 1))),
    };
  }
}

/** Makes scripts run on the measured modules, instead of their bundle (`lazyLuaEngine.ts`). */
async function useUnbundledLuaEngine(): Promise<void> {
  const require = createRequire(new URL('services/kv/lua/', buildUrl));
  const exports: unknown = await import(new URL('services/kv/lua/engine.js', buildUrl).href);
  require.cache[require.resolve('./engine.cjs')] = { loaded: true, exports } as NodeJS.Module;
}

/** Returns the beginning of a function that has no name. */
function excerptOf(file: string, offset: number): string {
  const text = readFileSync(fileURLToPath(new URL(file, buildUrl)), 'utf8');
  return `"${text.slice(offset, offset + 32).replaceAll(/\s+/gu, ' ')}"`;
}
