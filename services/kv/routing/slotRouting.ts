/** Dispatches each command or query to the routing component that handles its kind. */
import type { Backpressure } from '../../../actors/routing/queryEvaluator.js';
import { groupNamesOf, type HostedGroup } from '../../platform/host/connections/hostedGroup.js';
import type { GroupLogs, OnOutcome, PortOutcome } from '../../platform/redis/commandPort.js';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { crossSlot } from '../../platform/redis/protocol/errors.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import type { ShardRequest } from '../../platform/sharding/shards/routing/shardRequest.js';
import { needsCommonGroup, onlyReads } from '../store/commands/commandTraits.js';
import { operation } from '../store/kvCommand.js';
import { rangeArguments } from '../store/slotRanges.js';
import { coversAllKeys, slotsOf } from '../store/slots.js';
import { crossGroupLimitError } from './crossGroupLimits.js';
import { CrossGroupReads } from './crossGroupReads.js';
import { CrossGroupWrites } from './crossGroupWrites.js';
import { KeyspaceRuns } from './pipelinedKeyspaceReads.js';
import type { SupervisedEnvironment } from './routingSupervisor.js';
import { ScatterGather } from './scatterGather.js';
import { ScriptRouting, type SentScripts } from './scriptRouting.js';
import { outcomeWithReply, type SlotRouter, slotRouter } from './slotRouter.js';
import { SlotScan } from './slotScan.js';

export interface SlotRoutingOptions extends SupervisedEnvironment {
  readonly routingTable: RoutingTable;
  readonly hosted: readonly HostedGroup[];
  readonly sentScripts: SentScripts;
  /** Runs a command in a session with its group. By default no session is used. */
  readonly executeOnce: GroupLogs['execute'] | undefined;
  readonly timeoutMs: number;
}

/** Consecutive commands of one connection (`CommandRuns`), and the callback for each outcome. */
export interface CommandRun {
  readonly commands: readonly Uint8Array[];
  readonly onOutcome: (position: number, outcome: PortOutcome) => void;
}

/** From this size on, in bytes, a command is split by group in a separate event-loop tick. */
const largeCommandBytesMin = 256 * 1024;

export class SlotRouting {
  readonly #runs: KeyspaceRuns;
  readonly #options: SlotRoutingOptions;
  readonly #router: SlotRouter;
  readonly #reads: CrossGroupReads;
  readonly #writes: CrossGroupWrites;
  readonly #scatterGather: ScatterGather;
  readonly #scan: SlotScan;
  readonly #scripts: ScriptRouting;

  constructor(options: SlotRoutingOptions) {
    const { routingTable, hosted, access, unguardedAccess, guard, executeOnce, clock, timeoutMs } =
      options;
    const groups = () => groupNamesOf(routingTable.plan, hosted);
    const scripts = new ScriptRouting({ groups, access, sent: options.sentScripts, clock });
    this.#scripts = scripts;
    const router = slotRouter({
      routingTable,
      send(group, { kind, message, whenWritable, usesSession }, done) {
        if (kind === 'query') unguardedAccess(group).query(message, guard(done), whenWritable);
        else if (usesSession && executeOnce) executeOnce(group, message, guard(done));
        else if (!scripts.tryExecute(group, message, done))
          unguardedAccess(group).execute(message, guard(done));
      },
      clock,
      timeoutMs,
      flush: () => hosted.forEach(({ port }) => port.flush?.()),
      runAcrossGroups: (request, tableVersion) => {
        if (request.usesSession) return request.done(outcomeWithReply(crossSlot));
        const run = () => this.#runAcrossGroups(request, tableVersion);
        // Parsing and splitting a large command are both slow, so let timers and I/O run between.
        if (request.message.length < largeCommandBytesMin) run();
        else clock.schedule(0, () => clock.defer(run));
      },
    });
    const crossGroupOptions = {
      access,
      clock,
      groupOf: (slot: number) => routingTable.groupOf(slot),
      onRedirect: (redirect: ShardObjection) => routingTable.learnRedirect(redirect),
    };
    this.#options = options;
    this.#router = router;
    this.#writes = new CrossGroupWrites({
      ...crossGroupOptions,
      timeoutMs,
      refreshOwner: (slot, done) => this.#refreshOwner(slot, done),
    });
    this.#reads = new CrossGroupReads({
      ...crossGroupOptions,
      transact: (command, done) => this.#writes.run(command, done),
    });
    this.#scatterGather = new ScatterGather(router, routingTable);
    this.#scan = new SlotScan(router, routingTable);
    const runAlone = (command: Uint8Array, done: OnOutcome) => this.execute(command, done);
    this.#runs = new KeyspaceRuns({ router, routingTable, runAlone });
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    if (isOnKeyspace(command)) return this.#runOnKeyspace(command, done);
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('execute', command, done);
    else this.#router.execute(command, slots, done);
  }

  /** Skips the slot's queue, since later writes could overtake a queued command. */
  executeOnce(command: Uint8Array, done: OnOutcome): void {
    const shards = slotsOf(command) as readonly number[];
    this.#router.route({ kind: 'execute', message: command, shards, done, usesSession: true });
  }

  /** Calls `done` with the last outcome of the run. */
  executeRun({ commands, onOutcome }: CommandRun, done: OnOutcome): void {
    let pendingCount = commands.length;
    this.#runs.execute(commands, (position, outcome) => {
      onOutcome(position, outcome);
      if (--pendingCount === 0) done(outcome);
    });
  }

  query(query: Uint8Array, done: OnOutcome, whenWritable?: Backpressure): void {
    if (isOnKeyspace(query)) return this.#runOnKeyspace(query, done, whenWritable);
    const slots = slotsOf(query);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('query', query, done);
    else this.#router.route({ kind: 'query', message: query, shards: slots, done, whenWritable });
  }

  #runOnKeyspace(command: Uint8Array, done: OnOutcome, whenWritable = runImmediately): void {
    whenWritable(() => {
      if (ScatterGather.supports(command)) this.#scatterGather.run(command, done);
      else if (command[0] === operation.scan) this.#scan.run(command, done);
      // An EXEC that contains a command on the whole keyspace cannot run atomically across groups.
      else done(outcomeWithReply(crossSlot));
    });
  }

  /**
   * Runs a command that has no keys. Any group can run a malformed command. Every process sends
   * PUBLISH and scripts to the same group, so that all subscribers see messages in the same order.
   */
  #runOnAnyGroup(kind: 'execute' | 'query', command: Uint8Array, done: OnOutcome): void {
    const { access, hosted, routingTable } = this.#options;
    if (kind === 'execute' && needsCommonGroup(command)) {
      const [firstGroup] = groupNamesOf(routingTable.plan, hosted);
      this.#scripts.executeWithoutKeys(firstGroup!, command, done);
    } else if (!this.#scripts.runInAllGroups(kind, command, done)) {
      access(hosted[0]!.name)[kind](command, done);
    }
  }

  #runAcrossGroups(request: ShardRequest<Uint8Array, PortOutcome>, tableVersion: number): void {
    const { message, shards, done, whenWritable = runImmediately } = request;
    const limitError = crossGroupLimitError(message);
    if (limitError !== undefined) return done(outcomeWithReply(limitError));
    if (!onlyReads(message)) {
      const run = (command: Uint8Array) => this.#writes.run(command, done);
      return whenWritable(() => this.#scripts.withSources(message, run, done));
    }
    const onRead: OnOutcome = (outcome) => {
      const hasMoved = this.#options.routingTable.hasChangedSince(tableVersion, shards);
      done(hasMoved && outcome.type === 'done' ? { ...outcome, wasRedirected: true } : outcome);
    };
    whenWritable(() => this.#reads.run(message, onRead));
  }

  /** Finds a slot's owner with a query for the slot's key count, which only the owner answers. */
  #refreshOwner(slot: number, done: () => void): void {
    const { routingTable } = this.#options;
    const range = rangeArguments([{ first: slot, last: slot }]);
    this.#router.route({
      kind: 'query',
      message: commandFromFields(operation.countSlots, 0, range),
      shards: [slot],
      done(outcome) {
        const owner = outcome.type === 'done' ? outcome.logName : undefined;
        if (owner !== undefined && owner !== routingTable.groupOf(slot))
          routingTable.learnOwner(slot, owner);
        done();
      },
    });
  }
}

/** Whether a command works on the whole keyspace, or on ranges of slots. */
function isOnKeyspace(command: Uint8Array): boolean {
  const mayCoverAllKeys = command[0] === operation.scan || command[0] === operation.transaction;
  return mayCoverAllKeys ? coversAllKeys(command) : ScatterGather.supports(command);
}

const runImmediately: Backpressure = (run) => run();
