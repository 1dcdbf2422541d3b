/**
 * A user's library that exports what our functions return must compile with `declaration: true`.
 * The compiler then has to name each inferred type, which it can only do through an entry point.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../actors/testSupport/nodeBuiltins.fixture.js';

const root = path.resolve(import.meta.dirname, '../..');

/**
 * The tuples keep an `any` from swallowing the other members of a union. The members of a
 * statechart and of a test model belong to XState, and only a server calls those of a state
 * machine. `result` narrows a snapshot to a type that XState does not export. The other members
 * that are left out are marked `@internal`.
 */
const helpers = `
type Result<F> = F extends (...args: any) => infer R ? Awaited<R>
  : F extends new (...args: any) => infer R ? R : F;
type Keys<T> = Exclude<keyof T & string, 'result' | 'versionCode' | 'createWorker' | 'timeline'>;
type Members<T> = 0 extends 1 & T ? never
  : T extends readonly (infer Item)[] | AsyncIterable<infer Item> ? [Item]
  : T extends { root: object; transition: unknown } | { testPath: unknown } ? never
  : T extends { apply: unknown; restore: unknown } ? never
  : T extends object ? { [K in Keys<T>]-?: [Result<T[K]>] }[Keys<T>] : never;
declare function resultOf<F>(value: F): [Result<F>];
declare function membersOf<T extends [unknown]>(values: T): Members<T[0]>;
`;

/** Calls whose results depend on the user's machines. */
const typedCalls = `
import { createCluster, replicate, typedSendToInstance } from "raftchart";
import { connect } from "raftchart/client";
import * as recipes from "raftchart/recipes";
import { createTestCluster } from "raftchart/testing";
import { createWebClient } from "raftchart/web";
import { createMachine } from 'xstate';

export const send = typedSendToInstance<{ stock: { type: 'reserve' } }>();
export const order = createMachine({
  types: { input: {} as { cents: number } },
  entry: send('stock', 'lamp', { type: 'reserve' }),
});
const { lock, cron, queue, map, counter, election } = recipes;
export const machines = replicate({ order, lock, cron, queue, map, counter, election });
export const cluster = await createCluster({ stateMachine: machines, servers: 3 });
export const testCluster = createTestCluster({ stateMachine: machines });
export const client = await connect<typeof machines>('host:1');
export const logic = machines.actor(cluster, 'order', '7');
export const remote = client.actor('order', '7');
export const page = createWebClient<typeof machines>('/').actor('order', '7');
export const lists = [await machines.list(cluster), await client.list()] as const;
${helpers}
export const results = [
  membersOf(resultOf(logic)), membersOf(resultOf(remote)), membersOf(resultOf(page)),
  membersOf(resultOf(client)), membersOf(resultOf(testCluster)),
] as const;
`;

/** Exports the result of each value, and the members of that result. */
function libraryOf(entry: string, names: readonly string[]): string {
  const lines = names.flatMap((name) => [
    `export const ${name}0 = resultOf(ours.${name});`,
    `export const ${name}1 = membersOf(${name}0);`,
  ]);
  return `import * as ours from '${entry}';\n${helpers}${lines.join('\n')}`;
}

it('a library can export the results of every exported value', async () => {
  const folder = temporaryFolder();
  const modules = path.join(folder, 'node_modules');
  mkdirSync(path.join(modules, 'raftchart'), { recursive: true });
  // Through a link, the compiler could name any file of the package by a relative path.
  for (const name of ['package.json', 'dist'])
    cpSync(path.join(root, name), path.join(modules, 'raftchart', name), { recursive: true });
  for (const name of ['xstate', 'rxjs', '@types', 'undici-types'])
    symlinkSync(path.join(root, 'node_modules', name), path.join(modules, name), 'junction');

  const { exports } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
  };
  const files = new Map([['typedCalls.mts', typedCalls]]);
  for (const [entry, target] of Object.entries(exports)) {
    if (typeof target === 'string') continue;
    const names = Object.keys(await import(path.join(root, target.default)));
    const name = entry.replace('.', 'raftchart');
    files.set(`${name.replaceAll('/', '-')}.mts`, libraryOf(name, names));
  }

  const flags =
    '--declaration --emitDeclarationOnly --outDir out --strict --skipLibCheck --preserveSymlinks ' +
    '--ignoreConfig --target esnext --module nodenext --types node';
  const compiler = path.join(root, 'node_modules/typescript/bin/tsc');
  // Each file is a program of its own, so that it finds no name in another file's entry point.
  const failures = [...files].flatMap(([name, text]) => {
    writeFileSync(path.join(folder, name), text);
    const args = [compiler, ...flags.split(' '), name];
    const { stdout, status } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
    return status === 0 ? [] : `${name}: ${stdout}`;
  });
  expect(failures).toEqual([]);
});
