/** Dispatches each command or query to the routing component that handles its kind. */
import type { ShardObjection } from '../../sharding/shardable/shardable.js';
import type { RoutingTable } from '../../sharding/shards/routing/routingTable.js';
import type { ShardRequest } from '../../sharding/shards/routing/shardRequest.js';
import { crossSlot } from '../protocol/errors.js';
import type { OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { needsLevel4, onlyReads } from '../store/commands/commandTraits.js';
import { commandFromFields, operation } from '../store/kvCommand.js';
import { rangeArguments } from '../store/slotRanges.js';
import { coversAllKeys, slotsOf } from '../store/slots.js';
import { crossGroupLimitError } from './crossGroupLimits.js';
import { CrossGroupReads } from './crossGroupReads.js';
import { CrossGroupWrites } from './crossGroupWrites.js';
import { groupNamesOf, type HostedGroup } from './hostedGroup.js';
import { KeyspaceRuns } from './pipelinedKeyspaceReads.js';
import type { RoutingEnvironment } from './routingSupervisor.js';
import { ScatterGather } from './scatterGather.js';
import { ScriptRouting, type SentScripts } from './scriptRouting.js';
import { outcomeWithReply, type SlotRouter, slotRouter } from './slotRouter.js';
import { SlotScan } from './slotScan.js';

export interface SlotRoutingOptions extends RoutingEnvironment {
  readonly routingTable: RoutingTable;
  readonly hosted: readonly HostedGroup[];
  readonly sentScripts: SentScripts;
  readonly timeoutMs: number;
}

/** From this size on, in bytes, a command is split by group in a separate event-loop tick. */
const largeCommandBytesMin = 256 * 1024;

export class SlotRouting {
  readonly runs: KeyspaceRuns;
  readonly #options: SlotRoutingOptions;
  readonly #router: SlotRouter;
  readonly #reads: CrossGroupReads;
  readonly #writes: CrossGroupWrites;
  readonly #scatterGather: ScatterGather;
  readonly #scan: SlotScan;
  readonly #scripts: ScriptRouting;

  constructor(options: SlotRoutingOptions) {
    const { routingTable, hosted, access, clock, timeoutMs } = options;
    const groups = () => groupNamesOf(routingTable.plan, hosted);
    const scripts = new ScriptRouting({ groups, access, sent: options.sentScripts, clock });
    this.#scripts = scripts;
    const router = slotRouter({
      routingTable,
      access,
      execute: (group, command, done) => scripts.execute(group, command, done),
      clock,
      timeoutMs,
      flush: () => hosted.forEach(({ port }) => port.flush?.()),
      runAcrossGroups: (request, tableVersion) => {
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
    this.runs = new KeyspaceRuns({ router, routingTable, runAlone });
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    const run = this.#keyspaceHandlerFor(command);
    if (run !== undefined) return run(done);
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('execute', command, done);
    else this.#router.execute(command, slots, done);
  }

  query(query: Uint8Array, done: OnOutcome, whenWritable = runImmediately): void {
    const run = this.#keyspaceHandlerFor(query);
    if (run !== undefined) return whenWritable(() => run(done));
    const slots = slotsOf(query);
    if (slots === 'all' || slots.length === 0) this.#runOnAnyGroup('query', query, done);
    else this.#router.route({ kind: 'query', message: query, shards: slots, done, whenWritable });
  }

  /** Returns the handler of a command on the whole keyspace, or undefined for other commands. */
  #keyspaceHandlerFor(command: Uint8Array): ((done: OnOutcome) => void) | undefined {
    if (ScatterGather.supports(command)) return (done) => this.#scatterGather.run(command, done);
    const opcode = command[0];
    const mayCoverAllKeys = opcode === operation.scan || opcode === operation.transaction;
    if (!mayCoverAllKeys || !coversAllKeys(command)) return undefined;
    if (opcode === operation.scan) return (done) => this.#scan.run(command, done);
    // An EXEC that contains a command on the whole keyspace cannot run atomically across groups.
    return (done) => done(outcomeWithReply(crossSlot));
  }

  /**
   * Runs a command that has no keys. Any group can run a malformed command. Every process sends
   * PUBLISH and scripts to the same group, so that all subscribers see messages in the same order.
   */
  #runOnAnyGroup(kind: 'execute' | 'query', command: Uint8Array, done: OnOutcome): void {
    const { access, hosted, routingTable } = this.#options;
    if (kind === 'execute' && needsLevel4(command)) {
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

const runImmediately = (run: () => void) => run();
