/**
 * Bundles the compiled modules into the JavaScript files of the package.
 *
 * Node spends most of a start on finding, reading and linking modules, so the package has a few
 * shared chunks instead. All entry points are bundled together, so no module exists twice, and the
 * command line shares its classes and state with a user's module that imports the library. Nothing
 * is minified: a stack trace names the functions, and source maps lead to the TypeScript.
 * Code that no entry point reaches, such as the lab scenarios, stays out of the package.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { type ChunkingContext, type Plugin, RolldownMagicString, rolldown } from 'rolldown';
import { builtInApps } from '../../services/mapReduce/tasks/nodeLoadApp.js';

/** Development dependencies that ship inside a chunk. Installed, they are ten times as large. */
const bundledPackages = ['get-tsconfig', 'resolve-pkg-maps', 'jsonc-parser'];

const xstateCheck = 'services/platform/loading/checkXstateExports.js';

/**
 * What Node loads for `xstate/graph`, by way of `imports` in package.json. XState 4 lacks that
 * module, and Node would report its import before `xstateCheck` could name the cause.
 */
const lazyGraph =
  "exports.createTestModel = (...args) => require('xstate/graph').createTestModel(...args);\n";

/** Modules that the package starts or loads by path, besides the entry points of `exports`. */
const programs = [
  'cli/main.js',
  'cli/diagram/loading/loadingProgram.js',
  xstateCheck,
  // The check must not share a chunk with code that uses XState.
  'actors/xstateVersion.js',
  'services/mapReduce/node/nodeTaskProgram.js',
  ...builtInApps.map((app) => `services/mapReduce/apps/${app}.js`),
];

/** Returns the text of each file, by its path in `dist`. `modules` holds the compiler's output. */
export async function packageModules(modules: string): Promise<ReadonlyMap<string, string>> {
  const entries = [...exportedModules(path.dirname(modules)), ...programs];
  const build = await rolldown({
    cwd: modules,
    input: Object.fromEntries(entries.map((name) => [name.replace(/\.js$/u, ''), `./${name}`])),
    platform: 'neutral',
    resolve: { mainFields: ['module'] },
    preserveEntrySignatures: 'allow-extension',
    tsconfig: false,
    external: (name) =>
      !name.startsWith('.') && !path.isAbsolute(name) && !bundledPackages.includes(name),
    plugins: [loadSourceMaps(), keepLocations(modules), checkXstateFirst()],
    checks: { pluginTimings: false },
    onLog(level, log, handle) {
      handle(level === 'warn' ? 'error' : level, log);
    },
  });
  try {
    const { output } = await build.generate({
      format: 'esm',
      dir: modules,
      sourcemap: true,
      chunkFileNames: ({ name, moduleIds }) =>
        `chunks/${name.startsWith('library') ? contentsName(modules, moduleIds) : name}.js`,
      banner: ({ moduleIds }) => licensesOf(path.dirname(modules), moduleIds),
      paths: { 'xstate/graph': '#xstateGraph' },
      minifyInternalExports: false,
      codeSplitting: {
        includeDependenciesRecursively: false,
        groups: [{ name: libraryChunkNamer(modules, entries) }],
      },
    });
    return new Map(
      output.map((it) => [it.fileName, it.type === 'chunk' ? it.code : (it.source as string)]),
    ).set('xstateGraph.cjs', lazyGraph);
  } finally {
    await build.close();
  }
}

/**
 * Modules that must load no more of the main entry point's modules than they need. The client is
 * among them because an application's bundler can only drop whole chunks.
 */
const smallEntries = {
  cli: 'cli/main.js',
  task: 'services/mapReduce/node/nodeTaskProgram.js',
  web: 'exports/web.js',
  machines: 'exports/machines.js',
  client: 'actors/client/createClient.js',
  connect: 'services/replicated/server/client/nodeOpenClient.js',
  charts: 'exports/testingCharts.js',
};

const basicBytesMax = 3_000;

/** Frequent programs. The modules that only they need are grouped by these programs alone. */
const nodePrograms = {
  connect: ['exports/client.js', smallEntries.connect],
  status: ['cli/cluster/admin/status.js'],
  init: ['cli/cluster/serve/init.js'],
  serve: ['cli/cluster/serve/serve.js'],
  embedded: ['services/replicated/server/nodeMachineServer.js'],
  entry: ['exports/node.js'],
};

/** Replicated actors get chunks of their own, which the store and the tools do not load. */
function layerOf(name: string): 'lower' | 'replicated' {
  return /^(?:exports|services.replicated)\b/u.test(name) ? 'replicated' : 'lower';
}

/**
 * Returns a function that names the chunk of each module of the main entry point. Left alone, the
 * bundler would make a chunk for each combination of importers, about sixty. This function only
 * distinguishes the small entry points, and the commands that need no XState, such as `status`.
 * A module's imports have at least its own importers, so the chunks form no cycle.
 */
function libraryChunkNamer(modules: string, entries: readonly string[]) {
  let names: ReadonlyMap<string, string> | undefined;
  const assignNames = (context: ChunkingContext): ReadonlyMap<string, string> => {
    const closureOf = (roots: readonly string[], followsDynamicImports = false) => {
      const closure = new Set(roots.map((name) => path.resolve(modules, name)));
      for (const id of closure) {
        const { importedIds = [], dynamicallyImportedIds = [] } = context.getModuleInfo(id) ?? {};
        for (const imported of importedIds) closure.add(imported);
        if (followsDynamicImports) for (const lazy of dynamicallyImportedIds) closure.add(lazy);
      }
      return closure;
    };
    const lightCommands = [...closureOf([smallEntries.cli], true)]
      .flatMap((id) => context.getModuleInfo(id)?.dynamicallyImportedIds ?? [])
      .filter((id) => path.isAbsolute(id) && !closureOf([id]).has('xstate'));
    const users = [
      ...Object.entries(smallEntries).map(([name, entry]) => [name, closureOf([entry])] as const),
      ['commands', closureOf(lightCommands)] as const,
    ];
    const entryIds = new Set(entries.map((name) => path.resolve(modules, name)));
    const nameOf = (id: string, candidates: typeof users) =>
      ['library', ...candidates.flatMap(([name, closure]) => (closure.has(id) ? name : []))].join(
        '-',
      );
    // A file costs as much as about 10 kB of code, so the small modules of many users share one.
    // Each of those users loads all of it, so it has only what a client needs.
    const connectIds = closureOf([smallEntries.connect]);
    const isBasic = (id: string) =>
      connectIds.has(id) &&
      users.filter(([, closure]) => closure.has(id)).length > 1 &&
      [...closureOf([id])].every((it) => path.isAbsolute(it) && statSync(it).size < basicBytesMax);
    const assigned = new Map<string, string>();
    for (const id of closureOf(['index.js'])) {
      const name = path.isAbsolute(id) && isBasic(id) ? 'basics' : nameOf(id, users);
      assigned.set(
        id,
        name === 'library' ? `${name}-${layerOf(path.relative(modules, id))}` : name,
      );
    }
    const nodeUsers = Object.entries({ ...nodePrograms, lightCommands }).map(
      ([name, roots]) => [name, closureOf(roots)] as const,
    );
    const others = closureOf(
      entries.filter((name) => !/^exports\/(?:client|kv|\w*node)\./iu.test(name)),
    );
    for (const id of closureOf(Object.values(nodePrograms).flat())) {
      if (!path.isAbsolute(id) || others.has(id)) continue;
      assigned.set(id, `${nameOf(id, nodeUsers)}-node-${layerOf(path.relative(modules, id))}`);
    }
    // Inside the entry point's file, they would add exports to it for `raftchart/testing`.
    for (const id of closureOf([smallEntries.charts]))
      if (id.startsWith(path.join(modules, 'testing'))) assigned.set(id, 'chartTests');
    for (const id of entryIds) assigned.delete(id);
    return assigned;
  };
  return (id: string, context: ChunkingContext): string | undefined =>
    (names ??= assignNames(context)).get(id);
}

/** Names a chunk after its only source, or after the subsystems that its sources belong to. */
function contentsName(modules: string, moduleIds: readonly string[]): string {
  if (moduleIds.length === 1) return path.basename(moduleIds[0]!, '.js');
  const subsystems = moduleIds.map(
    (id) =>
      path
        .relative(modules, id)
        .split(path.sep)
        .find((name) => name !== 'services' && name !== 'platform')!,
  );
  return [...new Set(subsystems)]
    .filter((name) => name !== 'exports')
    .sort()
    .join('-');
}

/**
 * Loads each module with the compiler's source map, and embeds the source. Its path stays inside
 * `dist`, because that is how the library distinguishes its own stack frames from the user's.
 */
function loadSourceMaps(): Plugin {
  return {
    name: 'load-source-maps',
    load(file) {
      if (!path.isAbsolute(file)) return undefined;
      const [code = '', url] = readFileSync(file, 'utf8').split('\n//# sourceMappingURL=');
      if (url === undefined) return code;
      const map = JSON.parse(readFileSync(`${file}.map`, 'utf8')) as CompilerMap;
      const source = path.resolve(file, '..', map.sources[0]);
      const sourcesContent = [readFileSync(source, 'utf8')];
      return { code, map: { ...map, sources: [path.basename(source)], sourcesContent } };
    },
  };
}

interface CompilerMap {
  readonly sources: readonly [string];
  readonly mappings: string;
}

/** Returns the relative path from a file in `dist` to `dist`. */
function rootFrom(fileName: string): string {
  return '../'.repeat(fileName.split('/').length - 1) || './';
}

/** Returns a comment with the license of each bundled package that a chunk contains. */
function licensesOf(project: string, moduleIds: readonly string[]): string {
  const textOf = (name: string): string => {
    const folder = path.join(project, 'node_modules', name);
    const file = readdirSync(folder).find((it) => it.startsWith('LICENSE'))!;
    return readFileSync(path.join(folder, file), 'utf8');
  };
  return bundledPackages
    .filter((name) => moduleIds.some((id) => id.split(path.sep).includes(name)))
    .map((name) => `/*! ${name}\n${textOf(name)}*/`)
    .join('\n');
}

/** Returns the modules that `exports` in package.json names, as paths in `dist`. */
export function exportedModules(project: string): string[] {
  const { exports } = JSON.parse(readFileSync(path.join(project, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
  };
  return Object.values(exports).flatMap((entry) =>
    typeof entry === 'string' ? [] : path.posix.relative('dist', entry.default),
  );
}

/**
 * Keeps paths valid when a module moves into a chunk. `import.meta.url` stays the module's own
 * location, and a CommonJS file stays a file of its own, so that it is still loaded on demand.
 */
function keepLocations(modules: string): Plugin {
  const nameOf = (file: string) => path.relative(modules, file).replaceAll(path.sep, '/');
  return {
    name: 'keep-locations',
    resolveId: {
      filter: { id: /\.cjs$/u },
      handler: (name, importer) => ({
        id: `package-file:${nameOf(path.resolve(importer!, '..', name))}`,
        external: true,
      }),
    },
    transform: {
      filter: { code: 'import.meta.url' },
      handler(code, file) {
        const url = `new URL("package-file:${nameOf(file)}", import.meta.url).href`;
        const text = new RolldownMagicString(code).replaceAll('import.meta.url', url);
        return { code: text.toString(), map: text.generateMap({ hires: true }).toString() };
      },
    },
    // The padding keeps every position, so the source map stays valid.
    renderChunk: (code, { fileName }) => ({
      code: code.replaceAll('"package-file:', (it) => `"${rootFrom(fileName)}`.padStart(it.length)),
      map: null,
    }),
  };
}

/**
 * Makes each chunk run `xstateCheck` before it uses XState. Node rejects the import of a missing
 * name before any code runs, so named imports become reads of the namespace. They stay on the
 * import's line, so the source map stays valid.
 */
function checkXstateFirst(): Plugin {
  return {
    name: 'check-xstate-first',
    renderChunk: (code, { fileName }) => ({
      code: code.replace(/^import \{ (.*) \} from "xstate";$/mu, (_, names: string) => {
        const constants = names.split(', ').map((specifier) => {
          const [name, local = name] = specifier.split(' as ');
          return `const ${local} = xstateExports.${name};`;
        });
        const check = `import "${rootFrom(fileName)}${xstateCheck}";`;
        return [check, 'import * as xstateExports from "xstate";', ...constants].join(' ');
      }),
      map: null,
    }),
  };
}
