/**
 * The lab harness on a simulated cluster of raftchart's own servers, with their disks.
 *
 * A "lab index" is a position in the log that counts only commands, not other entries such as
 * no-ops and sessions.
 */

import { fromReducer } from '../../../../actors/applying/fromReducer.js';
import { type Codec, jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { Applied, ServerActor, ServerStep } from '../../../../actors/serverActor.js';
import { entryRecordBytes, writeVoteRecord } from '../../../../actors/store/wal/walRecords.js';
import { parseSnapshotFileName } from '../../../../actors/store/wal/walSnapshotName.js';
import { ByteWriter } from '../../../../actors/wire/bytes.js';
import type { server as serverMachine } from '../../../../machines/server.js';
import { type Entry, proposal, type ServerId } from '../../../../machines/state/entry.js';
import type { Fault } from '../../../../sim/faults/fault.js';
import type { Heal } from '../../../../sim/heal.js';
import type { Law, Watch } from '../../../../sim/law.js';
import type { NetworkFault } from '../../../../sim/network/activeFaults.js';
import type { Run } from '../../../../sim/run.js';
import { benign } from '../../../../sim/schedule.js';
import type { SimulatedServer } from '../../../../sim/simulatedServer.js';
import { Simulation, type SimulationInternals } from '../../../../sim/simulation.js';
import { VirtualClock } from '../../../../sim/time/virtualClock.js';
import { type AcceptedCommand, Lab } from '../../../protocols/labScenarios/lab/lab.js';
import { hasRequestName } from '../../../protocols/labScenarios/lab/labNetwork.js';
import type { LabSettings } from '../../../protocols/labScenarios/lab/labSettings.js';
import { ScenarioFailed } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';

/**
 * Records what the servers have applied, by lab index (a log position that counts only commands).
 * Also checks the invariant that all servers apply the same entries, in order and without gaps.
 */
export class AppliedCommands implements Watch {
  readonly law: Law = {
    name: 'Applied In Order',
    sentence: 'All servers apply the same entry at the same index, in order and without gaps.',
    watch: () => this,
  };
  readonly sometimes = {};
  /** Whether the state machine's result is its command count. If so, the count is verified. */
  readonly #returnsCommandCount: boolean;
  /** Called after a server has applied its `count`th command. */
  readonly #onCommand: (server: ServerId, count: number) => void;
  readonly #entries: Entry[] = [];
  /** For each log index, the number of commands in the log up to that index. */
  readonly #commandCounts: number[] = [0];
  /** The applied commands in order. The first has lab index 1. */
  readonly #commands: Entry[] = [];
  readonly #lastAppliedByServer = new Map<ServerId, number>();
  #snapshotCount = 0;

  constructor(returnsCount: boolean, onCommand: (server: ServerId, count: number) => void) {
    this.#returnsCommandCount = returnsCount;
    this.#onCommand = onCommand;
  }

  /** Returns how many servers have applied the `index`th command, possibly through a snapshot. */
  serversAt(index: number): number {
    return [...this.#lastAppliedByServer.keys()].filter((id) => this.appliedBy(id) >= index).length;
  }

  appliedBy(server: ServerId): number {
    return this.commandCountAt(this.#lastAppliedByServer.get(server) ?? 0);
  }

  /** Returns the number of commands up to `logIndex`, which some server must have applied. */
  commandCountAt(logIndex: number): number {
    return this.#commandCounts[logIndex] ?? 0;
  }

  /** Returns the `index`th command, counting from 1; undefined if no server has applied it. */
  commandAt(index: number): unknown {
    const entry = this.#commands[index - 1];
    return entry === undefined ? undefined : jsonCodec.decode(entry.bytes);
  }

  get commands(): readonly unknown[] {
    return this.#commands.map(({ bytes }) => jsonCodec.decode(bytes));
  }

  get count(): number {
    return this.#commands.length;
  }

  /** The number of snapshots that servers have taken or received. */
  get snapshots(): number {
    return this.#snapshotCount;
  }

  started(server: ServerId, { after }: ServerStep): string | undefined {
    return this.#resetTo(server, after.context.snapshot.base.index);
  }

  step(server: ServerId, { effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type === 'restore') return this.#resetTo(server, effect.base.index);
    }
    return undefined;
  }

  snapshotPlaced(): undefined {
    this.#snapshotCount++;
  }

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    const { index, kind } = entry;
    const last = this.#lastAppliedByServer.get(server) ?? 0;
    if (index !== last + 1) return `${server} applied entry ${index} after entry ${last}`;
    const expected = this.#entries[index] ?? this.#recordEntry(entry);
    if (!isSameEntry(expected, entry))
      return `${server} applied a different entry at ${index} than other servers`;
    this.#lastAppliedByServer.set(server, index);
    if (kind !== 'command') return undefined;
    const count = this.commandCountAt(index);
    const value = outcome.type === 'done' ? outcome.value : undefined;
    if (this.#returnsCommandCount && value !== count) {
      return `the state of ${server} has had ${String(value)} commands, not ${count}, at ${index}`;
    }
    this.#onCommand(server, count);
    return undefined;
  }

  #resetTo(server: ServerId, index: number): string | undefined {
    if (index > 0 && this.#entries[index] === undefined) {
      return `${server} has a snapshot of entry ${index}, which no server has applied`;
    }
    this.#lastAppliedByServer.set(server, index);
    return undefined;
  }

  #recordEntry(entry: Entry): Entry {
    const isCommand = entry.kind === 'command';
    this.#entries[entry.index] = entry;
    this.#commandCounts[entry.index] = this.commandCountAt(entry.index - 1) + (isCommand ? 1 : 0);
    if (isCommand) this.#commands.push(entry);
    return entry;
  }
}

function isSameEntry(first: Entry, second: Entry): boolean {
  if (first === second) return true;
  const hasSameShape = first.kind === second.kind && first.bytes.length === second.bytes.length;
  return hasSameShape && first.bytes.every((byte, offset) => byte === second.bytes[offset]);
}

const countingMachine = fromReducer<number, unknown, number>({
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});

export interface LabOptions {
  readonly scenario: LabSettings;
  readonly seed: number;
  readonly laws: readonly Law[];
  /** Replaces the server statechart, for mutation testing. */
  readonly machine?: typeof serverMachine | undefined;
  /** A clock shared with other clusters. */
  readonly clock?: VirtualClock | undefined;
}

export class LabCluster extends Lab {
  readonly hasTighterChecks = true;
  protected readonly isRequest = hasRequestName;
  readonly servers: number;
  readonly applied: AppliedCommands;
  readonly surroundings: SimulationInternals;
  readonly simulation: Simulation<any, any>;
  readonly #hosts: readonly SimulatedServer[];
  readonly #codec: Codec;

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
    this.setUpNetwork(scenario);
  }

  checkLaws(): void {
    if (!this.simulation.isBroken) return;
    const [violation] = this.result().violations;
    throw new ScenarioFailed(`${violation!.law}: ${violation!.detail}`);
  }

  protected begin(fault: Fault): Heal {
    return this.simulation.begin(fault);
  }

  protected addNetworkFault(fault: NetworkFault): Heal {
    return this.surroundings.weather.add(fault);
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

  /** Proposes a command to a server, like `Start` in the labs. Returns undefined if rejected. */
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
    for (const [fileName, { length }] of this.#hosts[server]!.disk.image()) {
      if (parseSnapshotFileName(fileName) !== undefined) sum += length;
    }
    return sum;
  }

  result(): Run {
    return this.simulation.result();
  }

  /** Converts a leader's log index to a lab index, a position that counts only commands. */
  #labIndex({ snapshot, lastApplied }: ServerActor, logIndex: number): number {
    const { log } = snapshot!.context;
    const unapplied = log.slice(lastApplied + 1, log.length);
    const unappliedCommandCount = unapplied.filter(({ kind }) => kind === 'command').length;
    return (
      this.applied.commandCountAt(lastApplied) + unappliedCommandCount + logIndex - log.lastIndex
    );
  }

  /** Schedules a snapshot. It is deferred because the server is still applying an entry. */
  #snapshotSoon(server: ServerId): void {
    const { actor } = this.#hosts.find(({ id }) => id === server)!;
    this.surroundings.clock.schedule(0, () => actor?.takeSnapshot());
  }
}
