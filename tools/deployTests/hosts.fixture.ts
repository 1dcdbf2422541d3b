/** Runs containers and machines as plain processes, each with a loopback address and a folder. */
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { ManagedProcess } from '../../cli/managedProcess.js';
import { mainPath } from '../../cli/testSupport/commandRun.fixture.js';
import { deployPath, folders, type HostSpec } from './deployFiles.fixture.js';
import { poll } from './poll.fixture.js';

const preloadUrl = new URL('hostNetwork.fixture.js', import.meta.url).href;

export class Network {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  readonly hostsFile = path.join(this.folder, 'hosts.json');
  /** The first three bytes of all addresses. They are random, so that tests can run together. */
  readonly subnet = `127.${randomInt(2, 255)}.${randomInt(256)}.`;
  /** The hosts that are not servers. */
  readonly clients: readonly Host[];
  readonly hosts: readonly Host[];
  readonly processes: ManagedProcess[] = [];
  #lastAddress = 0;

  constructor(specs: readonly HostSpec[], clients: readonly HostSpec[] = []) {
    symlinkSync(process.execPath, path.join(this.folder, 'node'));
    const launcher = `#!/bin/sh\nexec node '${mainPath}' "$@"\n`;
    writeFileSync(path.join(this.folder, 'raftchart'), launcher, { mode: 0o755 });
    symlinkSync(deployPath('../node_modules/.bin/jiti'), path.join(this.folder, 'jiti'));
    this.hosts = specs.map((spec) => new Host(spec, this, this.#nextIp()));
    this.clients = clients.map((spec) => new Host(spec, this, this.#nextIp()));
    this.#publishNames();
  }

  host(name: string): Host {
    return [...this.hosts, ...this.clients].find(({ spec }) => spec.names.includes(name))!;
  }

  assignNewIp(host: Host): void {
    host.ip = this.#nextIp();
    this.#publishNames();
  }

  async remove(): Promise<void> {
    await Promise.all(this.processes.map((child) => child.kill()));
    rmSync(this.folder, { recursive: true, force: true });
  }

  #nextIp(): string {
    return `${this.subnet}${++this.#lastAddress}`;
  }

  #publishNames(): void {
    const entries = [...this.hosts, ...this.clients].flatMap(({ spec, ip }) =>
      spec.names.map((name) => [name, ip]),
    );
    writeFileSync(`${this.hostsFile}.new`, JSON.stringify(Object.fromEntries(entries)));
    renameSync(`${this.hostsFile}.new`, this.hostsFile);
  }
}

export class Host {
  readonly spec: HostSpec;
  ip: string;
  /** The process of the host's own command line. */
  main!: ManagedProcess;
  readonly #network: Network;

  constructor(spec: HostSpec, network: Network, ip: string) {
    this.spec = spec;
    this.#network = network;
    this.ip = ip;
    this.replaceVolume();
    for (const [name, text] of Object.entries(spec.files ?? {})) this.writeFile(name, text);
  }

  writeFile(hostPath: string, text: string): void {
    mkdirSync(path.dirname(this.pathOf(hostPath)), { recursive: true });
    writeFileSync(this.pathOf(hostPath), text);
  }

  /** Returns where a path of the host is on this machine. */
  pathOf(hostPath: string): string {
    return path.join(this.#network.folder, this.spec.names[0]!.replaceAll('.', '-'), hostPath);
  }

  replaceVolume(): void {
    rmSync(this.pathOf(this.spec.volume), { recursive: true, force: true });
    mkdirSync(this.pathOf(this.spec.volume), { recursive: true });
  }

  start(): void {
    this.main = this.spawn(this.spec.command);
  }

  /**
   * Runs a shell command to its end, and returns its output. Rejects unless it exits with 0.
   * Backups are in the operator's folder, which all hosts share.
   */
  async run(line: string, variables = this.spec.env): Promise<string> {
    const words = line
      .split(' ')
      .map((word) =>
        word.endsWith('.gz') ? path.join(this.#network.folder, word) : this.#local(word),
      );
    const child = this.spawn(['sh', '-c', words.join(' ')], variables);
    if ((await child.ended) !== 0) throw new Error(`${line}: ${child.output()}`);
    return child.stdout;
  }

  spawn(command: readonly string[], variables = this.spec.env): ManagedProcess {
    const { folder, hostsFile, processes } = this.#network;
    const entries = Object.entries(variables).map(([name, text]) => [name, this.#local(text)]);
    const env = {
      ...Object.fromEntries(entries),
      PATH: `${folder}:/usr/bin:/bin`,
      // Only the volume is writable. Not even root can create anything below a file.
      TMPDIR: hostsFile,
      HOME: hostsFile,
      NODE_OPTIONS: `${variables['NODE_OPTIONS'] ?? ''} --import=${preloadUrl}`,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      TEST_HOST_IP: this.ip,
      TEST_HOSTS_FILE: hostsFile,
    };
    const words = command.map((word) => this.#local(word));
    const child = new ManagedProcess(words, { env, cwd: this.pathOf('/') });
    processes.push(child);
    return child;
  }

  /** Returns the status and the body for a path of the HTTP port. */
  async get(urlPath: string): Promise<string> {
    const port = this.spec.env['RAFTCHART_HTTP']!.split(':')[1];
    const response = await fetch(`http://${this.ip}:${port}${urlPath}`);
    return `${response.status} ${await response.text()}`;
  }

  /** Waits until the response for a path matches. */
  async responds(urlPath: string, pattern: RegExp): Promise<void> {
    await poll(async () => {
      if (!this.main.isRunning) return;
      const response = await this.get(urlPath);
      if (!pattern.test(response)) throw new Error(`${response}\n${this.main.lastLines(10)}`);
    });
    this.main.assertRunning();
  }

  #local(text: string): string {
    const source = /^(?:\/app\/|\/opt\/shop\/)?(\w+\.ts)$/u.exec(text)?.[1];
    if (source !== undefined) return deployPath(folders.actors + source);
    if (text.startsWith(this.spec.volume) || /^\/(?:etc|run)\//u.test(text))
      return this.pathOf(text);
    return text.replaceAll('10.0.0.', this.#network.subnet);
  }
}
