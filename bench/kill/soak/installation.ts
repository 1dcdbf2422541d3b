/** Installs the packed package and the previous release, each in a project of its own. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildRelease, hasRelease, previousRelease } from '../../harness/release.js';

/** A project below the checkout, whose `node_modules` provide the package's dependencies. */
export interface Installation {
  readonly version: string;
  readonly folder: string;
  readonly packageFolder: string;
  readonly mainPath: string;
}

export type Installations = Readonly<Record<'previous' | 'candidate', Installation>>;

export async function installReleases(folder: string): Promise<Installations> {
  const { version } = previousRelease;
  if (!hasRelease(version)) throw new Error(`the Git history lacks release ${version}`);
  const built = await buildRelease(version);
  const previous = install(join(folder, 'previous'), (target) => {
    for (const path of ['package.json', 'dist', 'cli/raftchart.js', 'examples/billing'])
      cpSync(join(built.folder, path), join(target, path), { recursive: true });
  });
  const candidate = install(join(folder, 'candidate'), (target) => {
    const cwd = fileURLToPath(new URL('../../../..', import.meta.url));
    // `prepack` would delete the build that is running.
    const flags = ['--ignore-scripts', '--silent', `--pack-destination=${folder}`];
    execFileSync('npm', ['pack', ...flags], { cwd });
    const tarball = readdirSync(folder).find((name) => name.endsWith('.tgz'))!;
    execFileSync('tar', ['-xf', join(folder, tarball), '--strip-components=1', '-C', target]);
  });
  return { previous, candidate };
}

function install(folder: string, unpack: (target: string) => void): Installation {
  const packageFolder = join(folder, 'node_modules', 'raftchart');
  mkdirSync(packageFolder, { recursive: true });
  // Without a manifest, the name `raftchart` would refer to the checkout.
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  unpack(packageFolder);
  const { version } = JSON.parse(readFileSync(join(packageFolder, 'package.json'), 'utf8'));
  return { version, folder, packageFolder, mainPath: join(packageFolder, 'cli', 'raftchart.js') };
}
