/**
 * Request routing: the `CommandPort` of a process in a sharded cluster. Each command runs in the
 * Raft group that owns its slots, whether or not this process hosts a server of that group.
 *
 * - `shardRouter.ts` sends a request to the owner according to `routingTable.ts`, a cache that may
 *   be stale. A group redirects a request for slots that it does not serve, without any effect,
 *   and the router retries with backoff until `timeoutMs`.
 * - `slotSequencer.ts` allows one write entry in flight per slot, so that a retry cannot reorder
 *   commands, and batches the commands that wait.
 * - For keys of several groups, `splitCommand.ts` splits the command. Writes then use two-phase
 *   commit (`crossGroupWrites.ts`), and reads an optimistic read with validation
 *   (`crossGroupReads.ts`).
 * - `scatterGather.ts` and `slotScan.ts` implement the commands on the whole keyspace.
 * - `groupsSlotMap.ts` describes the topology to cluster-aware clients.
 *
 * While the cluster has one group, commands bypass all of this (`SingleGroupPath`). `../hosting/`
 * supplies the local and remote groups.
 *
 * Invariant: commands that share a slot take effect in submission order, wherever the slot moves.
 *
 * Limits: FLUSHALL, DBSIZE and KEYS are not atomic across groups. RENAME and COPY across groups,
 * and EXEC with a command on the whole keyspace, fail with CROSSSLOT.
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
   * The groups that this process hosts: at least one, starting with the cluster's first group if it
   * is hosted here. The list may change while the port is in use.
   */
  readonly hosted: readonly HostedGroup[];
  /** Returns the connection to a group that is not hosted here, always the same one. */
  readonly remote: (name: string) => GroupAccess;
  /** The members of `CommandPort` that describe this process and need no routing. */
  readonly rest: Omit<CommandPort, 'execute' | 'query' | 'slots'>;
  readonly clock: Clock;
  /** How long a command waits for slots that no group currently serves, in ms. Default 5,000. */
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

  /** Returns the handler of a command on the whole keyspace, or undefined for other commands. */
  #ofAllKeys(command: Uint8Array): ((done: Done) => void) | undefined {
    if (EverySlot.takes(command)) return (done) => this.#every.run(command, done);
    const code = command[0];
    const mayBe = code === operation.scan || code === operation.transaction;
    if (!mayBe || !coversAllKeys(command)) return undefined;
    if (code === operation.scan) return (done) => this.#scan.begin(command, done);
    // An EXEC that contains such a command cannot run atomically across groups.
    return (done) => done({ type: 'done', index: 0, value: crossSlot });
  }

  /** Any group can run a command without keys, such as a malformed one. */
  #anywhere(kind: 'execute' | 'query', command: Uint8Array, done: Done): void {
    this.#options.hosted[0]!.port[kind](command, done);
  }
}

const atOnce = (run: () => void) => run();
