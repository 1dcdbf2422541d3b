/**
 * A simulated cluster with the labs' operations to disconnect, crash and restart servers.
 *
 * Lab indexes count only commands, not other log entries such as no-ops and sessions.
 */
import { fromReducer } from '../../../actors/applying/fromReducer.js';
import { type Codec, jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { ServerActor } from '../../../actors/serverActor.js';
import { entryRecordBytes, writeVoteRecord } from '../../../actors/store/wal/walRecords.js';
import { parseSnapshotFileName } from '../../../actors/store/wal/walSnapshotName.js';
import { ByteWriter } from '../../../actors/wire/bytes.js';
import { proposal, type ServerId } from '../../../machines/entry.js';
import type { server as serverMachine } from '../../../machines/server.js';
import type { Heal } from '../../faults/heal.js';
import type { Law } from '../../law.js';
import type { Run } from '../../run.js';
import { benign } from '../../schedule.js';
import type { SimulatedServer } from '../../simulatedServer.js';
import { Simulation } from '../../simulation.js';
import type { SimulationInternals } from '../../simulationOptions.js';
import { VirtualClock } from '../../time/virtualClock.js';
import { AppliedCommands } from './appliedCommands.js';
import { isRequest, reorderingNetwork, unreliableNetwork } from './labNetwork.js';
import type { LabSettings } from './labSettings.js';
import { LabTime } from './labTime.js';
import { assertThat, ScenarioFailed } from './scenarioFailed.js';

/** The default state machine: counts its commands and returns the count. */
const countingMachine = fromReducer<number, unknown, number>({
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});

export interface AcceptedCommand {
  readonly index: number;
  readonly term: number;
}

export interface LabOptions {
  readonly scenario: LabSettings;
  readonly seed: number;
  readonly laws: readonly Law[];
  /** Replaces the server statechart, for mutation testing. */
  readonly machine?: typeof serverMachine | undefined;
  /** A clock shared with other clusters. */
  readonly clock?: VirtualClock | undefined;
}

export class LabCluster extends LabTime {
  readonly servers: number;
  readonly applied: AppliedCommands;
  readonly surroundings: SimulationInternals;
  readonly simulation: Simulation<any, any>;
  readonly #hosts: readonly SimulatedServer[];
  readonly #codec: Codec;
  readonly #isolations: (Heal | undefined)[] = [];
  readonly #crashes: (Heal | undefined)[] = [];
  #healUnreliable: Heal | undefined;
  #healReordering: Heal | undefined;
  #healPartition: Heal | undefined;
  #rpcCount = 0;

  constructor({ scenario, seed, laws, machine, clock = new VirtualClock() }: LabOptions) {
    super(seed, clock);
    const { servers, settings = {}, segmentBytes, snapshotEvery, stateMachine, codec } = scenario;
    this.servers = servers;
    this.#codec = codec ?? jsonCodec;
    this.applied = new AppliedCommands(stateMachine === undefined, (server, count) => {
      if (snapshotEvery !== undefined && (count + 1) % snapshotEvery === 0)
        this.#snapshotSoon(server);
    });
    const schedule = { ...benign(servers, 0), settings, ...(segmentBytes && { segmentBytes }) };
    const options = { schedule, seed, codec, laws: [this.applied.law, ...laws], machine };
    this.simulation = new Simulation<any, any>(
      { ...options, stateMachine: stateMachine ?? countingMachine },
      clock,
    );
    this.#hosts = this.simulation.servers;
    this.surroundings = this.simulation.surroundings;
    this.#countRpcs();
    if (scenario.unreliable === true) this.setUnreliable(true);
  }

  checkLaws(): void {
    if (!this.simulation.isBroken) return;
    const [violation] = this.result().violations;
    throw new ScenarioFailed(`${violation!.law}: ${violation!.detail}`);
  }

  // ---- Faults

  get numbers(): readonly number[] {
    return this.#hosts.map(({ number }) => number);
  }

  /** Returns the server `offset` positions after this one, wrapping around. */
  after(server: number, offset = 1): number {
    return (server + offset) % this.servers;
  }

  isConnected(server: number): boolean {
    return this.#isolations[server] === undefined && this.#crashes[server] === undefined;
  }

  isUp(server: number): boolean {
    return this.#crashes[server] === undefined;
  }

  disconnect(...servers: readonly number[]): void {
    for (const server of servers)
      this.#isolations[server] ??= this.simulation.begin({ kind: 'isolate', server });
  }

  connect(...servers: readonly number[]): void {
    for (const server of servers) {
      this.#isolations[server]?.();
      this.#isolations[server] = undefined;
    }
  }

  /** Cuts the power of these servers, which may lose unsynced writes. */
  crash(...servers: readonly number[]): void {
    for (const server of servers)
      this.#crashes[server] ??= this.simulation.begin({ kind: 'crash', server });
  }

  /** Restarts those of these servers that are down, and reconnects all of them. */
  restart(...servers: readonly number[]): void {
    for (const server of servers) {
      this.#crashes[server]?.();
      this.#crashes[server] = undefined;
      this.connect(server);
    }
  }

  /** Partitions `side` from the other servers, replacing any earlier partition. */
  partition(side: readonly number[]): void {
    this.heal();
    this.#healPartition = this.simulation.begin({ kind: 'partition', side });
  }

  heal(): void {
    this.#healPartition?.();
    this.#healPartition = undefined;
  }

  setUnreliable(isUnreliable: boolean): void {
    this.#healUnreliable?.();
    const { weather: activeFaults } = this.surroundings;
    this.#healUnreliable = isUnreliable
      ? activeFaults.add(unreliableNetwork(this.seed))
      : undefined;
  }

  setReordering(isReordering: boolean): void {
    this.#healReordering?.();
    const { weather: activeFaults } = this.surroundings;
    this.#healReordering = isReordering
      ? activeFaults.add(reorderingNetwork(this.seed))
      : undefined;
  }

  // ---- Queries and requests

  /** Returns the actor of a server; undefined while it is down. */
  actor(server: number): ServerActor | undefined {
    return this.#hosts[server]!.actor;
  }

  isLeader(server: number): boolean {
    return this.actor(server)?.isLeader === true;
  }

  term(server: number): number {
    return this.actor(server)?.term ?? 0;
  }

  /** Proposes a command to a server. Returns undefined if the server rejects it. */
  start(server: number, command: unknown): AcceptedCommand | undefined {
    const actor = this.actor(server);
    if (actor === undefined) return undefined;
    const { observer } = this.surroundings;
    const position = actor.propose(proposal('command', this.#codec.encode(command)), (outcome) => {
      const { type } = outcome;
      if (type !== 'done' && type !== 'notDone' && type !== 'unknown') return;
      const index = type === 'done' ? outcome.index : undefined;
      observer.client({ type: 'settled', client: 0, names: [commandId], index, outcome: type });
    });
    if ('refusal' in position) return undefined;
    const commandId = { index: position.index, term: position.term };
    return { index: this.#labIndex(actor, position.index), term: position.term };
  }

  mustStart(server: number, command: unknown): AcceptedCommand {
    const started = this.start(server, command);
    assertThat(started !== undefined, `leader ${server} refused ${String(command)}`);
    return started;
  }

  /** The number of requests that servers have sent each other. */
  get rpcs(): number {
    return this.#rpcCount;
  }

  /** The number of messages and bytes that servers have sent each other, including responses. */
  get sent(): { readonly messages: number; readonly bytes: number } {
    return this.simulation.sent;
  }

  /** Returns the size of a server's Raft state as encoded on disk; 0 while it is down. */
  raftStateBytes(server: number): number {
    const context = this.actor(server)?.snapshot?.context;
    if (context === undefined) return 0;
    const { log, currentTerm, votedFor } = context;
    const writer = new ByteWriter();
    writeVoteRecord(writer, 0, currentTerm, votedFor);
    const entries = log.slice(log.firstIndex, log.length);
    return entries.reduce((sum, entry) => sum + entryRecordBytes(entry), writer.finish().length);
  }

  snapshotBytes(server: number): number {
    let sum = 0;
    for (const [commandId, { length }] of this.#hosts[server]!.disk.image()) {
      if (parseSnapshotFileName(commandId) !== undefined) sum += length;
    }
    return sum;
  }

  result(): Run {
    return this.simulation.result();
  }

  /** Converts a leader's log index to a lab index. The newest entries may not be in its log yet. */
  #labIndex({ snapshot, lastApplied }: ServerActor, logIndex: number): number {
    const { log } = snapshot!.context;
    const unapplied = log.slice(lastApplied + 1, log.length);
    const commands = unapplied.filter(({ kind }) => kind === 'command').length;
    return this.applied.countAt(lastApplied) + commands + logIndex - log.lastIndex;
  }

  #countRpcs(): void {
    const touches = ({ type }: { readonly type: string }) => {
      if (isRequest(type)) this.#rpcCount++;
      return false;
    };
    this.surroundings.weather.add({ touches, mattered: () => {} });
  }

  /** Deferred, because the server is in the middle of applying an entry. */
  #snapshotSoon(server: ServerId): void {
    const { actor } = this.#hosts.find(({ id }) => id === server)!;
    this.surroundings.clock.schedule(0, () => actor?.takeSnapshot());
  }
}
