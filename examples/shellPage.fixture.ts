/**
 * A document's commands, typed one after the other by a reader who has nothing but a shell: for a
 * test. What a line says is what runs, but for what a test cannot wait for or does not own:
 *
 * - runs, futures and seconds of a search are fewer
 * - `10.0.0.N` is an address of this machine, and `/var/lib/raftchart` a folder of the test's own
 * - what is said of `s1` is done for `s2` and `s3`, too
 * - of all tests one file is run
 */
import { chmodSync, cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { authority } from '../actors/transport/tcp/nodeTlsCertificates.fixture.js';
import { type CommandRun, mainPath, Workplace } from '../cli/commandRun.fixture.js';
import { documentBlocks } from './documentBlocks.fixture.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const ids = ['s1', 's2', 's3'] as const;
/** Added to them later. */
const newcomer = 's4';

/** What goes on until it is told to stop, and what it says once it is there. */
const staying: readonly (readonly [RegExp, RegExp])[] = [
  [/^(?:npm ci && npm|npx raftchart|raftchart) start(?: --groups \d)?$/u, /leads .*in term/u],
  [/^node server\.js /u, / is up/u],
  [/^raftchart (?:mapreduce )?serve /u, /: up; /u],
  [/^raftchart mapreduce worker /u, /Ctrl-C stops/u],
  [/^raftchart status --watch/u, /\bs3\b/u],
];

export class ShellPage {
  readonly #place = new Workplace();
  readonly #running: (readonly [string, CommandRun])[] = [];
  readonly #env: NodeJS.ProcessEnv;

  constructor() {
    const bin = this.#at('bin');
    mkdirSync(bin);
    const script = (name: string, text: string) => {
      writeFileSync(path.join(bin, name), `#!/bin/sh\n${text}\n`);
      chmodSync(path.join(bin, name), 0o755);
    };
    script('raftchart', `exec '${process.execPath}' '${mainPath}' "$@"`);
    script('npx', 'exec "$@"');
    const paths = [bin, path.join(root, 'node_modules/.bin'), process.env['PATH']];
    this.#env = { PATH: paths.join(':'), RAFTCHART: root };
    for (const { file, text } of documentBlocks()) {
      if (file !== undefined) writeFileSync(this.#at(file), `${text}\n`);
    }
    this.#certify();
    this.#install();
  }

  /**
   * Answers what the line prints, once it is done; where it stays, once it is there. Rejects if it
   * ends otherwise than with exit code 0, and with what it said then.
   */
  async type(line: string): Promise<string> {
    const lines = /\bs1\b(?!=)/u.test(line) ? ids.map((id) => lineOf(line, id)) : [adapted(line)];
    const isUp = staying.find(([pattern]) => pattern.test(line))?.[1];
    const runs = lines.map((one) => {
      // In place of its shell, so that what ends it is what it says itself.
      const typed = isUp === undefined ? one : one.replace(/^(?:.* && )?/u, '$&exec ');
      return [one, this.#place.runLine(typed, this.#env)] as const;
    });
    for (const [one, run] of runs) {
      if (isUp !== undefined) {
        await run.printed(isUp);
        if (!line.includes('--watch')) this.#running.push([line, run]);
        else await stop(one, run);
        continue;
      }
      const code = await run.ended;
      if (code !== 0) throw new Error(`${one}: ended with ${code}: ${run.stdout}${run.stderr}`);
    }
    return runs.map(([, { stdout }]) => stdout).join('');
  }

  /** Makes the folder a checkout, as it is when somebody has cloned it. */
  checkOut(): void {
    const others = new Set(['node_modules', '.git', 'data']);
    for (const name of readdirSync(root)) {
      if (others.has(name) || name.startsWith('.documents-')) continue;
      cpSync(path.join(root, name), this.#at(name), { recursive: true, preserveTimestamps: true });
    }
    // What is built is that of these sources, though all of them are new here.
    writeFileSync(this.#at('dist/.built'), String(Date.now() + 1));
  }

  /** Ctrl-C for all that is still there, the latest first. Rejects if one does not end well. */
  async leave(): Promise<void> {
    try {
      for (const [line, run] of this.#running.toReversed()) await stop(line, run);
    } finally {
      await this.#place.remove();
    }
  }

  #at(name: string): string {
    return path.join(this.#place.folder, name);
  }

  #certify(): void {
    const servers = authority('servers');
    writeFileSync(this.#at('ca.pem'), servers.cert);
    for (const id of [...ids, newcomer]) {
      const { cert, key } = servers.issue({ uris: [`raftchart://north/${id}`] });
      writeFileSync(this.#at(`${id}.pem`), cert);
      writeFileSync(this.#at(`${id}.key`), key);
    }
  }

  /** The packages of the project, and the project itself, as in a folder that depends on it. */
  #install(): void {
    const modules = this.#at('node_modules');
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
  // npm ends by the signal itself, once what it started has ended.
  if (code === 0 || (line.startsWith('npm ') && code === 'SIGINT')) return;
  throw new Error(`${line}: ended with ${code}: ${run.stdout}${run.stderr}`);
}

function adapted(line: string): string {
  return line
    .replaceAll('10.0.0.', '127.0.1.')
    .replace('/var/lib/raftchart', `./${newcomer}-of-north`)
    .replace('npm ci', 'npm ci --dry-run --offline')
    .replace(/npm test$/u, '$& -- machines/quorum.test.ts')
    .replace(/--runs \d+/u, '--runs 4')
    .replace(/--futures \d+/u, '--futures 2')
    .replace(/--seconds \d+/u, '--seconds 2')
    .replace(/explore --servers 3$/u, '$& --seconds 2');
}

/** The same for another server. */
function lineOf(line: string, id: string): string {
  const own = line
    .replaceAll(/\bs1\b(?!=)/gu, id)
    .replace('--redis 10.0.0.1', `--redis 10.0.0.${id.slice(1)}`)
    .replace('/var/lib/raftchart', `./${id}-of-north`);
  return adapted(own);
}
