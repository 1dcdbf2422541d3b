/**
 * A server's statechart with the least that can perform its effects: a disk and timers that wait
 * until the caller runs them, and a clock that drifts. It reports what it does to the oracle.
 */
import { roleOf, type server } from '../../machines/server.js';
import type { ServerContext, ServerEvent, Snapshot } from '../../machines/state/context.js';
import type { Effect, Persist, Send, StoreChunk } from '../../machines/state/effects.js';
import type { ServerId } from '../../machines/state/entry.js';
import { logStart } from '../../machines/state/log.js';
import type { Message } from '../../machines/state/messages.js';
import { leaseMsMax, type Settings } from '../../machines/state/settings.js';
import { createStepper, type Stepper } from '../../machines/stepper.js';
import type { Dice } from '../runs/dice.js';
import { demand } from '../runs/programChecks.js';
import { type Disk, isConfiguration, type RaftOracle, type ReadStart } from './raftOracle.js';

export const serverSituations = [
  'a leader was elected',
  'a joint configuration elected a leader',
  'a leader proposed members',
  'a removed server led',
  'a leader sent TimeoutNow',
  'a leader committed',
  'a configuration was overwritten',
  'a crash lost a write',
  'a crash came between a snapshot and the reset of the log',
  'a snapshot began to arrive',
  'a snapshot replaced a log',
  'a snapshot matched the log',
  'a snapshot changed the members',
  'a round confirmed a read',
  'a lease confirmed a read',
  'a deposed leader was asked to read',
] as const;

export type ServerSituation = (typeof serverSituations)[number];

export interface ServerWorld {
  readonly dice: Dice;
  readonly oracle: RaftOracle;
  readonly machine: typeof server | undefined;
  /** The true time, in ms. */
  readonly nowMs: number;
  send(to: ServerId, message: Message): void;
  reach(situation: ServerSituation, at: SteppedServer): void;
}

type Untimed<E> = E extends unknown ? Omit<E, 'atMs'> : never;

export class SteppedServer {
  readonly id: ServerId;
  /** The true time at which the server's timer is due. A role has only one timer. */
  dueMs = Infinity;
  appliedIndex = 0;
  readonly #world: ServerWorld;
  readonly #disk: Disk;
  /** Two clocks differ by less than `clockDriftPercentMax`. */
  readonly #clockRate: number;
  #bootMs = 0;
  #stepper!: Stepper;
  #timer: 'election' | 'heartbeat' = 'election';
  #writes: Persist[] = [];
  #durableWrite = 0;
  #heldSends: Send[] = [];
  #snapshotJobs: (() => void)[] = [];
  #nextChunk = '';
  #reads: ReadStart[] = [];

  constructor(id: ServerId, disk: Disk, world: ServerWorld, settings: Settings) {
    this.id = id;
    this.#disk = disk;
    this.#world = world;
    this.#clockRate = world.dice.pick([0.95, 1.05]);
    this.restart(settings);
  }

  get context(): ServerContext {
    return this.#stepper.snapshot.context;
  }

  get isLeader(): boolean {
    return roleOf(this.#stepper.snapshot) === 'leader';
  }

  get hasDiskWork(): boolean {
    return this.#writes.length + this.#snapshotJobs.length > 0;
  }

  get #clockMs(): number {
    return (this.#world.nowMs - this.#bootMs) * this.#clockRate;
  }

  /** Crashes the server, and starts it from its disk. Only the first pending writes survive. */
  restart(settings: Settings): void {
    const [{ dice, oracle, nowMs }, { entries }] = [this.#world, this.#disk];
    const saved = this.#writes.splice(0, dice.oneIn(3) ? dice.between(0, this.#writes.length) : 0);
    for (const write of saved) this.#save(write);
    if (this.#writes.length > 0) this.#world.reach('a crash lost a write', this);
    const { snapshot } = this.#disk;
    // A snapshot may have been stored before the log's writes. Like a store, follow the snapshot.
    if (snapshot.base.term > this.#disk.currentTerm)
      Object.assign(this.#disk, { currentTerm: snapshot.base.term, votedFor: undefined });
    const hasOlderLog = [...entries.keys()].some((index) => index <= snapshot.base.index);
    if (hasOlderLog && entries.get(snapshot.base.index)?.term !== snapshot.base.term) {
      this.#world.reach('a crash came between a snapshot and the reset of the log', this);
      entries.clear();
    }
    const { currentTerm, votedFor } = this.#disk;
    const trailing = dice.oneIn(2) ? entries.get(snapshot.base.index - 1) : undefined;
    const base =
      trailing !== undefined && entries.has(snapshot.base.index)
        ? { ...logStart, index: trailing.index, term: trailing.term }
        : snapshot.base;
    for (const index of entries.keys()) if (index < base.index) entries.delete(index);
    [this.#writes, this.#heldSends, this.#snapshotJobs, this.#reads] = [[], [], [], []];
    [this.#durableWrite, this.#bootMs, this.appliedIndex] = [0, nowMs - 1, snapshot.base.index];
    const { stepper, effects } = createStepper(
      {
        id: this.id,
        settings,
        currentTerm,
        votedFor,
        base,
        entries: [...entries.values()].filter(({ index }) => index > base.index),
        snapshot,
        nowMs: this.#clockMs,
        earlierLeaseMs: leaseMsMax,
      },
      this.#world.machine,
    );
    this.#stepper = stepper;
    oracle.onLogChanged(this.context);
    for (const effect of effects) this.#perform(effect, false);
  }

  step(event: Untimed<ServerEvent>): void {
    const [world, before, wasLeader] = [this.#world, this.context, this.isLeader];
    const effects = [...this.#stepper.step({ ...event, atMs: this.#clockMs } as ServerEvent)];
    const { log, configuration, commitIndex } = this.context;
    if (log !== before.log || configuration !== before.configuration)
      world.oracle.onLogChanged(this.context);
    if (this.isLeader && !wasLeader) {
      world.oracle.onElected(this.context);
      world.reach('a leader was elected', this);
      if (configuration.outgoing.length > 0)
        world.reach('a joint configuration elected a leader', this);
    }
    if (configuration.index < before.configuration.index)
      world.reach('a configuration was overwritten', this);
    if (event.type === 'snapshotStored' && commitIndex > before.commitIndex) {
      const isMatch = before.log.termAt(commitIndex) === log.base.term;
      world.reach(isMatch ? 'a snapshot matched the log' : 'a snapshot replaced a log', this);
      if (configuration.index !== before.configuration.index)
        world.reach('a snapshot changed the members', this);
    }
    const isByLease = event.type === 'ReadRequest' && effects.length === 1;
    for (const effect of effects) this.#perform(effect, isByLease);
  }

  /** Fires the timer, which must be due. */
  fireTimer(): void {
    this.dueMs = Infinity;
    this.step({ type: `timer.${this.#timer}` });
  }

  read(): void {
    const start = this.#world.oracle.readStart;
    if (start.newestTerm > this.context.currentTerm)
      this.#world.reach('a deposed leader was asked to read', this);
    this.step({ type: 'ReadRequest', batch: this.#reads.push(start) - 1 });
  }

  takeSnapshot(): void {
    if (this.appliedIndex <= this.#disk.snapshot.base.index) return;
    const snapshot = this.#world.oracle.snapshotAt(this.appliedIndex);
    this.#snapshotJobs.push(() => {
      this.#store(snapshot);
      this.step({ type: 'snapshotTaken', snapshot });
    });
  }

  /** Completes the first writes of the log, or the first write of a snapshot. */
  runDisk(): void {
    const { dice } = this.#world;
    if (this.#snapshotJobs.length > 0 && (this.#writes.length === 0 || dice.oneIn(2)))
      return this.#snapshotJobs.shift()!();
    const writes = this.#writes.splice(0, dice.between(1, this.#writes.length));
    for (const write of writes) this.#save(write);
    const { number, lastIndex } = writes.at(-1)!;
    this.#durableWrite = number;
    for (const send of this.#heldSends.splice(0)) this.#perform(send, false);
    this.step({ type: 'persisted', number, lastIndex });
  }

  #save({ currentTerm, votedFor, base, entries }: Persist): void {
    const [disk, firstIndex] = [this.#disk, base ? 0 : (entries[0]?.index ?? Infinity)];
    Object.assign(disk, { currentTerm, votedFor });
    this.#world.oracle.onSaved(this.id, currentTerm, votedFor);
    for (const index of disk.entries.keys()) if (index >= firstIndex) disk.entries.delete(index);
    for (const entry of entries) disk.entries.set(entry.index, entry);
  }

  #store(snapshot: Snapshot): void {
    if (snapshot.base.index > this.#disk.snapshot.base.index) this.#disk.snapshot = snapshot;
  }

  #perform(effect: Effect, isByLease: boolean): void {
    const [world, { dice, oracle }, { id, context }] = [this.#world, this.#world, this];
    switch (effect.type) {
      case 'send':
        if (effect.awaits > this.#durableWrite) return void this.#heldSends.push(effect);
        if (effect.message.type === 'TimeoutNowRequest')
          world.reach('a leader sent TimeoutNow', this);
        return world.send(effect.to, effect.message);
      case 'persist':
        for (const entry of this.isLeader ? effect.entries.filter(isConfiguration) : []) {
          oracle.onMembersProposed(context, entry);
          world.reach('a leader proposed members', this);
        }
        return void this.#writes.push(effect);
      case 'setTimer':
        this.#timer = effect.timer;
        this.dueMs = world.nowMs + this.#drawDelay(effect.minMs, effect.maxMs) / this.#clockRate;
        return;
      case 'apply':
        while (this.appliedIndex < effect.commitIndex)
          oracle.onApplied(context, ++this.appliedIndex);
        if (!this.isLeader) return;
        if (context.configuration.retired.includes(id)) world.reach('a removed server led', this);
        return world.reach('a leader committed', this);
      case 'confirmReads': {
        const law = isByLease ? 'Exclusive Leases' : 'Fresh Reads';
        oracle.onRead(context, this.#reads[effect.batch]!, effect.readIndex, law);
        return world.reach(`a ${isByLease ? 'lease' : 'round'} confirmed a read`, this);
      }
      case 'sendChunk': {
        const { to, message } = effect;
        const { base, offset } = message;
        if (base.index < this.#disk.snapshot.base.index && dice.oneIn(2))
          return void this.#snapshotJobs.push(() =>
            this.step({ type: 'snapshotFailed', base, to }),
          );
        const isLast = offset >= base.index % 3;
        return world.send(to, { ...message, bytes: new Uint8Array(1), isLast });
      }
      case 'storeChunk':
        return this.#storeChunk(effect);
      case 'restore': {
        const { index } = effect.base;
        const isForward = index >= this.appliedIndex;
        demand('State Machine Safety', isForward, () => `${id} goes back to entry ${index}`);
        this.appliedIndex = index;
        return;
      }
      case 'compact': {
        const isCovered = effect.index <= this.#disk.snapshot.base.index;
        return demand('Durable Commits', isCovered, () => `${id} discards entry ${effect.index}`);
      }
      default:
        return;
    }
  }

  /** The shortest delay is frequent, because leases rely on it. */
  #drawDelay(minMs: number, maxMs: number): number {
    return this.#world.dice.oneIn(4) ? minMs : this.#world.dice.between(minMs, maxMs);
  }

  #storeChunk({ base, offset, isLast }: StoreChunk): void {
    const isNext = offset === 0 || this.#nextChunk === `${base.index} ${offset}`;
    demand('Whole Snapshots', isNext, () => `${this.id} stores chunk ${offset} out of order`);
    this.#nextChunk = `${base.index} ${offset + 1}`;
    if (offset === 0) this.#world.reach('a snapshot began to arrive', this);
    this.#snapshotJobs.push(() => {
      if (this.#world.dice.oneIn(20)) return this.step({ type: 'snapshotFailed', base });
      if (!isLast) return this.step({ type: 'chunkStored', base, offset: offset + 1 });
      const snapshot = this.#world.oracle.snapshotAt(base.index);
      this.#store(snapshot);
      this.step({ type: 'snapshotStored', snapshot });
    });
  }
}
