/**
 * Builds an earlier release from the Git history, for tests that mix releases.
 *
 * The build is kept in `node_modules/.cache`, and uses the dependencies of this checkout. A shallow
 * clone or an archive has no history, so a test declares `needs(historyOf('0.4.0'))`.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';

const commits = {
  '0.4.0': 'fa191271',
  '0.5.0': '6e51ab7',
  '0.6.0': '5f7fcfcc',
  '0.7.0': '47bd6dd0',
  '0.8.0': '3e1b898b',
} as const;

export type Release = keyof typeof commits;

/** The latest release, against which the next one is qualified. */
export const previousRelease = { version: '0.8.0', featureLevel: 9 } as const;

export interface BuiltRelease {
  /** The checkout. Its `dist` has the package, and its `.build` a module for each source. */
  readonly folder: string;
  /** The script of the command line, to run with Node. */
  readonly mainPath: string;
}

/** The root of the checkout, whether this module runs from its source or from `.build`. */
const root = path.resolve(import.meta.dirname, '../..').replace(/[\\/]\.build$/u, '');
const modules = path.join(root, 'node_modules');
const cache = path.join(modules, '.cache', 'releases');
const run = promisify(execFile);

/** Whether the history of this checkout has the release. */
export function hasRelease(release: Release): boolean {
  return spawnSync('git', ['cat-file', '-e', commits[release]], { cwd: root }).status === 0;
}

/** The history up to a release, as a program that a test needs. */
export function historyOf(release: Release): { name: string; isInstalled: boolean } {
  return { name: `the Git history of ${release}`, isInstalled: hasRelease(release) };
}

/** Returns a built checkout of the release. Several processes may call it at the same time. */
export async function buildRelease(release: Release): Promise<BuiltRelease> {
  const folder = path.join(cache, release);
  if (!existsSync(folder)) await buildInto(folder, release);
  return { folder, mainPath: path.join(folder, 'dist', 'cli', 'main.js') };
}

/** Writes the files of the release that do not match `excluded` into an existing folder. */
export async function extractRelease(
  release: Release,
  folder: string,
  excluded: readonly string[] = [],
): Promise<void> {
  const archive = path.join(folder, 'sources.tar');
  await run('git', ['archive', `--output=${archive}`, commits[release]], { cwd: root });
  const flags = excluded.map((pattern) => `--exclude=${pattern}`);
  await run('tar', ['-xf', archive, ...flags], { cwd: folder });
  await rm(archive);
}

async function buildInto(folder: string, release: Release): Promise<void> {
  // The compiler and the bundler treat any path with `node_modules` as that of a dependency.
  const staging = await mkdtemp(path.join(root, '.release-'));
  try {
    await extractRelease(release, staging, ['*.test.*', '*.md']);
    const link = path.join(staging, 'node_modules');
    await symlink(modules, link, 'junction');
    await skipTypeCheck(path.join(staging, 'tsconfig.build.json'));
    await run(process.execPath, ['tools/buildCheckout.js'], { cwd: staging });
    await rm(link);
    await mkdir(cache, { recursive: true });
    await rename(staging, folder).catch((error: unknown) => {
      if (!existsSync(folder)) throw error;
    });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** The types of a release were checked before it was published. */
async function skipTypeCheck(configFile: string): Promise<void> {
  const config = JSON.parse(await readFile(configFile, 'utf8')) as { compilerOptions: object };
  const unchecked = { noCheck: true, incremental: false, tsBuildInfoFile: null };
  config.compilerOptions = { ...config.compilerOptions, ...unchecked };
  await writeFile(configFile, JSON.stringify(config));
}
