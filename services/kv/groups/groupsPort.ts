/**
 * Request routing: the `CommandPort` of a process in a sharded cluster. Each command runs in the
 * Raft group that owns its slots, whether or not this process hosts a server of that group.
 *
 * - The shard router (`services/shards/shardRouter.ts`) finds the owner, follows redirects, keeps
 *   the order within each slot and batches commands. `slotRouter.ts` sets it up for the store.
 * - For keys of several groups, `splitCommand.ts` splits the command. Writes then use two-phase
 *   commit (`crossGroupWrites.ts`), and reads an optimistic read with validation
 *   (`crossGroupReads.ts`).
 * - `scatterGather.ts` and `slotScan.ts` implement the commands on the whole keyspace, and
 *   `keyspaceRuns.ts` orders those reads among the writes of a pipeline.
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
import type { ShardObjection } from '../../shardable/shardable.js';
import { RoutingTable } from '../../shards/routingTable.js';
import { crossSlot } from '../protocol/errors.js';
import type { CommandPort, OnOutcome, PortOutcome } from '../redis/commandPort.js';
import type { SlotMap } from '../redis/slotMap.js';
import { slotCount } from '../store/keySlot.js';
import { commandFromFields, operation } from '../store/kvCommand.js';
import { onlyReads } from '../store/operations/runOperation.js';
import { rangeArguments } from '../store/slotRanges.js';
import { coversAllKeys, slotsOf } from '../store/slots.js';
import { CrossGroupReads } from './crossGroupReads.js';
import { CrossGroupWrites } from './crossGroupWrites.js';
import { GroupsSlotMap } from './groupsSlotMap.js';
import type { GroupAccess, HostedGroup } from './hostedGroup.js';
import { KeyspaceRuns } from './keyspaceRuns.js';
import { ScatterGather } from './scatterGather.js';
import { redirectOf, type SlotRouter, slotRouter } from './slotRouter.js';
import { SlotScan } from './slotScan.js';

export interface GroupsPortOptions {
  /**
   * The groups that this process hosts. There is at least one. If the cluster's first group is
   * hosted here, it comes first. The list may change while the port is in use.
   */
  readonly hosted: readonly HostedGroup[];
  /**
   * Returns the connection to a group that is not hosted here. Repeated calls for a group return
   * the same connection.
   */
  readonly remote: (name: string) => GroupAccess;
  /** The members of `CommandPort` that describe this process and need no routing. */
  readonly processInfo: Omit<CommandPort, 'execute' | 'query' | 'isSharded' | 'runs' | 'slots'>;
  readonly clock: Clock;
  /** How long a command waits for slots that no group currently serves, in ms. Default 5,000. */
  readonly timeoutMs?: number;
}

/** Minimum time between two searches for a slot's unknown owner, in ms. */
const fetchIntervalMs = 250;

export class GroupsPort implements CommandPort {
  readonly slots: SlotMap;
  readonly #options: GroupsPortOptions;
  readonly #singleGroupPath: SingleGroupPath;
  readonly #router: SlotRouter;
  readonly #scatterGather: ScatterGather;
  readonly #scan: SlotScan;
  readonly #runs: KeyspaceRuns;
  #nextFetchMs = Number.NEGATIVE_INFINITY;

  constructor(options: GroupsPortOptions) {
    const { hosted, remote, clock, timeoutMs = 5_000 } = options;
    const routingTable = new RoutingTable({
      hosted,
      shardCount: slotCount,
      defaultGroup: () => hosted[0]!.name,
      onOwnerUnknown: () => this.#fetchOwners(),
    });
    const access = (name: string) =>
      hosted.find((group) => group.name === name)?.port ?? remote(name);
    const router = slotRouter({
      routingTable,
      access,
      clock,
      timeoutMs,
      flush: () => hosted.forEach(({ port }) => port.flush?.()),
      runAcrossGroups({ message, shards, done, whenRoom = runImmediately }, tableVersion) {
        const onRead: OnOutcome = (outcome) => {
          const hasMoved = routingTable.hasChangedSince(tableVersion, shards);
          done(hasMoved && outcome.type === 'done' ? { ...outcome, wasRedirected: true } : outcome);
        };
        whenRoom(() =>
          onlyReads(message) ? reads.run(message, onRead) : writes.run(message, done),
        );
      },
    });
    const crossGroupOptions = {
      access,
      clock,
      groupOf: (slot: number) => routingTable.groupOf(slot),
      onRedirect: (redirect: ShardObjection) => routingTable.learnRedirect(redirect),
    };
    const writes = new CrossGroupWrites({
      ...crossGroupOptions,
      timeoutMs,
      refreshOwner(slot, done) {
        const message = commandFromFields(
          operation.countSlots,
          0,
          rangeArguments([{ first: slot, last: slot }]),
        );
        const onOutcome: OnOutcome = (outcome) => {
          const owner = outcome.type === 'done' ? outcome.logName : undefined;
          if (owner !== undefined && owner !== routingTable.groupOf(slot))
            routingTable.learnOwner(slot, owner);
          done();
        };
        router.route({ kind: 'query', message, shards: [slot], done: onOutcome });
      },
    });
    const reads = new CrossGroupReads({
      ...crossGroupOptions,
      transact: (command, done) => writes.run(command, done),
    });
    this.#options = options;
    this.#singleGroupPath = new SingleGroupPath(hosted, (command, done) =>
      this.routeCommand(command, done),
    );
    this.#router = router;
    this.#scatterGather = new ScatterGather(router, routingTable);
    this.#scan = new SlotScan(router, routingTable);
    this.#runs = new KeyspaceRuns({
      router,
      routingTable,
      runAlone: (command, done) => this.routeCommand(command, done),
    });
    this.slots = new GroupsSlotMap({ hosted, routingTable, access, clock });
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    this.#singleGroupPath.execute(command, done);
  }

  query(query: Uint8Array, done: OnOutcome, whenRoom?: (run: () => void) => void): void {
    if (!this.#singleGroupPath.isActive) return this.routeQuery(query, done, whenRoom);
    const onOutcome = (outcome: PortOutcome) => {
      if (isRedirect(outcome)) this.routeQuery(query, done, whenRoom);
      else done(outcome);
    };
    this.#options.hosted[0]!.port.query(query, onOutcome, whenRoom);
  }

  status(): Readonly<Record<string, string | number>> {
    return this.#options.processInfo.status();
  }

  wallMs(): number {
    return this.#options.processInfo.wallMs();
  }

  sendOverdueHeartbeats(): void {
    this.#options.processInfo.sendOverdueHeartbeats?.();
  }

  get isSharded(): boolean {
    return !this.#singleGroupPath.isActive;
  }

  get runs(): KeyspaceRuns | undefined {
    return this.isSharded ? this.#runs : undefined;
  }

  get memory() {
    return this.#options.processInfo.memory;
  }

  get admin() {
    return this.#options.processInfo.admin;
  }

  routeCommand(command: Uint8Array, done: OnOutcome): void {
    const run = this.#keyspaceHandlerFor(command);
    if (run !== undefined) return run(done);
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('execute', command, done);
    else this.#router.execute(command, slots, done);
  }

  routeQuery(query: Uint8Array, done: OnOutcome, whenRoom = runImmediately): void {
    const run = this.#keyspaceHandlerFor(query);
    if (run !== undefined) return whenRoom(() => run(done));
    const slots = slotsOf(query);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('query', query, done);
    else this.#router.route({ kind: 'query', message: query, shards: slots, done, whenRoom });
  }

  /** Returns the handler of a command on the whole keyspace, or undefined for other commands. */
  #keyspaceHandlerFor(command: Uint8Array): ((done: OnOutcome) => void) | undefined {
    if (ScatterGather.supports(command)) return (done) => this.#scatterGather.run(command, done);
    const opcode = command[0];
    const mayCoverAllKeys = opcode === operation.scan || opcode === operation.transaction;
    if (!mayCoverAllKeys || !coversAllKeys(command)) return undefined;
    if (opcode === operation.scan) return (done) => this.#scan.run(command, done);
    // An EXEC that contains a command on the whole keyspace cannot run atomically across groups.
    return (done) => done({ type: 'done', index: 0, value: crossSlot });
  }

  /** Fetches the remote groups' slots into the routing table, as building the slot map does. */
  #fetchOwners(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#nextFetchMs) return;
    this.#nextFetchMs = nowMs + fetchIntervalMs;
    this.slots.groups(() => {});
  }

  /** Runs a command that has no keys, such as a malformed one. Any group can run it. */
  #runOnAnyGroup(kind: 'execute' | 'query', command: Uint8Array, done: OnOutcome): void {
    this.#options.hosted[0]!.port[kind](command, done);
  }
}

const runImmediately = (run: () => void) => run();

type PendingCommand = readonly [command: Uint8Array, done: OnOutcome];

/**
 * The fast path for a cluster with one group: it passes commands straight to that group. Once the
 * cluster has more groups, this path waits for the commands in flight to complete. Any redirected
 * commands are then handed to `fallback`, ahead of all later commands.
 */
class SingleGroupPath {
  readonly #hosted: readonly HostedGroup[];
  readonly #fallback: (command: Uint8Array, done: OnOutcome) => void;
  #hasOtherGroups = false;
  #inFlightCount = 0;
  #redirected: PendingCommand[] = [];
  #queued: PendingCommand[] = [];

  /** `fallback` receives commands once the cluster has several groups. */
  constructor(
    hosted: readonly HostedGroup[],
    fallback: (command: Uint8Array, done: OnOutcome) => void,
  ) {
    this.#hosted = hosted;
    this.#fallback = fallback;
  }

  /** Whether the cluster has one group, as far as this process knows. */
  get isActive(): boolean {
    if (this.#hasOtherGroups) return false;
    const [group] = this.#hosted;
    this.#hasOtherGroups = this.#hosted.length > 1 || group!.shardStatus().plan.number > 0;
    return !this.#hasOtherGroups;
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    if (!this.isActive) {
      if (this.#inFlightCount === 0) this.#fallback(command, done);
      else this.#queued.push([command, done]);
      return;
    }
    this.#inFlightCount++;
    this.#hosted[0]!.port.execute(command, (outcome) => {
      this.#inFlightCount--;
      if (isRedirect(outcome)) {
        this.#hasOtherGroups = true;
        this.#redirected.push([command, done]);
      } else done(outcome);
      if (this.#inFlightCount === 0 && this.#hasOtherGroups) this.#drainToFallback();
    });
  }

  #drainToFallback(): void {
    const pending = [...this.#redirected.splice(0), ...this.#queued.splice(0)];
    for (const [command, done] of pending) this.#fallback(command, done);
  }
}

/** Whether a group rejected a request because its slots have moved or are migrating. */
function isRedirect(outcome: PortOutcome): boolean {
  return redirectOf(outcome) !== undefined;
}
