/**
 * The command port of a process in a sharded cluster: each command is carried out by the group that
 * has its slots, whether this process hosts a server of that group or not.
 *
 * Commands that share a slot take effect in the order in which they are given, wherever that slot
 * moves meanwhile. As long as the cluster is one group, the port hands everything on as it is.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { crossSlot } from '../redis/errors.js';
import type { SlotMap } from '../redis/slotMap.js';
import { operation } from '../store/kvCommand.js';
import { coversAllKeys, slotsOf } from '../store/slots.js';
import { EverySlot } from './everySlot.js';
import { GroupsSlotMap } from './groupsSlotMap.js';
import type { GroupAccess, HostedGroup } from './hostedGroup.js';
import { SlotWhereabouts } from './routingTable.js';
import { GroupAsker } from './shardRouter.js';
import { SlotOrder } from './slotOrder.js';
import { SlotScan } from './slotScan.js';
import { isRefused, SoleGroup } from './soleGroup.js';

type Done = (outcome: PortOutcome) => void;

export interface GroupsPortOptions {
  /**
   * The groups that this process hosts, at least one, the first of the cluster first if it is
   * among them. Others may be added to the list while it serves.
   */
  readonly hosted: readonly HostedGroup[];
  /** The way to a group that it does not host; the same one whenever it is asked for. */
  readonly remote: (name: string) => GroupAccess;
  /** What a command port has besides: it is about this process. */
  readonly rest: Omit<CommandPort, 'execute' | 'query' | 'slots'>;
  readonly clock: Clock;
  /** How long a command waits for slots that nobody serves just now, ms. Default 5,000. */
  readonly timeoutMs?: number;
}

export class GroupsPort implements CommandPort {
  readonly slots: SlotMap;
  readonly #options: GroupsPortOptions;
  readonly #sole: SoleGroup;
  readonly #asker: GroupAsker;
  readonly #order: SlotOrder;
  readonly #every: EverySlot;
  readonly #scan: SlotScan;

  constructor(options: GroupsPortOptions) {
    const { hosted, remote, clock, timeoutMs = 5_000 } = options;
    const whereabouts = new SlotWhereabouts(hosted);
    const access = (name: string) =>
      hosted.find((group) => group.name === name)?.port ?? remote(name);
    const asker = new GroupAsker({ whereabouts, access, clock, timeoutMs });
    this.#options = options;
    this.#sole = new SoleGroup(hosted, (command, done) => this.#execute(command, done));
    this.#asker = asker;
    this.#order = new SlotOrder({
      ask: (request) => asker.ask(request),
      flush: () => hosted.forEach(({ port }) => port.flush?.()),
      groupOf: (slot) => (whereabouts.isMoving(slot) ? undefined : whereabouts.groupOf(slot)),
      clock,
    });
    this.#every = new EverySlot(asker, whereabouts);
    this.#scan = new SlotScan(asker, whereabouts);
    this.slots = new GroupsSlotMap({ hosted, whereabouts, access, clock });
  }

  execute(command: Uint8Array, done: Done): void {
    this.#sole.execute(command, done);
  }

  query(query: Uint8Array, done: Done, whenRoom?: (run: () => void) => void): void {
    if (!this.#sole.isAlone) return this.#query(query, done, whenRoom);
    const answered = (outcome: PortOutcome) => {
      if (isRefused(outcome)) this.#query(query, done, whenRoom);
      else done(outcome);
    };
    this.#options.hosted[0]!.port.query(query, answered, whenRoom);
  }

  status(): Readonly<Record<string, string | number>> {
    return this.#options.rest.status();
  }

  wallMs(): number {
    return this.#options.rest.wallMs();
  }

  sendOverdueHeartbeats(): void {
    this.#options.rest.sendOverdueHeartbeats?.();
  }

  get memory() {
    return this.#options.rest.memory;
  }

  get admin() {
    return this.#options.rest.admin;
  }

  #execute(command: Uint8Array, done: Done): void {
    const run = this.#ofAllKeys(command);
    if (run !== undefined) return run(done);
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) this.#anywhere('execute', command, done);
    else this.#order.give(command, slots, done);
  }

  #query(query: Uint8Array, done: Done, whenRoom = atOnce): void {
    const run = this.#ofAllKeys(query);
    if (run !== undefined) return whenRoom(() => run(done));
    const slots = slotsOf(query);
    if (slots === 'all' || slots.length === 0) this.#anywhere('query', query, done);
    else this.#asker.ask({ kind: 'query', bytes: query, slots, done, whenRoom });
  }

  /** What carries out a command that is about all keys; undefined for every other one. */
  #ofAllKeys(command: Uint8Array): ((done: Done) => void) | undefined {
    if (EverySlot.takes(command)) return (done) => this.#every.run(command, done);
    const code = command[0];
    const mayBe = code === operation.scan || code === operation.transaction;
    if (!mayBe || !coversAllKeys(command)) return undefined;
    if (code === operation.scan) return (done) => this.#scan.begin(command, done);
    // EXEC with such a command in it: no group can do that, and several not as one.
    return (done) => done({ type: 'done', index: 0, value: crossSlot });
  }

  /** What names no key, such as a command that is none, any group can answer. */
  #anywhere(kind: 'execute' | 'query', command: Uint8Array, done: Done): void {
    this.#options.hosted[0]!.port[kind](command, done);
  }
}

const atOnce = (run: () => void) => run();
