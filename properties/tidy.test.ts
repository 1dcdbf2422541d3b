/** The project's rules of style and structure, as far as a machine can check them. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const notOurs = new Set(['.git', 'node_modules', 'dist', 'data', 'coverage']);

interface File {
  readonly path: string;
  /** The first folder of its path, or nothing for a file of the project folder. */
  readonly folder: string;
  readonly text: string;
  /** The text without comments and without what is in quotes. */
  readonly code: string;
  /** Whether it exists for tests only. */
  readonly isTest: boolean;
}

/**
 * Comments, and what stands in quotes of each kind; a quote in a regular expression ends with its
 * line.
 */
const notCode = new RegExp(
  [
    /\/\*[\s\S]*?\*\//u,
    /\/\/[^\n]*/u,
    /'(?:\\.|[^'\\\n])*'/u,
    /"(?:\\.|[^"\\\n])*"/u,
    /`(?:\\.|\$\{[^}]*\}|[^`\\])*`/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

const files = filesBelow(root).map((path): File => {
  const text = readFileSync(join(root, path), 'utf8');
  const isTest =
    /\.(test|contract|fixture)\.[jt]s$/u.test(path) || path.startsWith('properties/support/');
  return { path, folder: folderOf(path), text, code: codeOf(text), isTest };
});
const sources = files.filter(({ path }) => /\.(ts|js)$/u.test(path) && !path.endsWith('.d.ts'));
const shipped = sources.filter(({ isTest }) => !isTest);
const byPath = new Map(sources.map((source) => [source.path, source]));

function folderOf(path: string): string {
  return path.includes('/') ? path.slice(0, path.indexOf('/')) : '';
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (notOurs.has(entry.name)) return [];
    return entry.isDirectory() ? filesBelow(path) : [relative(root, path)];
  });
}

function codeOf(text: string): string {
  return text.replaceAll(notCode, (part) => part.replaceAll(/[^\n]/gu, ' '));
}

/** A line for each place in `files` where `pattern` matches. */
function places(where: readonly File[], pattern: RegExp, part: 'text' | 'code' = 'text'): string[] {
  return where.flatMap((file) =>
    file[part]
      .split('\n')
      .flatMap((line, i) => (pattern.test(line) ? `${file.path}:${i + 1}: ${line.trim()}` : [])),
  );
}

describe('imports', () => {
  /** From each folder, the folders and packages that it may import besides itself. */
  const parts = ['machines', 'actors', 'services', 'testing', 'sim', 'properties'];
  const allowed: Readonly<Record<string, readonly string[]>> = {
    machines: ['xstate'],
    actors: ['machines', 'rxjs'],
    services: ['machines', 'actors', 'xstate'],
    sim: ['machines', 'actors', 'rxjs'],
    diagram: ['machines', 'xstate', 'elkjs'],
    testing: [...parts, 'rxjs', 'xstate', 'fast-check'],
    properties: ['machines', 'actors', 'services', 'sim', 'diagram', 'xstate', 'fast-check'],
    examples: ['raftchart', 'xstate', 'fast-check', 'fastify'],
    exports: [...parts, 'diagram'],
    fixtures: ['raftchart', 'xstate', 'ioredis', 'exports', ''],
    bench: [...parts, 'ioredis', 'xstate'],
    cli: [...parts, 'diagram', 'commander'],
    tools: [...parts, 'cli', 'diagram', 'commander', '@microsoft/api-extractor'],
    '': ['machines', 'actors', 'services', 'tools', 'vitest'],
  };
  /** What is there for tests, and may be imported by tests of any folder. */
  const forTests = ['vitest', 'fast-check', '@fast-check/vitest', 'xstate', 'rxjs'];
  const caches = ['keyv', '@keyv/redis', 'cache-manager', 'connect-redis'];
  const clients = ['redis', 'ioredis', ...caches, 'vite', 'playwright-core'];
  const testFolders = [...parts, 'cli', 'tools'];

  function importsOf({ path, text }: File): string[] {
    const statements = text.matchAll(/^(?:(?:import|export)\b[^;'"]*? from|import) '([^']+)'/gmu);
    return [...statements].flatMap(([, name = '']) => {
      if (name.startsWith('node:')) return [];
      if (name.startsWith('.')) return folderOf(join(path, '..', name));
      return name.split('/', name.startsWith('@') ? 2 : 1).join('/');
    });
  }

  it('go one way', () => {
    const wrong = sources.flatMap((file) => {
      const may = new Set([file.folder, ...(allowed[file.folder] ?? [])]);
      if (file.isTest) for (const name of [...forTests, ...clients, ...testFolders]) may.add(name);
      const found = importsOf(file).filter((name) => !may.has(name));
      return found.map((name) => `${file.path} imports ${name || 'a file of the project folder'}`);
    });
    expect(wrong).toEqual([]);
  });

  it('go one way within the actors, too', () => {
    const below: Readonly<Record<string, readonly string[]>> = {
      wire: [],
      store: ['wire'],
      time: [''],
      observing: [''],
      pending: ['applying', 'time', ''],
      durability: ['store', 'time', ''],
      applying: ['pending', 'wire', 'snapshots', 'transport', 'time', ''],
      snapshots: ['wire', 'store', 'applying', 'observing', 'time', ''],
      transport: ['pending', 'wire', 'applying', 'observing', 'time', ''],
      client: ['pending', 'transport', 'applying', 'time', ''],
      routing: ['pending', 'transport', 'applying', 'time', ''],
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
    };
    const wrong = shipped.flatMap(({ path, text }) => {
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
        .filter((other) => other !== folder && !below[folder]!.includes(other))
        .map((other) => [path, other]);
    });
    expect(wrong).toEqual([]);
  });

  it('of what ships are never of tests', () => {
    expect(
      places(shipped, /from '.*(\.(test|contract|fixture)\.js|properties\/support\/)/u),
    ).toEqual([]);
  });

  it('never lead back to where they began', () => {
    const open = new Set<string>();
    const known = new Set<string>();
    const circles: string[] = [];
    const follow = ({ path, text }: File): void => {
      if (open.has(path)) {
        const way = [...open];
        circles.push([...way.slice(way.indexOf(path)), path].join(' > '));
      }
      if (known.has(path)) return;
      known.add(path);
      open.add(path);
      for (const [, name = ''] of text.matchAll(
        /^(?:import|export)\b[^;'"]*? from '(\.[^']+)'/gmu,
      )) {
        const source = byPath.get(join(path, '..', name).replace(/\.js$/u, '.ts'));
        if (source !== undefined) follow(source);
      }
      open.delete(path);
    };
    for (const source of sources) follow(source);
    expect(circles).toEqual([]);
  });

  /** The files and packages that are read before the program in this one does anything. */
  function readFor(path: string, found = new Set<string>()): Set<string> {
    const file = sources.find((one) => one.path === path);
    const statements = file?.text.matchAll(
      /^(?:import|export) (?!type\b)(?:[^;'"]*? from )?'([^']+)'/gmu,
    );
    for (const [, name = ''] of statements ?? []) {
      const next = name.startsWith('.') ? join(path, '..', name).replace(/\.js$/u, '.ts') : name;
      if (found.has(next)) continue;
      found.add(next);
      readFor(next, found);
    }
    return found;
  }

  it('of what is to be there at once are few', () => {
    // Every command begins with the first, and every task of MapReduce waits for the second.
    for (const path of ['cli/program.ts', 'services/mapReduce/node/nodeTaskProgram.ts']) {
      const names = [...readFor(path)];
      expect(names.length, path).toBeGreaterThan(20);
      expect(names.length, path).toBeLessThan(60);
      expect(names.filter((name) => /^(?:xstate|rxjs)/u.test(name))).toEqual([]);
    }
    expect([...readFor('actors/server.ts')]).not.toContain('rxjs');
  });

  it('of the platform are only in files that are named for it', () => {
    const portable = shipped.filter(
      ({ path, folder }) =>
        !['cli', 'tools', 'bench', 'examples', 'fixtures', ''].includes(folder) &&
        !basename(path).startsWith('node') &&
        path !== 'exports/node.ts',
    );
    expect(places(portable, /from 'node:/u)).toEqual([]);
  });
});

describe('time, chance and the world', () => {
  const names = [
    'Date|performance|setTimeout|setInterval|setImmediate|clearTimeout|queueMicrotask',
    // Those of Math that engines compute differently are as bad as chance.
    'crypto|Math\\.(?:random|log\\w*|exp\\w*|pow|sin|cos|tan)',
    'console|process|Buffer|fetch|require|globalThis',
  ];
  const platform = new RegExp(`(?<![.\\w#])(?:${names.join('|')})\\b(?!:)`, 'u');
  /** The ports through which a server meets them. */
  const ports = new Set([
    'actors/time/clock.ts',
    'actors/time/cpuLoad.ts',
    'actors/random.ts',
    'services/replicated/validation/platformTraps.ts',
  ]);

  it('do not exist in machines and sim', () => {
    const pure = shipped.filter(({ folder }) => folder === 'machines' || folder === 'sim');
    expect(places(pure, platform, 'code')).toEqual([]);
  });

  it('are elsewhere only in the ports to them, and in files named for the platform', () => {
    const portable = shipped.filter(
      ({ path, folder }) =>
        ['actors', 'services', 'properties', 'diagram', 'exports'].includes(folder) &&
        !basename(path).startsWith('node') &&
        !ports.has(path),
    );
    expect(places(portable, platform, 'code')).toEqual([]);
  });
});

describe('the inside of XState', () => {
  const names = [
    /\b_(?:nodes|transitions)\b/u,
    // Where it is no comment.
    /^(?! *\*).*['"`]xstate\.(?:after|invoke|promise)\./u,
    /['"`]xstate\.(?:assign|cancel|emit|enqueueActions|log|raise|sendTo|spawnChild|stopChild)\b/u,
    /\.implementations(?:\.\w+)? as\b|\.(?:historyValue|observers)\b/u,
  ];

  it('is known in one file alone', () => {
    const knowing = new Set([
      'machines/xstateInternals.ts',
      'actors/observing/inspectFeed.ts', // tells inspectors what XState tells them
    ]);
    const others = shipped.filter(({ path }) => !knowing.has(path));
    const known = shipped.filter(({ path }) => path === 'machines/xstateInternals.ts');
    for (const name of names) {
      expect(places(others, name)).toEqual([]);
      expect(places(known, name), String(name)).not.toEqual([]);
    }
  });
});

describe('a file', () => {
  it('opens with a doc comment that says what it is for', () => {
    const wrong = shipped.filter(({ text }) => !/^(#![^\n]*\n)?\/\*\*\s/u.test(text));
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it('has lines of at most 100 columns', () => {
    const wrong = sources.flatMap(({ path, text }) =>
      text
        .split('\n')
        .flatMap((line, i) => (line.length > 100 ? `${path}:${i + 1}: ${line.length}` : [])),
    );
    expect(wrong).toEqual([]);
  });

  it('leaves nothing to be done, and names no machine of ours', () => {
    // Put together here, or this file would be the first to break the rule.
    const unfinished = new RegExp(`\\b(${['TO', 'DO|FIX', 'ME|X', 'XX'].join('')})\\b`, 'u');
    expect(places(files, unfinished)).toEqual([]);
    const folders = ['work', 'root', 'tmp', 'home'].join('|');
    expect(places(files, new RegExp(`(?<![\\w.])/(${folders})/`, 'u'))).toEqual([]);
  });
});

describe('tests that share their modules with those of other files', () => {
  it('stand in for none of them: what is compiled would not notice', () => {
    const sharing = files.filter(({ path }) => path.endsWith('.test.ts'));
    expect(places(sharing, /^\s*vi\.(?:mock|doMock)\(/u)).toEqual([]);
  });
});

describe('tests, which pass on a busy machine, too,', () => {
  const tests = files.filter(({ path, isTest }) => isTest && path !== 'properties/tidy.test.ts');
  const isIn = (...paths: readonly string[]) => {
    const some = new Set(paths);
    return ({ path }: File) => some.has(path);
  };
  const except = (isFine: (file: File) => boolean) => tests.filter((file) => !isFine(file));

  it('measure no time: benchmarks do that', () => {
    const isFine = isIn(
      'actors/transport/tcp/nodeTcpClient.e2e.test.ts', // a pause that may not be too short
      'examples/fastify.e2e.test.ts', // what is known for too long is asked again
      'services/replicated/validation/platformTraps.test.ts', // a machine may not ask
    );
    expect(places(except(isFine), /\bperformance\.now\(/u, 'code')).toEqual([]);
  });

  it('have the patience of all, and wait for what is to happen, not for so long', () => {
    const isFine = isIn('properties/support/eventually.ts');
    const own = [
      /\bvi\.wait(?:For|Until)\(/u, // a second, by default
      /^\s*\}, \d+_\d{3}\);$/u, // the time-out of a test
      /\btimeout: ?\d/u,
      /\bawait new Promise\(.*\bsetTimeout\(/u,
    ];
    for (const one of own) expect(places(except(isFine), one, 'code')).toEqual([]);
  });

  it('listen on ports that nobody else has', () => {
    const fixed = /\.listen\((?:\{ port: )?[1-9]|'--port(?:=|', ')[1-9]/u;
    expect(places(tests, fixed)).toEqual([]);
  });

  it('import no others that run in the same process: those would have no tests left', () => {
    const others = tests.filter(({ path }) => !path.startsWith('properties/'));
    expect(places(others, /from '.*\.test\.js'/u)).toEqual([]);
    expect(places(tests, /from '\.\/.*\.test\.js'/u)).toEqual([]);
  });
});

describe('the lock file', () => {
  const lock = files.filter(({ path }) => path === 'package-lock.json');

  it('names no registry', () => {
    expect(places(lock, /"resolved"|registry\.|npmjs|verdaccio|artifactory/iu)).toEqual([]);
  });
});
