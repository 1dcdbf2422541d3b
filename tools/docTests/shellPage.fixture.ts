/**
 * Runs the commands of one manual page in a shell, as a reader would. Commands run as written, with
 * these substitutions:
 *
 * - searches use fewer runs, futures and seconds
 * - `10.0.0.N` becomes a loopback address, and `/var/lib/raftchart` a temporary folder
 * - a command for `s1` also runs for `s2` and `s3`
 * - `npm test` runs one test file
 * - `npm install` does nothing, because the packages are linked, and `npm pack` builds nothing
 */
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import {
  type CommandRun,
  mainPath,
  TempWorkspace,
} from '../../cli/testSupport/commandRun.fixture.js';
import { type Block, documentBlocks } from './documentBlocks.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const ids = ['s1', 's2', 's3'] as const;
/** The server that the manual adds to the cluster. */
const joiningId = 's4';

/** Long-running commands, each with the output that shows that it is ready. */
const longRunning: readonly (readonly [RegExp, RegExp])[] = [
  [/^npm ci && npm start$/u, /leads .*in term/u],
  [/^(?:npm|npx raftchart|raftchart) start(?: --groups \d| --http \S+)?$/u, /leads .*in term/u],
  [/^node server\.js /u, / is up/u],
  [/^(?:npx )?raftchart (?:mapreduce )?serve /u, /: up; /u],
  [/^npx raftchart worker /u, /runs the activities/u],
  [/^npx raftchart dev /u, /web handler: /u],
  [/^(?:npx )?raftchart mapreduce worker /u, /Ctrl-C stops/u],
  [/^raftchart status --watch/u, /\bs3\b/u],
];

export class ShellPage {
  readonly #place = new TempWorkspace();
  readonly #running: (readonly [string, CommandRun])[] = [];
  readonly #env: NodeJS.ProcessEnv;

  /** Creates an empty project with the files that `page` tells the reader to save. */
  constructor(page: string) {
    const bin = this.#pathOf('bin');
    mkdirSync(bin);
    const script = (name: string, text: string) => {
      writeFileSync(path.join(bin, name), `#!/bin/sh\n${text}\n`);
      chmodSync(path.join(bin, name), 0o755);
    };
    script('raftchart', `exec '${process.execPath}' '${mainPath}' "$@"`);
    script('npx', 'exec "$@"');
    const paths = [bin, path.join(root, 'node_modules/.bin'), process.env['PATH']];
    this.#env = { PATH: paths.join(':'), RAFTCHART: root };
    const blocks = documentBlocks().filter((block) => block.page === page);
    // Each file begins with its first version.
    for (const { file, text } of blocks.toReversed()) {
      if (file === undefined) continue;
      mkdirSync(path.dirname(this.#pathOf(file)), { recursive: true });
      writeFileSync(this.#pathOf(file), `${text}\n`);
    }
    this.#writeCertificates();
    this.#install();
  }

  /**
   * Runs a command and returns its output: after it exits, or once it is ready if it keeps running.
   * Rejects with the output if the exit code is not 0.
   */
  async type(line: string): Promise<string> {
    // Each command has a shell of its own, which must inherit the earlier exports.
    const [, variable, value] = /^export (\w+)='(.*)'$/u.exec(line) ?? [];
    if (variable !== undefined) this.#env[variable] = value;
    const lines = /\bs1\b(?!=)/u.test(line)
      ? ids.map((id) => commandForServer(line, id))
      : [adaptCommand(line)];
    const readyPattern = longRunning.find(([pattern]) => pattern.test(line))?.[1];
    const runs = lines.map((command) => {
      // `exec` replaces the shell, so signals and the exit code are those of the command.
      const typed =
        readyPattern === undefined ? command : command.replace(/^(?:.* && )?/u, '$&exec ');
      return [command, this.#place.runLine(typed, this.#env)] as const;
    });
    for (const [command, run] of runs) {
      if (readyPattern !== undefined) {
        await run.printed(readyPattern);
        if (!line.includes('--watch')) this.#running.push([line, run]);
        else await stop(command, run);
        continue;
      }
      const code = await run.ended;
      if (code !== 0) throw new Error(`${command}: ended with ${code}: ${run.stdout}${run.stderr}`);
    }
    return runs.map(([, { stdout }]) => stdout).join('');
  }

  /** Replaces a file or applies a `diff` to it, and waits until a running `dev` has reloaded. */
  async edit({ file, language, text }: Block): Promise<void> {
    const target = this.#pathOf(file!);
    const old = readFileSync(target, 'utf8');
    const side = (otherSide: RegExp) =>
      `${text}\n`.replaceAll(otherSide, '').replaceAll(/^./gmu, '');
    const edited =
      language === 'diff' ? old.replace(side(/^\+.*\n/gmu), side(/^-.*\n/gmu)) : `${text}\n`;
    if (edited === old) throw new Error(`the edit does not change ${file}`);
    const dev = this.#running.find(([line]) => line.includes('raftchart dev '))?.[1];
    const reloaded = new RegExp(`^[^]{${dev?.stdout.length ?? 0},}reloaded `, 'u');
    writeFileSync(target, edited);
    await dev?.printed(reloaded);
  }

  /** Copies the repository into the folder, like a fresh clone. */
  checkOut(): void {
    // Other tests create and remove hidden folders meanwhile.
    const excluded = /^(?:node_modules|data|reports|\.(?!(?:build|ci|gitignore|npmrc)$).*)$/u;
    for (const name of readdirSync(root)) {
      if (excluded.test(name)) continue;
      cpSync(path.join(root, name), this.#pathOf(name), {
        recursive: true,
        preserveTimestamps: true,
        filter: (source) => !/\/tools\/\w+\/(?:node_modules|\.build)$/u.test(source),
      });
    }
    // Mark the build as current, although the copied folders have new timestamps.
    writeFileSync(this.#pathOf('.build/.built'), String(Date.now() + 1));
  }

  /** Sends Ctrl-C to the running commands, newest first. Rejects if one exits with an error. */
  async leave(): Promise<void> {
    try {
      for (const [line, run] of this.#running.toReversed()) await stop(line, run);
    } finally {
      await this.#place.remove();
    }
  }

  #pathOf(name: string): string {
    return path.join(this.#place.folder, name);
  }

  #writeCertificates(): void {
    const servers = createAuthority('servers');
    writeFileSync(this.#pathOf('ca.pem'), servers.cert);
    for (const id of [...ids, joiningId]) {
      const { cert, key } = servers.issue({ uris: [`raftchart://north/${id}`] });
      writeFileSync(this.#pathOf(`${id}.pem`), cert);
      writeFileSync(this.#pathOf(`${id}.key`), key);
    }
  }

  /** Links the project and its dependencies into `node_modules`, as if they were installed. */
  #install(): void {
    const modules = this.#pathOf('node_modules');
    mkdirSync(modules);
    for (const name of readdirSync(path.join(root, 'node_modules'))) {
      if (name !== 'raftchart')
        symlinkSync(path.join(root, 'node_modules', name), path.join(modules, name));
    }
    symlinkSync(root, path.join(modules, 'raftchart'));
  }
}

async function stop(line: string, run: CommandRun): Promise<void> {
  run.signalGroup('SIGINT');
  const code = await run.ended;
  // npm exits with the signal itself after its child has exited.
  if (code === 0 || (line.startsWith('npm ') && code === 'SIGINT')) return;
  throw new Error(`${line}: ended with ${code}: ${run.stdout}${run.stderr}`);
}

function adaptCommand(line: string): string {
  return line
    .replaceAll('10.0.0.', '127.0.1.')
    .replace('/var/lib/raftchart', `./${joiningId}-of-north`)
    .replace(/^npm install .*/u, 'true')
    .replace('npm pack', '$& --dry-run --ignore-scripts')
    .replace('npm ci', 'npm ci --dry-run --offline')
    .replace(/npm test$/u, '$& -- machines/state/quorum.test.ts')
    .replace(/--runs \d+/u, '--runs 4')
    .replace(/simulate --groups \d --runs 4$/u, '$& --seed 777')
    .replace(/--futures \d+/u, '--futures 2')
    .replace(/--seconds \d+/u, '--seconds 2')
    .replace(/explore --servers 3$/u, '$& --seconds 2');
}

/** Rewrites a command for `s1` to apply to the server `id`. */
function commandForServer(line: string, id: string): string {
  const rewritten = line
    .replaceAll(/\bs1\b(?!=)/gu, id)
    .replaceAll(/(?<=--(?:redis|http) 10\.0\.0\.)1/gu, id.slice(1))
    .replaceAll(/(?<=--(?:admin|http) 127\.0\.0\.1:7\d0)1/gu, id.slice(1))
    .replace('/var/lib/raftchart', `./${id}-of-north`);
  return adaptCommand(rewritten);
}
