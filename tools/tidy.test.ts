/** Checks the project's rules on imports, determinism and tests. */

import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { replayedCapabilities } from '../actors/replayedCapabilities.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const ignoredFolders = /^(?:node_modules|dist|data|coverage|\.(?!ci$).*)$/u;
const supportFolders = /(?:^|\/)testSupport\/|^properties\/evidence\/(?!scripts|spec)/u;
/** These folders of the tests run in virtual time, and follow the stricter rules of the product. */
const strictFolders = /^properties\/evidence\/(?:mutants|labs|searches\/(?:layers|shards))/u;

interface File {
  readonly path: string;
  /** The top-level folder, or '' for a file in the project root. */
  readonly folder: string;
  readonly text: string;
  /** The text with comments and string literals blanked out. */
  readonly code: string;
  /** Whether the file exists only for tests. */
  readonly isTest: boolean;
}

/**
 * Matches comments and string literals. Quoted strings end at the line's end, so a quote inside a
 * regular expression affects one line at most.
 */
const commentsAndStrings = new RegExp(
  [
    /\/\*[\s\S]*?\*\//u,
    /\/\/[^\n]*/u,
    /'(?:\\.|[^'\\\n])*'/u,
    /"(?:\\.|[^"\\\n])*"/u,
    /`(?:\\.|\$\{(?:\{[^}]*\}|[^{}])*\}|[^`\\])*`/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

const files = filesBelow(root).map((path): File => {
  const text = readFileSync(join(root, path), 'utf8');
  const isSupport = supportFolders.test(path) && !strictFolders.test(path);
  const isTest = isSupport || /\.(test|contract|fixture|fuzz)\.[jt]s$/u.test(path);
  return { path, folder: folderOf(path), text, code: codeOf(text), isTest };
});
const sources = files.filter(({ path }) => /\.(tsx?|js)$/u.test(path) && !path.endsWith('.d.ts'));
const sourcesByPath = new Map(sources.map((file) => [file.path, file]));
const shipped = sources.filter(({ isTest }) => !isTest);

function folderOf(path: string): string {
  return path.includes('/') ? path.slice(0, path.indexOf('/')) : '';
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (ignoredFolders.test(entry.name)) return [];
    return entry.isDirectory() ? filesBelow(path) : [relative(root, path)];
  });
}

function codeOf(text: string): string {
  return text.replaceAll(commentsAndStrings, (part) => part.replaceAll(/[^\n]/gu, ' '));
}

/** Returns `path:line: text` for each line of the files that matches `pattern`. */
function matchingLines(
  sourceFiles: readonly File[],
  pattern: RegExp,
  part: 'text' | 'code' = 'text',
): string[] {
  return sourceFiles.flatMap((file) =>
    file[part]
      .split('\n')
      .flatMap((line, i) => (pattern.test(line) ? `${file.path}:${i + 1}: ${line.trim()}` : [])),
  );
}

/** Returns the paths of the project's files that `file` imports. */
function localImports({ path, text }: File): string[] {
  const statements = text.matchAll(/^(?:import|export)\b[^;'"]*? from '(\.[^']+)'/gmu);
  return [...statements].map(([, name = '']) => join(path, '..', name).replace(/\.js$/u, '.ts'));
}

/** Returns the cycles of a directed graph, each as `a > b > a`. */
function cyclesIn(graph: ReadonlyMap<string, Iterable<string>>): string[] {
  const visited = new Set<string>();
  const visit = (node: string, chain: readonly string[]): string[] => {
    if (chain.includes(node)) return [[...chain.slice(chain.indexOf(node)), node].join(' > ')];
    if (visited.has(node)) return [];
    visited.add(node);
    return [...(graph.get(node) ?? [])].flatMap((next) => visit(next, [...chain, node]));
  };
  return [...graph.keys()].flatMap((node) => visit(node, []));
}

describe('imports', () => {
  /** For each top-level folder, the other folders and the packages that it may import. */
  const parts = ['machines', 'actors', 'services', 'testing', 'sim', 'ui', 'properties'];
  const allowed: Readonly<Record<string, readonly string[]>> = {
    machines: ['xstate'],
    actors: ['machines', 'rxjs'],
    services: ['machines', 'actors', 'xstate', 'get-tsconfig', 'jsonc-parser'],
    sim: ['machines', 'actors', 'services', 'rxjs', 'jsonc-parser'],
    ui: ['machines', 'actors', 'services', 'sim', 'diagram', 'preact'],
    diagram: ['machines', 'actors', 'services', 'xstate', 'elkjs'],
    testing: [...parts, 'rxjs', 'xstate', 'fast-check'],
    properties: [
      'machines',
      'actors',
      'services',
      'sim',
      'ui',
      'diagram',
      'xstate',
      'fast-check',
      'pure-rand',
    ],
    examples: [
      'raftchart',
      'xstate',
      '@xstate/test',
      'rxjs',
      'fast-check',
      'fastify',
      'vite',
      'react',
      'react-dom',
      '@xstate/react',
      'zod',
    ],
    exports: [...parts, 'diagram'],
    fixtures: ['raftchart', 'xstate', 'ioredis', 'exports', ''],
    bench: [...parts, 'cli', 'ioredis', 'bullmq', 'xstate', 'fast-check'],
    cli: [...parts, 'diagram', 'commander', 'tinyglobby', 'xstate'],
    tools: [
      ...parts,
      'bench',
      'cli',
      'diagram',
      'commander',
      '@microsoft/api-extractor',
      'rolldown',
      'playwright-core',
      'xstate',
      'vitepress',
      'vitest',
      'github-slugger',
    ],
    '': ['machines', 'actors', 'services', 'exports', 'tools', 'vitest'],
  };
  /** Packages that the tests of any folder may import. */
  const forTests = ['@xstate/test', 'vitest', 'fast-check', 'xstate', 'rxjs'];
  const caches = ['keyv', '@keyv/redis', 'cache-manager', 'connect-redis'];
  const webServers = ['fastify', 'hono', '@hono/node-server'];
  const sockets = ['socket.io', 'socket.io-client', '@socket.io/redis-adapter'];
  const redisApps = ['bullmq', 'redlock', 'rate-limiter-flexible', ...sockets, ...caches];
  const tracing = ['@opentelemetry/api', '@opentelemetry/sdk-trace-node'];
  const testTools = ['jiti', ...tracing, 'vite', 'playwright-core', 'axe-core', 'yaml', 'zod'];
  const clients = ['redis', 'ioredis', ...redisApps, ...testTools, ...webServers];
  const testFolders = [...parts, 'diagram', 'cli', 'tools', 'bench', 'testSupport'];

  function importsOf({ path, text }: File): string[] {
    const statements = text.matchAll(/^(?:(?:import|export)\b[^;'"]*? from|import) '([^']+)'/gmu);
    return [...statements].flatMap(([, name = '']) => {
      if (name.startsWith('node:')) return [];
      if (name.startsWith('.')) return folderOf(join(path, '..', name));
      return name.split('/', name.startsWith('@') ? 2 : 1).join('/');
    });
  }

  it('go one way', () => {
    const violations = sources.flatMap((file) => {
      const allowedImports = new Set([file.folder, ...(allowed[file.folder] ?? [])]);
      if (file.isTest)
        for (const name of [...forTests, ...clients, ...testFolders]) allowedImports.add(name);
      if (/^(?:tools|bench|properties\/evidence)\//u.test(file.path))
        allowedImports.add('testSupport');
      const found = importsOf(file).filter((name) => !allowedImports.has(name));
      return found.map((name) => `${file.path} imports ${name || 'a file of the project folder'}`);
    });
    expect(violations).toEqual([]);
  });

  it('go one way between the folders of actors', () => {
    const allowedByFolder: Readonly<Record<string, readonly string[]>> = {
      basics: [],
      wire: [],
      store: ['wire'],
      time: [''],
      observing: ['time', ''],
      pending: ['applying', 'time', ''],
      durability: ['store', 'time', ''],
      applying: ['wire', 'time', ''],
      snapshots: ['wire', 'store', 'applying', 'observing', 'time', ''],
      transport: ['pending', 'wire', 'applying', 'observing', 'time', ''],
      overload: ['transport', 'applying', 'time'],
      client: ['overload', 'pending', 'transport', 'applying', 'time', ''],
      routing: ['overload', 'wire', 'pending', 'transport', 'applying', 'observing', 'time', ''],
      membership: [
        'pending',
        'client',
        'transport',
        'snapshots',
        'applying',
        'store',
        'observing',
        'time',
        '',
      ],
      serverParts: [
        'membership',
        'overload',
        'pending',
        'transport',
        'snapshots',
        'applying',
        'store',
        'wire',
        'time',
        '',
      ],
    };
    const violations = shipped.flatMap(({ path, text }) => {
      const [, folder] = /^actors\/(\w+)\//u.exec(path) ?? [];
      if (folder === undefined) return [];
      const imports = [...text.matchAll(/from '(\.[^']+)'/gu)].map(([, name = '']) =>
        join(path, '..', name),
      );
      const found = imports.flatMap(
        (name) =>
          /^actors\/(?:(\w+)\/)?/u.exec(name)?.[1] ?? (name.startsWith('actors/') ? '' : []),
      );
      return found
        .filter((other) => ![folder, 'basics', ...allowedByFolder[folder]!].includes(other))
        .map((other) => [path, other]);
    });
    expect(violations).toEqual([]);
  });

  it('go one way between the layers of replicated actors', () => {
    const layers = 'sandbox model step reads log leader client . admin recipes web server'.split(
      ' ',
    );
    const layerOf = (path: string) => {
      const match = /^services\/replicated\/(?:(\w+)\/)?/u.exec(path);
      return match === null ? -1 : layers.indexOf(match[1]?.replace('instanceParts', '.') ?? '.');
    };
    const violations = shipped
      .filter(({ path }) => path.startsWith('services/replicated/'))
      .flatMap((file) => localImports(file).map((target) => [file.path, target] as const))
      .filter(([path, target]) => layerOf(path) < Math.max(0, layerOf(target)));
    expect(violations).toEqual([]);
  });

  it('go one way between folders, at every depth', () => {
    const graph = new Map<string, Set<string>>();
    for (const file of shipped) {
      for (const target of localImports(file)) {
        const [from, to] = [file.path.split('/').slice(0, -1), target.split('/').slice(0, -1)];
        const depth = from.findIndex((name, i) => name !== to[i]) + 1;
        // Imports between a folder and its own subfolders are internal to that folder.
        if (depth === 0 || depth > to.length) continue;
        const [importer, imported] = [from.slice(0, depth).join('/'), to.slice(0, depth).join('/')];
        graph.set(importer, (graph.get(importer) ?? new Set<string>()).add(imported));
      }
    }
    expect([...graph.get('services/kv/redis')!]).toContain('services/kv/store');
    expect(cyclesIn(graph)).toEqual([]);
  });

  it('of shipped code never refer to test code', () => {
    const product = shipped.filter(
      ({ path }) => !/^(?:tools|bench)\//u.test(path) && !supportFolders.test(path),
    );
    expect(
      matchingLines(
        product,
        /from '.*(\.(test|contract|fixture|fuzz)\.js|\/testSupport\/|\/evidence\/)/u,
      ),
    ).toEqual([]);
  });

  it('of the search `components` include every fuzzer', () => {
    const listed = localImports(sources.find(({ path }) => path.endsWith('/allFuzzers.ts'))!);
    const fuzzers = sources.map(({ path }) => path).filter((path) => path.endsWith('.fuzz.ts'));
    expect(fuzzers.filter((path) => !listed.includes(path))).toEqual([]);
  });

  it('have no cycles between files, not even through types or `import()`', () => {
    const stemOf = (path: string) => path.replace(/\.\w+$/u, '');
    const targetsOf = ({ path, text }: File) =>
      [...text.matchAll(/(?:from |import[ (]\s*)'(\.[^']+)'/gu)].map(([, name]) =>
        stemOf(join(path, '..', name!)),
      );
    expect(cyclesIn(new Map(sources.map((file) => [stemOf(file.path), targetsOf(file)])))).toEqual(
      [],
    );
  });

  /** Returns the files and packages that Node loads before the program at `path` starts. */
  function eagerImports(path: string, found = new Set<string>()): Set<string> {
    const statements = sourcesByPath
      .get(path)
      ?.text.matchAll(/^(?:import|export) (?!type\b)(?:[^;'"]*? from )?'([^']+)'/gmu);
    for (const [, name = ''] of statements ?? []) {
      const next = name.startsWith('.') ? join(path, '..', name).replace(/\.js$/u, '.ts') : name;
      if (found.has(next)) continue;
      found.add(next);
      eagerImports(next, found);
    }
    return found;
  }

  it('of quick tests and examples need no library that `npm ci` leaves out', () => {
    const { text } = files.find(({ path }) => path === 'tools/libraries/package.json')!;
    const libraries = Object.keys(JSON.parse(text).devDependencies);
    const found = new Set<string>();
    for (const { path } of sources)
      if (/^examples\/|^(?!.*\.all\.).*\.test\./u.test(path)) eagerImports(path, found);
    const isImported = (library: string) =>
      [...found].some((name) => `${name}/`.startsWith(`${library}/`));
    expect([...libraries, 'ioredis'].filter(isImported)).toEqual(['ioredis']);
  });

  it('are few in programs that must start quickly', () => {
    // Every CLI command loads the first, and every MapReduce task waits for the second.
    for (const path of ['cli/program.ts', 'services/mapReduce/node/nodeTaskProgram.ts']) {
      const names = [...eagerImports(path)];
      expect(names.length, path).toBeGreaterThan(20);
      expect(names.length, path).toBeLessThan(60);
      expect(names.filter((name) => /^(?:xstate|rxjs)/u.test(name))).toEqual([]);
    }
    expect([...eagerImports('actors/server.ts')]).not.toContain('rxjs');
  });

  it('of the Redis server include no code of replicated actors', () => {
    const names = [...eagerImports('cli/cluster/serve/serve.ts'), ...eagerImports('exports/kv.ts')];
    expect(names).toContain('services/kv/store/kvStore.ts');
    expect(names.filter((name) => name.startsWith('services/replicated/'))).toEqual([]);
  });

  it('of the host and the actors include no code of the store', () => {
    const others = shipped.filter(({ path }) => /^services\/(?!kv\/)/u.test(path));
    const names = [
      ...others.flatMap(localImports),
      ...eagerImports('cli/cluster/serve/serve.ts'),
      ...eagerImports('cli/cluster/serve/machinesApp.ts'),
    ];
    expect(names).toContain('services/platform/host/hostProcess.ts');
    expect(names.filter((name) => name.startsWith('services/kv/'))).toEqual([]);
  });

  it('of Node modules occur only in files named node*', () => {
    const portable = shipped.filter(
      ({ path, folder }) =>
        !['cli', 'tools', 'bench', 'examples', 'fixtures', ''].includes(folder) &&
        !basename(path).startsWith('node') &&
        path !== 'exports/node.ts',
    );
    // Examples in doc comments are exempt.
    expect(matchingLines(portable, /^(?! *\*).*from 'node:/u)).toEqual([]);
  });
});

describe('time, randomness and I/O', () => {
  const names = [
    'Date|performance|setTimeout|setInterval|setImmediate|clearTimeout|queueMicrotask',
    // Math functions whose results differ between engines are nondeterministic too.
    'crypto|Math\\.(?:random|log\\w*|exp\\w*|pow|sin|cos|tan)',
    'console|process|Buffer|fetch|require|globalThis',
  ];
  const platform = new RegExp(`(?<![.\\w#])(?:${names.join('|')})\\b(?!:)`, 'u');
  /** The adapters through which portable code reaches the platform. */
  const ports = new Set([
    'actors/time/clock.ts',
    'actors/time/cpuLoad.ts',
    'actors/basics/random.ts',
    'actors/basics/reportFailure.ts',
    'actors/wire/utf8.ts',
    'properties/protocols/virtualGlobals.ts',
    'actors/basics/copyValue.ts', // it copies dates, and reads no time
    'actors/xstateVersion.ts',
    // The steps of these machines get log time from `Date`.
    'testSupport/actorProbes/peers/messagingMachines.ts',
    'actors/basics/warnings.ts',
    'services/replicated/model/packing/platformBuffer.ts',
    'services/replicated/log/legacy/nondeterminismGuards.ts',
    'services/replicated/sandbox/proxyExposure.ts',
    'services/replicated/sandbox/sandbox.ts',
    'services/replicated/sandbox/stepGlobals.ts',
    'services/replicated/sandbox/utcDates.ts',
    'services/replicated/sandbox/virtualDate.ts',
    'services/replicated/model/tracing.ts',
    'services/replicated/web/platform.ts',
    // Lists compare and print dates, and read no time.
    'services/platform/operations/admin/actorAdmin.ts',
    'services/replicated/reads/listing/listFilter.ts',
    'services/replicated/reads/listing/sortedScan.ts',
  ]);

  it('do not exist in machines and sim', () => {
    const pure = shipped.filter(
      ({ path, folder }) =>
        ['machines', 'sim', 'ui'].includes(folder) && !/\/(browser|components)\//u.test(path),
    );
    expect(matchingLines(pure, platform, 'code')).toEqual([]);
  });

  it('occur elsewhere only in their adapters and in files named node*', () => {
    const portable = shipped.filter(
      ({ path, folder }) =>
        ['actors', 'services', 'properties', 'diagram', 'exports'].includes(folder) &&
        !basename(path).startsWith('node') &&
        !path.includes('/browser/') &&
        !ports.has(path),
    );
    expect(matchingLines(portable, platform, 'code')).toEqual([]);
  });
});

describe('the internals of XState', () => {
  const names = [
    /\b_(?:nodes|transitions)\b/u,
    // Comment lines are exempt.
    /^(?! *\*).*['"`]xstate\.(?:after|invoke|promise)\./u,
    /['"`]xstate\.(?:assign|cancel|emit|enqueueActions|log|raise|sendTo|spawnChild|stopChild)\b/u,
    /\.implementations(?:\.\w+)? as\b|\.(?:historyValue|observers)\b/u,
  ];

  it('are used in one file only', () => {
    const exempt = new Set([
      'machines/xstate/xstateInternals.ts',
      'actors/observing/inspectFeed.ts', // emits events in XState's inspection format
    ]);
    const others = shipped.filter(({ path }) => !exempt.has(path));
    const visited = shipped.filter(({ path }) => path === 'machines/xstate/xstateInternals.ts');
    for (const name of names) {
      expect(matchingLines(others, name)).toEqual([]);
      expect(matchingLines(visited, name), String(name)).not.toEqual([]);
    }
  });
});

describe('spreading an array into a call overflows the stack if it is large, so', () => {
  /** Returns `path: callee` for each call in `file` that has a spread argument. */
  function spreadCalls({ path, code }: File): string[] {
    const open: number[] = [];
    const callees = new Set<string>();
    for (const { 0: token, index } of code.matchAll(/[()[\]{}]|\.\.\.(?:\w+\??:)?/gu)) {
      if ('([{'.includes(token)) open.push(index);
      else if (')]}'.includes(token)) open.pop();
      else if (token === '...' && code[open.at(-1)!] === '(') {
        const before = code.slice(Math.max(0, open.at(-1)! - 80), open.at(-1));
        const callee = /(\w+)(?:\?\.|<\w+>)?$/u.exec(before)?.[1];
        if (callee !== undefined) callees.add(callee);
      }
    }
    return [...callees].map((callee) => `${path}: ${callee}`);
  }
  const builtIns = /: (push|unshift|min|max|of|concat|assign|fromCharCode|fromCodePoint)$/u;

  it('the check finds such calls, and no array literal or rest parameter', () => {
    const code = 'a.push(1,\n...f(b)); g([...c], { ...d }); function h(...rest: T[]) {}';
    expect(spreadCalls({ ...shipped[0]!, path: 'x', code })).toEqual(['x: push']);
  });

  it('no source spreads into a variadic built-in: see machines/basics/arrays.ts', () => {
    expect(shipped.flatMap(spreadCalls).filter((call) => builtIns.test(call))).toEqual([]);
  });

  it('the product spreads only lists of a small, fixed length', () => {
    const bounded = [
      'actors/store/wal/walSnapshots.ts: splice',
      'services/platform/operations/memory/nodeCgroupLimits.ts: join',
      'sim/clients/clients.ts: readAnswered',
      'sim/groups/simulatedGroups.ts: request',
      'sim/network/connection.ts: draw',
    ];
    const product = shipped.filter(({ path }) =>
      /^(machines|actors|services|diagram|testing|cli|sim|ui)/u.test(path),
    );
    expect(product.flatMap(spreadCalls).sort()).toEqual(bounded);
  });
});

describe('a file', () => {
  it('opens with a doc comment that says what it is for', () => {
    const violations = shipped.filter(({ text }) => !/^(#![^\n]*\n)?\/\*\*\s/u.test(text));
    expect(violations.map(({ path }) => path)).toEqual([]);
  });

  it('has lines of at most 100 columns, except for imports that cannot be wrapped', () => {
    const violations = sources.flatMap(({ path, text }) =>
      text
        .split('\n')
        .flatMap((line, i) =>
          line.length > 100 && !/^(?:import|export (?:type )?\{|\} from) /u.test(line)
            ? `${path}:${i + 1}: ${line.length}`
            : [],
        ),
    );
    expect(violations).toEqual([]);
  });

  it('has no unfinished-work markers and no absolute local paths', () => {
    // The pattern is assembled from parts so that this file does not match it.
    const unfinished = new RegExp(`\\b(${['TO', 'DO|FIX', 'ME|X', 'XX'].join('')})\\b`, 'u');
    // Compressed bytes can spell anything.
    const texts = files.filter(({ path }) => !path.endsWith('.gz'));
    expect(matchingLines(texts, unfinished)).toEqual([]);
    const folders = ['work', 'root', 'tmp', 'home'].join('|');
    expect(matchingLines(texts, new RegExp(`(?<![\\w.])/(${folders})/`, 'u'))).toEqual([]);
  });
});

describe('tests that share a process', () => {
  it('mock no modules, since compiled modules would ignore the mock', () => {
    const testFiles = files.filter(({ path }) => path.endsWith('.test.ts'));
    expect(matchingLines(testFiles, /^\s*vi\.(?:mock|doMock)\(/u)).toEqual([]);
  });
});

describe('tests must pass on a busy machine, so they', () => {
  // A `.jsx` file runs in a browser, which has no `eventually`.
  const tests = files.filter(
    ({ path, isTest }) => isTest && !/\/tidy\.test\.ts$|\.jsx$/u.test(path),
  );
  const isIn = (...paths: readonly string[]) => {
    const pathSet = new Set(paths);
    return ({ path }: File) => pathSet.has(path);
  };
  const except = (isExempt: (file: File) => boolean) => tests.filter((file) => !isExempt(file));

  it('measure no time: benchmarks do that', () => {
    const isExempt = isIn(
      'actors/transport/tcp/nodeTcpClient.e2e.test.ts', // checks a minimum backoff
      'cli/testSupport/checkedLoad.fixture.ts', // checks a minimum wait before a failure
      'tools/docTests/fastify.all.e2e.test.ts', // retries after a cache entry expires
      // checks that machines cannot read the clock
      'services/replicated/log/legacy/nondeterminismGuards.test.ts',
      'services/replicated/sandbox/sandbox.test.ts',
      'properties/evidence/searches/cluster/workloads/steps/nodeValues.ts',
      // A mock provider needs a clock for its rate limit. The test asserts only counts.
      'services/replicated/server/rateLimits.all.e2e.test.ts',
    );
    expect(matchingLines(except(isExempt), /\bperformance\.now\(/u, 'code')).toEqual([]);
  });

  it('use the shared timeouts, and wait for conditions instead of sleeping', () => {
    const isExempt = isIn('testSupport/eventually.ts');
    const forbidden = [
      /\bvi\.wait(?:For|Until)\(/u, // its default timeout is one second
      /^\s*\}, \d+_\d{3}\);$/u, // a per-test timeout
      /\btimeout: ?\d/u,
      /\bawait new Promise\(.*\bsetTimeout\(/u,
    ];
    for (const item of forbidden) expect(matchingLines(except(isExempt), item, 'code')).toEqual([]);
  });

  it('listen on free ports, never on fixed ones', () => {
    const fixed = /\.listen\((?:\{ port: )?[1-9]|'--port(?:=|', ')[1-9]/u;
    expect(matchingLines(tests, fixed)).toEqual([]);
  });

  it('import no other test file, whose tests would then be registered only once', () => {
    const others = tests.filter(({ path }) => !path.startsWith('properties/'));
    expect(matchingLines(others, /from '.*\.test\.js'/u)).toEqual([]);
    expect(matchingLines(tests, /from '\.\/.*\.test\.js'/u)).toEqual([]);
  });
});

describe('each lock file', () => {
  const lock = files.filter(({ path }) => basename(path) === 'package-lock.json');

  it('names no registry', () => {
    expect(matchingLines(lock, /"resolved"|registry\.|npmjs|verdaccio|artifactory/iu)).toEqual([]);
  });
});

/** The code that replays entries from below the floor. A folder ends with a slash. */
const replayingCode: readonly string[] = [
  'actors/applying/applier.ts',
  'actors/capabilities.ts',
  'actors/replayedCapabilities.ts',
  'services/kv/service/entryLimiter.ts',
  'services/kv/store/kvStore.ts',
  ...[
    'admin/findUnfitInstances.ts', // reads old backups
    'leader/deploys/deployment.ts', // a leader seals the end of an old log
    'leader/deploys/versionUse.ts',
    'leader/entryGates.ts',
    'leader/speculation/evaluator.ts',
    'log/instancesSnapshot.ts',
    'log/legacy/',
    'log/results/seals.ts',
    'log/sharding/shardTransfer.ts',
    'log/stepSemanticsOf.ts',
    'model/semanticsVersions.ts',
    'model/state/instanceStore.ts',
    'model/state/storedCharts.ts',
  ].map((path) => `services/replicated/${path}`),
];

it('only the code that replays names a feature level below the floor', () => {
  const names = Object.keys(replayedCapabilities).join('|');
  const mention = new RegExp(
    `replayedCapabilities\\.js|capabilities\\.(?:${names})\\b|supports\\([^;]*?'(?:${names})'`,
    'u',
  );
  const storeFlags = /store\.isBounded|logsResults|hasActorSystems/u;
  const offenders = shipped.filter(
    ({ path, text }) =>
      (mention.test(text) || storeFlags.test(text)) &&
      !replayingCode.some((it) => path.startsWith(it)),
  );
  expect(offenders.map(({ path }) => path)).toEqual([]);
});

it('the replay code of replicated actors is entered through three files', () => {
  const isLegacy = (path: string) => path.startsWith('services/replicated/log/legacy/');
  const others = shipped.filter(({ path }) => !isLegacy(path));
  const names = others.flatMap(localImports).flatMap((it) => (isLegacy(it) ? basename(it) : []));
  expect(new Set(names.map((name) => name.split('.')[0]))).toEqual(
    new Set(['hashSealGate', 'legacy', 'legacySteps']),
  );
});
