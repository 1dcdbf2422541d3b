/** Three servers with two groups, whose release, arguments and members change as in the runbook. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { assertNoError, sendAdminCommand } from '../../../cli/cluster/client/redisClient.js';
import { fetchReport } from '../../../cli/cluster/client/serverReports.js';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { poll } from '../../../cli/polling.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { identityArgs } from '../../harness/clusterLayout.js';
import {
  ProcessCluster,
  type ServerIndex,
  serverIdOf,
  serverIndexOf,
} from '../../harness/processCluster.js';
import { spawnNode } from '../../harness/processes.js';
import { retryProcess } from '../retryCommand.js';
import type { Installation } from './installation.js';
import { folderUsage, type Usage } from './resources.js';
import { Supervisor } from './supervisor.js';
import { hangMs, type Timeline, unlessHung } from './timeline.js';

export const groups = ['main', 'main/2'] as const;
export const maxMemoryBytes = 32 * 2 ** 20;
/** A cluster uses this many consecutive ports. */
export const portCount = 40;
const portOffsets = { raft: 0, client: 20, http: 30 } as const;
/** New members take these sets of ports in turn, so clients lose the addresses that they knew. */
const seatCount = 10;
const noteIntervalMs = 4_000;
const describeTimeoutMs = 800;
const host = '127.0.0.1';

export class SoakCluster extends ProcessCluster {
  /** The release of the servers that start from now on, and of the operator's commands. */
  installation: Installation;
  holdLevel: number | undefined;
  /** The module of the machines, in the installation's folder. The store has none. */
  moduleName: string | undefined;
  readonly supervisor: Supervisor;
  readonly #folder: string;
  readonly #timeline: Timeline;
  readonly #basePort: number;
  readonly #clientPorts: number[];
  readonly #seats = [0, 1, 2];
  readonly #joinArgs = new Map<ServerIndex, readonly string[]>();
  #members: readonly ServerIndex[] = [0, 1, 2];

  constructor(folder: string, basePort: number, installation: Installation, timeline: Timeline) {
    const clientPorts = [0, 1, 2].map((seat) => basePort + portOffsets.client + seat);
    super(clientPorts);
    this.#clientPorts = clientPorts;
    this.#folder = folder;
    this.#basePort = basePort;
    this.#timeline = timeline;
    this.installation = installation;
    this.supervisor = new Supervisor(folder, timeline);
  }

  override get members(): readonly ServerIndex[] {
    return this.#members;
  }

  /** The members' Raft addresses, for `connect`, workers and `--join`. */
  get addresses(): string {
    return this.members.map((server) => this.addressOf(server, 'raft')).join();
  }

  addressOf(server: ServerIndex, kind: keyof typeof portOffsets): string {
    return `${host}:${this.#basePort + portOffsets[kind] + this.#seats[server]!}`;
  }

  protected override spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess {
    const { installation, moduleName, holdLevel } = this;
    const servers = this.members.map((member) => this.#entryOf(member)).join();
    return this.supervisor.spawn(serverIdOf(server), [
      installation.mainPath,
      'serve',
      ...identityArgs(server, this.#folder),
      `${moduleName === undefined ? '--redis' : '--admin'}=${this.addressOf(server, 'client')}`,
      `--http=${this.addressOf(server, 'http')}`,
      `--maxmemory=${maxMemoryBytes}`,
      ...(moduleName === undefined ? [] : [`--machines=${join(installation.folder, moduleName)}`]),
      ...(holdLevel === undefined ? [] : [`--hold-level=${holdLevel}`]),
      ...(bootstrap ? ['--bootstrap', `--groups=${groups.length}`, `--servers=${servers}`] : []),
      ...(this.#joinArgs.get(server) ?? []),
    ]);
  }

  override kill(server: ServerIndex): Promise<void> {
    const child = this.processOf(server);
    if (child !== undefined) this.supervisor.expectExit(child, 'SIGKILL');
    return super.kill(server);
  }

  async rollingRestart(servers: readonly ServerIndex[]): Promise<void> {
    for (const server of servers) {
      await this.supervisor.stop(this.processOf(server)!, 'SIGTERM');
      this.start(server);
      await this.untilReady();
    }
  }

  /** Replaces a running or killed member by a new server. `meanwhile` runs during the change. */
  async replace(old: ServerIndex, meanwhile: () => Promise<void>): Promise<void> {
    const added = this.#startJoiningServer();
    await this.untilListening([added]);
    const leaving = this.processOf(old);
    if (leaving !== undefined) this.supervisor.expectExit(leaving, 0);
    const args = ['member', 'replace', serverIdOf(old), this.#entryOf(added)];
    await Promise.all([this.command(args), meanwhile()]);
    this.#members = [...this.otherMembers(old), added];
    if (leaving !== undefined) await unlessHung('the exit of a removed server', leaving.ended);
    await this.kill(old);
    rmSync(this.folderOf(old), { recursive: true });
    const ids = this.members.map(serverIdOf);
    await this.untilAll('the new members', ({ members }) =>
      members.every(({ id, role }) => role === 'voter' && ids.includes(id)),
    );
  }

  /** Runs an operator's command until it succeeds. */
  async command(args: readonly string[], alreadyDone?: RegExp): Promise<void> {
    const connect = this.members.map((server) => this.addressOf(server, 'client')).join();
    const commandLine = [this.installation.mainPath, ...args, `--connect=${connect}`];
    const spawn = () => spawnNode(commandLine, join(this.#folder, 'commands.log'));
    this.#timeline.note(`raftchart ${args.join(' ')}`);
    for (const error of await retryProcess(args.join(' '), spawn, alreadyDone))
      this.#timeline.note(`the command was repeated after: ${error}`);
  }

  /** Polls until `check` returns a truthy value. Rejects if that hangs. */
  async until<T>(subject: string, check: () => Promise<T | false | undefined>): Promise<T> {
    let [reason, notedMs] = ['', performance.now()];
    const result = await poll(hangMs, 'progress', async () => {
      if (performance.now() - notedMs > noteIntervalMs) {
        notedMs = performance.now();
        this.#timeline.note(`waits for ${subject}. ${reason.replaceAll('\n', ' ')}`);
      }
      return (await check().catch(({ message }: Error) => void (reason = message))) || undefined;
    });
    if (result === undefined) throw new Error(`timed out waiting for ${subject}. ${reason}`);
    return result;
  }

  /** Waits until a condition holds in each group of each member. */
  async untilAll(subject: string, holds: (report: KvReport) => boolean): Promise<void> {
    for (const server of this.members)
      for (const group of groups)
        await this.until(subject, async () => holds(await this.report(server, group)));
  }

  async untilListening(servers: readonly ServerIndex[]): Promise<void> {
    for (const server of servers)
      await this.until(`the port of ${serverIdOf(server)}`, () => this.report(server));
  }

  async untilReady(): Promise<void> {
    for (const server of this.members)
      await this.until(`/ready of ${serverIdOf(server)}`, () => this.#get(server, 'ready'));
  }

  report(server: ServerIndex, group?: string, timeoutMs?: number): Promise<KvReport> {
    return fetchReport({ host, port: this.clientPorts[server]! }, undefined, timeoutMs, group);
  }

  /** Returns one line with the role and the progress of each member in each group. */
  async describe(): Promise<string> {
    const describeOne = async (server: ServerIndex, group: string): Promise<string> => {
      const state = await this.report(server, group, describeTimeoutMs).then(
        ({ role, term, lastIndex, commitIndex, lastApplied }) =>
          `${role} term ${term} log ${lastIndex} commit ${commitIndex} applied ${lastApplied}`,
        () => (this.running.includes(server) ? 'silent' : 'down'),
      );
      return `${group} ${serverIdOf(server)} ${state}`;
    };
    const states = groups.flatMap((group) => this.members.map((it) => describeOne(it, group)));
    return (await Promise.all(states)).join('; ');
  }

  leaderOf(
    group: string,
    servers = this.members,
  ): Promise<{ readonly server: ServerIndex; readonly term: number }> {
    return this.until(`a leader of ${group}`, async () => {
      const reports = await Promise.all(servers.map((server) => this.report(server, group)));
      const leader = reports.sort((a, b) => b.term - a.term).find(({ role }) => role === 'leader');
      return leader && { server: serverIndexOf(leader.id), term: leader.term };
    });
  }

  folderOf(server: ServerIndex): string {
    return join(this.#folder, serverIdOf(server));
  }

  /** Measures a server after a snapshot, since the rise and fall of its log would hide a leak. */
  async usageOf(server: ServerIndex): Promise<Usage> {
    const address = { host, port: this.clientPorts[server]! };
    for (const group of groups) {
      const { lastApplied } = await this.report(server, group);
      await this.until(`a snapshot of ${group}`, async () => {
        if ((await this.report(server, group)).snapshotIndex >= lastApplied) return true;
        assertNoError(address, await sendAdminCommand(address, ['SNAPSHOT', group], undefined));
        return false;
      });
    }
    const usage = await this.supervisor.usageOf(this.processOf(server)!);
    return { ...usage, ...folderUsage(this.folderOf(server)) };
  }

  async #get(server: ServerIndex, path: string): Promise<string> {
    const url = `http://${this.addressOf(server, 'http')}/${path}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(hangMs) });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return text;
  }

  #entryOf(server: ServerIndex): string {
    return `${serverIdOf(server)}=${this.addressOf(server, 'raft')}`;
  }

  #startJoiningServer(): ServerIndex {
    const takenSeats = new Set(this.members.map((member) => this.#seats[member]));
    let seat = this.#seats.at(-1)!;
    while (takenSeats.has(seat)) seat = (seat + 1) % seatCount;
    const server = this.#seats.push(seat) - 1;
    this.#clientPorts.push(this.#basePort + portOffsets.client + seat);
    const listen = this.addressOf(server, 'raft');
    this.#joinArgs.set(server, [`--join=${this.addresses}`, `--listen=${listen}`]);
    this.start(server);
    return server;
  }
}
