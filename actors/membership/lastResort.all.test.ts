/**
 * The runbook's procedure for an entry that stops the servers, on simulated disks and in virtual
 * time. The seed decides who survives the entry, who lags, and what a crash leaves on a disk.
 */
import { describe, expect, it } from 'vitest';
import { type ProposedEntry, proposal } from '../../machines/state/entry.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { serverRandom } from '../../sim/random.js';
import { exactClock } from '../../sim/time/exactClock.js';
import { VirtualClock } from '../../sim/time/virtualClock.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { Random } from '../basics/random.js';
import { bootstrapStore, randomStoreId } from '../bootstrap.js';
import { ServerActor } from '../serverActor.js';
import { walStore } from '../store/wal/walStore.js';
import { type MemoryNetwork, memoryNetwork } from '../transport/memoryTransport.js';
import { surveyFolder } from './inspectDataFolder.js';
import { skipEntry, validateSkip } from './skipEntry.js';

const addresses = { s1: 's1', s2: 's2', s3: 's3' };
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
const command = (text: string) => proposal('command', encoder.encode(text));

/** A machine whose server dies in the command `poison`, unless the machine is immune. */
class Machine {
  readonly disk: SectorDisk;
  readonly reports: string[] = [];
  readonly refusals: string[] = [];
  actor: ServerActor | undefined;
  state: string[] = [];
  isImmune = false;
  noteWrites = 0;
  readonly #id: string;
  readonly #world: World;
  #closeTransport = (): void => {};

  constructor(id: string, world: World) {
    this.#id = id;
    this.#world = world;
    const { clock, random } = world;
    this.disk = new SectorDisk((kind, _file, run) => {
      clock.schedule(kind === 'sync' ? random.integer(4, 'sync') : 0, run);
    });
    const store = walStore({ disk: this.disk, segmentBytes: 4096 });
    const close = () => store.close(() => {});
    const identity = { clusterId: 'c', serverId: id };
    store.open(() => {
      if (id in addresses)
        bootstrapStore(store, { ...identity, servers: addresses }, random, close);
      else store.found({ ...identity, storeId: randomStoreId(random) }, 0, [], close);
    });
    world.run(100);
  }

  start(): void {
    if (this.actor !== undefined) return;
    const { network, clock, random } = this.#world;
    const isAlive = () => this.actor === actor;
    const note = this.disk.progressNote;
    const progressNote: typeof note = {
      read: () => note.read(),
      write: (line) => {
        if (isAlive() && ++this.noteWrites) note.write(line);
      },
      remove: () => {
        if (isAlive()) note.remove();
      },
      report: (message) => void this.reports.push(message),
    };
    const store = walStore({ disk: this.disk, segmentBytes: 4096 });
    const transport = network.transport(this.#id);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') this.refusals.push(notice.reason);
    });
    this.#closeTransport = () => transport.close(() => {});
    this.state = [];
    const actor: ServerActor = new ServerActor({
      id: this.#id,
      clusterId: 'c',
      servers: { ...addresses, [this.#id]: this.#id },
      stateMachine: this.#stateMachine(isAlive),
      transport,
      store: Object.defineProperty(store, 'progressNote', { value: progressNote }),
      clock: exactClock(clock),
      random,
    });
    this.actor = actor;
    actor.start((error) => expect(error).toBeUndefined());
  }

  kill(): void {
    const { actor } = this;
    this.actor = undefined;
    this.disk.kill();
    this.#closeTransport();
    actor?.suspendTimers();
  }

  stop(): void {
    this.actor?.stop(() => {});
    this.#world.run(100);
    this.actor = undefined;
  }

  /** Returns what `raftchart skip` says without `--accept-loss`. */
  skipRejection(index: number): string | undefined {
    let rejection: string | undefined = 'the folder was not read';
    surveyFolder(this.disk, (_error, survey) => {
      rejection = validateSkip(survey!, index);
    });
    this.#world.run(100);
    return rejection;
  }

  skip(index: number): Error | undefined {
    let result: Error | undefined = new Error('the skip did not finish');
    skipEntry(this.disk, index, (error) => {
      result = error;
    });
    this.#world.run(100);
    return result;
  }

  #stateMachine(isAlive: () => boolean): BytesStateMachine {
    return {
      apply: (bytes) => {
        const text = decoder.decode(bytes);
        if (text === 'poison' && !this.isImmune && isAlive()) this.kill();
        if (isAlive()) this.state.push(text);
        return bytes;
      },
      describeCommand: (bytes) => `the word ${decoder.decode(bytes)}`,
      snapshot: () => [encoder.encode(JSON.stringify(this.state))],
      restore: (chunks) => {
        this.state = JSON.parse([...chunks].map((chunk) => decoder.decode(chunk)).join(''));
      },
    };
  }
}

class World {
  readonly clock = new VirtualClock();
  readonly network: MemoryNetwork = memoryNetwork({
    defer: (run) => exactClock(this.clock).defer(run),
  });
  readonly random: Random;
  readonly machines: Machine[];

  constructor(seed: number) {
    this.random = serverRandom(seed, 0);
    this.machines = Object.keys(addresses).map((id) => new Machine(id, this));
    this.startAll();
  }

  run(ms: number): void {
    this.clock.runUntil(this.clock.nowMs + ms);
  }

  startAll(): void {
    for (const machine of this.machines) machine.start();
    this.run(3_000);
  }

  stopAll(): void {
    for (const machine of this.machines) machine.stop();
  }

  get leader(): ServerActor {
    return this.machines.find(({ actor }) => actor?.isLeader)!.actor!;
  }

  /** Proposes the entries together, and returns the index of the first. */
  propose(...entries: readonly ProposedEntry[]): number {
    const { leader } = this;
    const [first] = entries.map((entry) => leader.propose(entry, () => {}));
    this.run(500);
    return (first as { index: number }).index;
  }

  /** Commits the poison, a retry of it in the same session, and a write. Returns its index. */
  poison(): number {
    this.propose(command('before'));
    const sessionId = this.propose(proposal('openSession'));
    const poison = { ...command('poison'), sessionId, sequence: 1, firstUnacknowledged: 1 };
    return this.propose(poison, poison, command('behind'));
  }

  expectStates(...state: readonly string[]): void {
    this.propose(command('after'));
    for (const machine of this.machines) expect(machine.state).toEqual([...state, 'after']);
  }
}

const seeds = Array.from({ length: 12 }, (_, seed) => seed);

describe('an entry that stops the servers', () => {
  it.each(seeds)('is named, and is skipped by all replicas (seed %i)', (seed) => {
    const world = new World(seed);
    const { machines } = world;
    const odd = machines[world.random.integer(3, 'odd')]!;
    // One server survives the entry, never receives it, or is like the others.
    if (seed % 3 === 0) odd.isImmune = true;
    if (seed % 3 === 1) odd.stop();
    world.run(3_000);
    const index = world.poison();
    const isNamed = ({ reports }: Machine) => reports.length > 0;
    for (let round = 0; round < 5 && !machines.some(isNamed); round++) {
      for (const machine of machines) if (machine !== odd || seed % 3 !== 1) machine.start();
      world.run(3_000);
    }
    const reports = machines.flatMap((machine) => machine.reports);
    expect(reports).not.toEqual([]);
    for (const report of reports)
      expect(report).toMatch(new RegExp(`entry ${index} \\(.*command: the word poison\\)`, 'u'));

    world.stopAll();
    for (const machine of machines) expect(machine.skip(index)).toBeUndefined();
    world.startAll();
    world.expectStates('before', 'behind');

    const joiner = new Machine('s4', world);
    machines.push(joiner);
    joiner.start();
    world.run(100);
    world.leader.changeMembers({ add: { s4: 's4' } }, (error) => expect(error).toBeUndefined());
    world.run(3_000);
    for (const machine of machines) machine.kill();
    world.startAll();
    world.expectStates('before', 'behind', 'after');
  });

  it.each(seeds.slice(0, 6))('keeps its effect if a snapshot includes it (seed %i)', (seed) => {
    const world = new World(seed);
    const survivor = world.machines.find(({ actor }) => actor === world.leader)!;
    survivor.isImmune = true;
    const index = world.poison();
    expect(survivor.actor!.takeSnapshot()).toBeUndefined();
    world.run(500);
    world.stopAll();
    expect(survivor.skipRejection(index)).toMatch(/its snapshot includes/u);
    expect(survivor.skip(index)?.message).toMatch(/its snapshot includes/u);
    const snapshots = [...survivor.disk.image()].filter(([name]) => name.endsWith('.snap'));
    for (const { disk } of world.machines)
      disk.restoreImage(new Map([...disk.image(), ...snapshots]));
    world.startAll();
    world.expectStates('before', 'poison', 'behind');
  });

  it('separates a member that has not skipped it, until it has', () => {
    const world = new World(1);
    const [forgotten, ...others] = world.machines as [Machine, ...Machine[]];
    forgotten.isImmune = true;
    const index = world.poison();
    world.stopAll();
    for (const machine of others) machine.skip(index);
    world.startAll();
    world.propose(command('alone'));
    expect(forgotten.state).toEqual([]);
    expect(forgotten.refusals.join()).toContain(`has skipped entry ${index}, and "s1" has not`);
    forgotten.stop();
    forgotten.skip(index);
    world.startAll();
    world.expectStates('before', 'behind', 'alone');
  });

  it('cannot be an entry that is no command, or one that is written later', () => {
    const world = new World(1);
    const index = world.propose(command('first'));
    world.stopAll();
    expect(world.machines[0]!.skip(1)?.message).toMatch(/kind configuration/u);
    // The next leader's own entry takes the index in between.
    for (const machine of world.machines) expect(machine.skip(index + 2)).toBeUndefined();
    world.startAll();
    expect(world.propose(command('second'))).toBe(index + 2);
    world.stopAll();
    world.startAll();
    world.expectStates('first', 'second');
  });
});

describe('the progress note', () => {
  it('is written once after a clean stop, and after a crash until the server has caught up', () => {
    const world = new World(1);
    const [machine] = world.machines as [Machine];
    const writesDuring = (run: () => void) => {
      machine.noteWrites = 0;
      run();
      return machine.noteWrites;
    };
    const write = () => void world.propose(command('a'), command('b'));
    expect(writesDuring(write)).toBe(0);
    machine.kill();
    expect(writesDuring(() => world.startAll())).toBeGreaterThan(2);
    write();
    world.run(5_000);
    write();
    expect(writesDuring(write)).toBe(0);
    machine.stop();
    expect(writesDuring(() => world.startAll())).toBe(1);
  });

  it('blames no entry if the server is killed between two entries', () => {
    const world = new World(1);
    for (let round = 0; round < 4; round++) {
      world.propose(command('a'));
      for (const machine of world.machines) machine.kill();
      world.startAll();
    }
    expect(world.machines.flatMap(({ reports }) => reports)).toEqual([]);
  });
});
