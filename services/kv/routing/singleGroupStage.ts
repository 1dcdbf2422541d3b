/**
 * The routing stage for a cluster with one group. That group's log orders all commands, so the
 * stage passes requests straight to it, and no command waits for an earlier one on its slot.
 *
 * Once the cluster has more groups, the stage lets the commands in flight complete. It hands those
 * that were redirected to the next stage, ahead of all later commands, and then declines requests.
 *
 * The group may redirect one command and accept the next, for example `MSET a 1 b 1` and `SET b 2`
 * after `a` has moved. A retry would undo the later write, so such a command fails without effect.
 */
import type { Backpressure } from '../../../actors/routing/queryEvaluator.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { HostedGroup } from '../../platform/host/connections/hostedGroup.js';
import type { OnOutcome, PortOutcome, PortSuccess } from '../../platform/redis/commandPort.js';
import { firstQueryOpcode } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { replyType } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { type Shards, subtractRange } from '../../platform/sharding/shardable/shardRanges.js';
import { scriptOpcode } from '../store/commands/scriptCommands.js';
import { operation } from '../store/kvCommand.js';
import { coversAllKeys } from '../store/slots.js';
import { type NumberedCommand, OvertakenCommands } from './overtakenCommands.js';
import type { RoutingSupervisor } from './routingSupervisor.js';
import { coversAllScripts } from './scriptRouting.js';
import { redirectOf, statusOf } from './slotRouter.js';
import type { SlotRouting } from './slotRouting.js';
import { WriteCoalescer } from './writeCoalescer.js';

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
const overtakenOutcome: PortOutcome = {
  type: 'notDone',
  reason: 'a slot has moved or is locked, and a later command of this connection ran first',
};

interface PendingCommand {
  readonly command: Uint8Array;
  readonly done: OnOutcome;
}

interface SentCommand extends PendingCommand, NumberedCommand {}

export class SingleGroupStage {
  readonly #hosted: readonly HostedGroup[];
  readonly #next: RoutingSupervisor<SlotRouting>;
  readonly #coalescer: WriteCoalescer;
  readonly #overtaken = new OvertakenCommands();
  #hasOtherGroups = false;
  #sentCount = 0;
  #inFlightCount = 0;
  /**
   * The number of commands that the next stage is retrying while the group has no shard plan.
   * This happens after the group was recovered from the loss of its majority.
   */
  #retriedCount = 0;
  #redirected: SentCommand[] = [];
  #queued: PendingCommand[] = [];

  constructor(hosted: readonly HostedGroup[], clock: Clock, next: RoutingSupervisor<SlotRouting>) {
    this.#hosted = hosted;
    this.#coalescer = new WriteCoalescer(() => hosted[0]!.port, clock);
    this.#next = next;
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

  /** Takes a command, or returns false if the caller must give it to the next stage. */
  tryExecute(command: Uint8Array, done: OnOutcome, connection: object): boolean {
    if (this.isActive) this.#execute({ command, done, connection, number: ++this.#sentCount });
    else if (this.#inFlightCount > 0) this.#queued.push({ command, done });
    else if (this.#hasPlan) return false;
    else this.#handOver(command, done);
    return true;
  }

  /** Sends a query to the only group. Call this only while `isActive`. */
  query(query: Uint8Array, done: OnOutcome, whenWritable?: Backpressure): void {
    const onOutcome = (outcome: PortOutcome) => {
      if (isRedirect(outcome)) this.#next.run('query', query, done, whenWritable);
      else if (!isClusterWideResult(query, outcome)) done(outcome);
      else {
        this.#checkCoverage(query, outcome, (coverage) => {
          if (coverage === 'all') done(outcome);
          else if (coverage === 'part') this.#next.run('query', query, done, whenWritable);
          else done(unconfirmedRead);
        });
      }
    };
    this.#hosted[0]!.port.query(query, onOutcome, whenWritable);
  }

  get #hasPlan(): boolean {
    return this.#hosted[0]!.shardStatus().plan.number > 0;
  }

  #execute(sent: SentCommand): void {
    const { command } = sent;
    this.#inFlightCount++;
    this.#coalescer.execute(command, (outcome) => {
      if (isRedirect(outcome)) return this.#finish(sent, undefined);
      if (!isClusterWideResult(command, outcome)) return this.#finish(sent, outcome);
      this.#checkCoverage(command, outcome, (coverage) => {
        // Only a flush may be repeated. A repeated read would see writes that were sent after it.
        const mustRepeat = coverage === 'part' && isFlush(command);
        const failure = command[0]! < firstQueryOpcode ? unconfirmedWrite : unconfirmedRead;
        if (mustRepeat) this.#finish(sent, undefined);
        else this.#finish(sent, coverage === 'all' ? outcome : failure);
      });
    });
  }

  /**
   * Finds out whether the group held all keys or scripts when it produced a result. A request
   * without slots is never redirected, and a restarted or lagging server may not know of other
   * groups yet. Calls from scripts need no check: the store rejects them unless it has all slots.
   */
  #checkCoverage(request: Uint8Array, { index }: PortSuccess, done: (coverage: Coverage) => void) {
    const { port } = this.#hosted[0]!;
    const onStatus = (outcome: PortOutcome): void => {
      if (outcome.type !== 'done') return done('unknown');
      const status = statusOf(outcome);
      if (status === undefined) return done('all');
      const ownsAllSlots = status.owned.reduce(subtractRange, allSlots).length === 0;
      // A further group has neither a plan nor slots until it learns that it has joined.
      if (status.plan.number === 0 && (ownsAllSlots || coversAllScripts(request)))
        return done('all');
      this.#hasOtherGroups = true;
      // A retry can reach the other groups' scripts only once this server has the shard plan.
      if (coversAllScripts(request)) return done(this.#hasPlan ? 'part' : 'unknown');
      done(ownsAllSlots ? 'all' : 'part');
    };
    const localResult = port.peek?.(slotCodec.statusQuery);
    if (localResult !== undefined && localResult.index >= index) onStatus(localResult);
    else port.query(slotCodec.statusQuery, onStatus);
  }

  /** Ends a command that was in flight. Without an outcome, the command goes to the next stage. */
  #finish(sent: SentCommand, outcome: PortOutcome | undefined): void {
    if (outcome === undefined) {
      this.#hasOtherGroups = true;
      this.#redirected.push(sent);
    } else {
      this.#overtaken.end(sent, outcome.type !== 'notDone');
      sent.done(outcome);
    }
    // Decrement after `done`, so that a command submitted by `done` cannot overtake queued ones.
    this.#inFlightCount--;
    if (this.#inFlightCount === 0 && this.#hasOtherGroups) this.#drain();
  }

  #drain(): void {
    const [retried, failed]: [SentCommand[], SentCommand[]] = [[], []];
    for (const sent of this.#redirected.splice(0).sort((a, b) => a.number - b.number)) {
      // A flush may have run in this group, so it cannot be reported as having had no effect.
      (this.#overtaken.has(sent) && !isFlush(sent.command) ? failed : retried).push(sent);
      this.#overtaken.end(sent, false);
    }
    for (const { command, done } of [...retried, ...this.#queued.splice(0)])
      this.#handOver(command, done);
    // Call back last, so that a command submitted by `done` cannot overtake the others.
    for (const { done } of failed) done(overtakenOutcome);
  }

  #handOver(command: Uint8Array, done: OnOutcome): void {
    if (this.#hasPlan) return this.#next.run('execute', command, done);
    this.#retriedCount++;
    this.#next.run('execute', command, (outcome) => {
      this.#retriedCount--;
      done(outcome);
    });
  }
}

function isFlush([opcode]: Uint8Array): boolean {
  return opcode === operation.clear || opcode === scriptOpcode.flush;
}

function isRedirect(outcome: PortOutcome): boolean {
  return redirectOf(outcome) !== undefined;
}
