/**
 * Request routing: the `CommandPort` of a process in a sharded cluster. Each command runs in the
 * Raft group that owns its slots, whether or not this process hosts a server of that group.
 *
 * - The shard router (`services/sharding/shards/routing/shardRouter.ts`) finds the owner, follows redirects,
 *   keeps the order within each slot and batches commands. `slotRouter.ts` sets it up for the
 *   store.
 * - For keys of several groups, `splitCommand.ts` splits the command. Writes then use two-phase
 *   commit (`crossGroupWrites.ts`), and reads an optimistic read with validation
 *   (`crossGroupReads.ts`).
 * - `scatterGather.ts` and `slotScan.ts` implement the commands on the whole keyspace, and
 *   `pipelinedKeyspaceReads.ts` orders those reads among the writes of a pipeline.
 * - `slotRouting.ts` picks among these parts, and `routingSupervisor.ts` replaces them after an
 *   unexpected exception.
 * - `groupsSlotMap.ts` describes the topology to cluster-aware clients.
 *
 * While the cluster has one group, commands bypass all of this (`SingleGroupPath`). `../process/`
 * supplies the local and remote groups.
 *
 * Invariant: commands that share a slot take effect in submission order, wherever the slot moves.
 *
 * Limits: FLUSHALL, DBSIZE and KEYS are not atomic across groups. RENAME and COPY across groups,
 * and EXEC with a command on the whole keyspace, fail with CROSSSLOT.
 */

import type { Clock } from '../../../actors/time/clock.js';
import { type Shards, subtractRange } from '../../sharding/shardable/shardRanges.js';
import { OwnerLoader } from '../../sharding/shards/routing/ownerLoader.js';
import type { RoutingTable } from '../../sharding/shards/routing/routingTable.js';
import type { ShardStatus } from '../../sharding/shards/shardStatus.js';
import { crossSlot } from '../protocol/errors.js';
import { replyType } from '../protocol/reply.js';
import type {
  CommandPort,
  CommandRuns,
  GroupLogs,
  OnOutcome,
  PortOutcome,
  PortSuccess,
} from '../redis/commandPort.js';
import type { SlotMap } from '../redis/slotMap.js';
import { scriptOpcode } from '../store/commands/scriptCommands.js';
import { slotCount } from '../store/keySlot.js';
import { firstQueryOpcode, operation } from '../store/kvCommand.js';
import { coversAllKeys, slotCodec, slotsOf } from '../store/slots.js';
import { GroupsSlotMap } from './groupsSlotMap.js';
import { type GroupAccess, groupNamesOf, type HostedGroup } from './hostedGroup.js';
import { runRoleOf } from './pipelinedKeyspaceReads.js';
import { RoutingSupervisor } from './routingSupervisor.js';
import { coversAllScripts, SentScripts } from './scriptRouting.js';
import { outcomeWithReply, redirectOf, type SlotRouter, slotRouter } from './slotRouter.js';
import { SlotRouting } from './slotRouting.js';
import { WriteCoalescer } from './writeCoalescer.js';

export interface GroupsPortOptions {
  /**
   * The groups that this process hosts. There is at least one. If the cluster's first group is
   * hosted here, it comes first. The list may change while the port is in use.
   */
  readonly hosted: readonly HostedGroup[];
  /** Returns the shared connection to a group that this process does not host. */
  readonly remote: (name: string) => GroupAccess;
  /** Sends a request to watch a group's log. If it is omitted, subscriptions are unavailable. */
  readonly watch?: GroupLogs['watch'];
  /** Runs a command exactly once, using a session with the group. By default no session is used. */
  readonly executeOnce?: GroupLogs['execute'];
  /** The members of `CommandPort` that describe this process and need no routing. */
  readonly processInfo: Omit<CommandPort, 'execute' | 'query' | 'isSharded' | 'runs' | 'slots'>;
  readonly clock: Clock;
  /** How long a command waits for slots that no group currently serves, in ms. Default 5,000. */
  readonly timeoutMs?: number;
}

export class GroupsPort implements CommandPort {
  readonly slots: SlotMap;
  readonly groupLogs: GroupLogs | undefined;
  readonly #options: GroupsPortOptions;
  readonly #singleGroupPath: SingleGroupPath;
  readonly #routing: RoutingSupervisor<SlotRouting>;
  readonly #runs: CommandRuns = {
    roleOf: runRoleOf,
    execute: (commands, done) => this.#executeRun(commands, done),
  };
  readonly #routingTable: RoutingTable;
  readonly #sentScripts = new SentScripts();
  /**
   * The router for GET. It needs no `RoutingSupervisor`, as a GET never waits in a shared queue.
   */
  readonly #getRouter: SlotRouter;
  /** The router for `executeOnce`. Later commands may overtake one that it has to redirect. */
  readonly #sessionRouter: SlotRouter;

  constructor(options: GroupsPortOptions) {
    const { hosted, remote, clock, timeoutMs = 5_000 } = options;
    const access = (name: string) =>
      hosted.find((group) => group.name === name)?.port ?? remote(name);
    const { routingTable } = new OwnerLoader({
      hosted,
      shardCount: slotCount,
      groups(): readonly string[] {
        const { groups, leaving } = routingTable.plan;
        const names = Object.keys({ ...groups, ...leaving });
        return names.filter((name) => !hosted.some((group) => group.name === name));
      },
      queryStatus: (name, done) =>
        access(name).query(slotCodec.statusQuery, (outcome) => done(statusOf(outcome))),
      clock,
    });
    const sentScripts = this.#sentScripts;
    this.#routing = new RoutingSupervisor(
      { clock, access },
      (environment) =>
        new SlotRouting({ ...environment, routingTable, hosted, sentScripts, timeoutMs }),
    );
    this.#options = options;
    this.#routingTable = routingTable;
    this.#getRouter = slotRouter({ routingTable, access, clock, timeoutMs });
    this.#sessionRouter = slotRouter({
      routingTable,
      access,
      execute: options.executeOnce,
      clock,
      timeoutMs,
      runAcrossGroups: ({ done }) => done(outcomeWithReply(crossSlot)),
    });
    this.#singleGroupPath = new SingleGroupPath(hosted, clock, (command, done) =>
      this.routeCommand(command, done),
    );
    this.groupLogs = options.watch && {
      names: () => groupNamesOf(routingTable.plan, hosted),
      execute: (name, command, done) => access(name).execute(command, done),
      watch: options.watch,
    };
    this.slots = new GroupsSlotMap({ hosted, routingTable, access, clock });
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    this.#singleGroupPath.execute(command, this.#sentScripts.track(command, done));
  }

  executeOnce(command: Uint8Array, done: OnOutcome): void {
    // This router skips the per-slot queue, since later writes could overtake a queued command.
    const shards = slotsOf(command) as readonly number[];
    this.#sessionRouter.route({ kind: 'execute', message: command, shards, done });
  }

  query(query: Uint8Array, done: OnOutcome, whenWritable?: (run: () => void) => void): void {
    if (!this.#singleGroupPath.isActive) return this.routeQuery(query, done, whenWritable);
    const onOutcome = (outcome: PortOutcome) => {
      if (isRedirect(outcome)) this.routeQuery(query, done, whenWritable);
      else if (!isClusterWideResult(query, outcome)) done(outcome);
      else {
        this.#singleGroupPath.checkCoverage(query, outcome, (coverage) => {
          if (coverage === 'all') done(outcome);
          else if (coverage === 'part') this.routeQuery(query, done, whenWritable);
          else done(unconfirmedRead);
        });
      }
    };
    this.#options.hosted[0]!.port.query(query, onOutcome, whenWritable);
  }

  peek(query: Uint8Array): Uint8Array | undefined {
    const slots = slotsOf(query);
    const ownsSlots = ({ name }: HostedGroup) =>
      slots !== 'all' && slots.every((slot) => this.#routingTable.groupOf(slot) === name);
    return this.#options.hosted.find(ownsSlots)?.port.peek?.(query).value;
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

  get runs(): CommandRuns | undefined {
    return this.isSharded ? this.#runs : undefined;
  }

  get memory() {
    return this.#options.processInfo.memory;
  }

  get admin() {
    return this.#options.processInfo.admin;
  }

  whenUnexpected(listener: (error: unknown) => void): void {
    this.#routing.onError = listener;
  }

  routeCommand(command: Uint8Array, done: OnOutcome): void {
    this.#routing.run((routing, onOutcome) => routing.execute(command, onOutcome), done);
  }

  routeQuery(query: Uint8Array, done: OnOutcome, whenWritable?: (run: () => void) => void): void {
    const shards = query[0] === operation.get ? slotsOf(query) : 'all';
    if (shards === 'all' || shards.length === 0) this.#superviseQuery(query, done, whenWritable);
    else this.#getRouter.route({ kind: 'query', message: query, shards, done, whenWritable });
  }

  #superviseQuery(
    query: Uint8Array,
    done: OnOutcome,
    whenWritable?: (run: () => void) => void,
  ): void {
    this.#routing.run((routing, onOutcome) => routing.query(query, onOutcome, whenWritable), done);
  }

  /**
   * Executes a batch of pipelined commands as a single request to the routing supervisor. The
   * request ends when all commands have completed, or when one of them throws.
   */
  #executeRun(
    commands: readonly Uint8Array[],
    done: (position: number, outcome: PortOutcome) => void,
  ): void {
    const pending = new Set(commands.keys());
    this.#routing.run(
      (routing, onEnd) =>
        routing.runs.execute(commands, (position, outcome) => {
          if (!pending.delete(position)) return;
          done(position, outcome);
          if (pending.size === 0) onEnd(outcome);
        }),
      (outcome) => {
        for (const position of pending) if (pending.delete(position)) done(position, outcome);
      },
    );
  }
}

function statusOf(outcome: PortOutcome): ShardStatus | undefined {
  const status = outcome.type === 'done' ? slotCodec.readAnswer(outcome.value) : undefined;
  return status !== undefined && 'owned' in status ? status : undefined;
}

/** Whether `outcome` is the successful result of a request on all keys or all scripts. */
function isClusterWideResult(request: Uint8Array, outcome: PortOutcome): outcome is PortSuccess {
  if (outcome.type !== 'done' || outcome.value[0] === replyType.error) return false;
  return coversAllKeys(request) || coversAllScripts(request);
}

/** Whether a group held all or only part of the keys (or scripts) when it ran a request. */
type Coverage = 'all' | 'part' | 'unknown';

const allSlots: readonly Shards[] = [{ first: 0, last: slotCount - 1 }];
const coverageReason = 'some keys or scripts may be in another group';
const unconfirmedRead: PortOutcome = { type: 'notDone', reason: coverageReason };
const unconfirmedWrite: PortOutcome = { type: 'unknown', reason: coverageReason };

type PendingCommand = readonly [command: Uint8Array, done: OnOutcome];

/**
 * The fast path for a cluster with one group: it passes commands straight to that group. Once the
 * cluster has more groups, this path waits for the commands in flight to complete. Any redirected
 * commands are then handed to `fallback`, ahead of all later commands.
 */
class SingleGroupPath {
  readonly #hosted: readonly HostedGroup[];
  readonly #fallback: (command: Uint8Array, done: OnOutcome) => void;
  readonly #coalescer: WriteCoalescer;
  #hasOtherGroups = false;
  #inFlightCount = 0;
  /**
   * The number of commands that `fallback` is retrying while the group has no shard plan. This
   * happens after the group was recovered from the loss of its majority.
   */
  #retriedCount = 0;
  #redirected: PendingCommand[] = [];
  #queued: PendingCommand[] = [];

  /** `fallback` receives commands once the cluster has several groups. */
  constructor(
    hosted: readonly HostedGroup[],
    clock: Clock,
    fallback: (command: Uint8Array, done: OnOutcome) => void,
  ) {
    this.#hosted = hosted;
    this.#coalescer = new WriteCoalescer(() => hosted[0]!.port, clock);
    this.#fallback = (command, done) => {
      if (hosted[0]!.shardStatus().plan.number > 0) return fallback(command, done);
      this.#retriedCount++;
      fallback(command, (outcome) => {
        this.#retriedCount--;
        done(outcome);
      });
    };
  }

  /** Whether the cluster has one group, as far as this process knows. */
  get isActive(): boolean {
    if (this.#hosted.length > 1) this.#hasOtherGroups = true;
    else {
      const { plan, recovery } = this.#hosted[0]!.shardStatus();
      // A group recovered from a lost majority redirects commands while it awaits other groups.
      const isIdle = this.#inFlightCount === 0 && this.#retriedCount === 0;
      if (plan.number > 0) this.#hasOtherGroups = true;
      else if (recovery?.isSettled === true && isIdle) this.#hasOtherGroups = false;
    }
    return !this.#hasOtherGroups;
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    if (!this.isActive) {
      if (this.#inFlightCount === 0) this.#fallback(command, done);
      else this.#queued.push([command, done]);
      return;
    }
    this.#inFlightCount++;
    this.#coalescer.execute(command, (outcome) => {
      if (isRedirect(outcome)) return this.#finish(command, done, undefined);
      if (!isClusterWideResult(command, outcome)) return this.#finish(command, done, outcome);
      this.checkCoverage(command, outcome, (coverage) => {
        // Only a flush may be repeated. A repeated read would see writes that were sent after it.
        const isFlush = command[0] === operation.clear || command[0] === scriptOpcode.flush;
        const mustRepeat = coverage === 'part' && isFlush;
        const failure = command[0]! < firstQueryOpcode ? unconfirmedWrite : unconfirmedRead;
        if (mustRepeat) this.#finish(command, done, undefined);
        else this.#finish(command, done, coverage === 'all' ? outcome : failure);
      });
    });
  }

  /**
   * Finds out whether the group held all keys or scripts when it produced a result. A request
   * without slots is never redirected, and a restarted or lagging server may not know of other
   * groups yet. Calls from scripts need no check: the store rejects them unless it has all slots.
   */
  checkCoverage(request: Uint8Array, { index }: PortSuccess, done: (coverage: Coverage) => void) {
    const group = this.#hosted[0]!;
    const { port } = group;
    const onStatus = (outcome: PortOutcome): void => {
      if (outcome.type !== 'done') return done('unknown');
      const status = statusOf(outcome);
      if (status === undefined || status.plan.number === 0) return done('all');
      this.#hasOtherGroups = true;
      // A retry can reach the other groups' scripts only once this server has the shard plan.
      if (coversAllScripts(request))
        return done(group.shardStatus().plan.number > 0 ? 'part' : 'unknown');
      const unownedRanges = status.owned.reduce(subtractRange, allSlots);
      done(unownedRanges.length === 0 ? 'all' : 'part');
    };
    const localResult = port.peek?.(slotCodec.statusQuery);
    if (localResult !== undefined && localResult.index >= index) onStatus(localResult);
    else port.query(slotCodec.statusQuery, onStatus);
  }

  /** Ends a command that was in flight. Without an outcome, the command goes to `fallback`. */
  #finish(command: Uint8Array, done: OnOutcome, outcome: PortOutcome | undefined): void {
    if (outcome === undefined) {
      this.#hasOtherGroups = true;
      this.#redirected.push([command, done]);
    } else done(outcome);
    // Decrement after `done`, so that a command submitted by `done` cannot overtake queued ones.
    this.#inFlightCount--;
    if (this.#inFlightCount === 0 && this.#hasOtherGroups) this.#drainToFallback();
  }

  #drainToFallback(): void {
    const pending = [...this.#redirected.splice(0), ...this.#queued.splice(0)];
    for (const [command, done] of pending) this.#fallback(command, done);
  }
}

function isRedirect(outcome: PortOutcome): boolean {
  return redirectOf(outcome) !== undefined;
}
