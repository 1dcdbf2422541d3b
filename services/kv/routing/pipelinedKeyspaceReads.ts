/**
 * Runs a part of a pipeline in which writes alternate with reads of the whole keyspace (DBSIZE,
 * RANDOMKEY, SCAN, KEYS), in one round trip.
 *
 * Such a read must see the writes before it and none after it, in every group. So each group gets
 * one batch with its share of the commands in order, and a read has a part in each batch. If a
 * group redirects its batch, those commands run one after another instead.
 */

import type { BatchRole, OnOutcome, PortOutcome } from '../../platform/redis/commandPort.js';
import { firstQueryOpcode } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { replyType } from '../../platform/redis/protocol/reply.js';
import { clipRanges, type Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import { mayBeLogged, mayHaveLongReply, slotScopeOf } from '../store/commands/commandTraits.js';
import { operation } from '../store/kvCommand.js';
import { slotsOf } from '../store/slots.js';
import { scatterPlanOf } from './scatterGather.js';
import { outcomeWithReply, type SlotRouter, storeBatching } from './slotRouter.js';
import { mergeScanPages, scanPartsOf } from './slotScan.js';

/** The largest command that may be batched with reads of the whole keyspace, in bytes. */
const commandBytesMax = 4 * 1024;

export interface KeyspaceRunsOptions {
  readonly router: SlotRouter;
  readonly routingTable: RoutingTable;
  /** Runs a single command outside any batch, routed to whichever groups own its slots. */
  readonly runAlone: (command: Uint8Array, done: OnOutcome) => void;
}

/** A command, or one group's part of a read. */
interface Step {
  readonly command: Uint8Array;
  /** The command to run if the batch is redirected. Default: `command`. */
  readonly standalone?: Uint8Array | undefined;
  readonly done: OnOutcome;
}

type RangesByGroup = ReadonlyMap<string, readonly Shards[]>;

/**
 * Classifies a command for a pipelined batch: `keyed` if it uses a single slot, `keyspaceRead` if
 * it reads the whole keyspace, and `none` if it cannot be batched.
 */
export function runRoleOf(command: Uint8Array): BatchRole {
  const isRead = command[0]! >= firstQueryOpcode;
  if (command.length > commandBytesMax || (isRead && !mayBeLogged(command, true))) return 'none';
  if (isKeyspaceRead(command)) return 'keyspaceRead';
  const isKeyed = command[0] !== operation.clearSlots && !mayHaveLongReply(command);
  const slots = slotsOf(command);
  return isKeyed && slots !== 'all' && slots.length === 1 ? 'keyed' : 'none';
}

export class KeyspaceRuns {
  readonly #options: KeyspaceRunsOptions;

  constructor(options: KeyspaceRunsOptions) {
    this.#options = options;
  }

  execute(
    commands: readonly Uint8Array[],
    done: (position: number, outcome: PortOutcome) => void,
  ): void {
    const { routingTable } = this.#options;
    const rangesByGroup = routingTable.rangesByGroup();
    const stepsByGroup = new Map([...rangesByGroup.keys()].map((group) => [group, [] as Step[]]));
    const addStep = (group: string, step: Step) => void stepsByGroup.get(group)!.push(step);
    for (const [position, command] of commands.entries()) {
      const onOutcome: OnOutcome = (outcome) => done(position, outcome);
      if (isKeyspaceRead(command)) splitRead(command, rangesByGroup, addStep, onOutcome);
      else
        addStep(routingTable.groupOf(slotsOf(command)[0] as number), { command, done: onOutcome });
    }
    for (const [group, steps] of stepsByGroup) {
      if (steps.length > 0) this.#sendBatch(rangesByGroup.get(group)![0]!.first, steps);
    }
  }

  /** Sends a batch to the group that owns `slot`. That group checks the batch's other slots. */
  #sendBatch(slot: number, steps: readonly Step[]): void {
    this.#options.router.route({
      kind: 'execute',
      message: storeBatching.join(steps.map(({ command }) => command)),
      shards: [slot],
      done: (outcome) => {
        const outcomes = storeBatching.split(outcome, steps.length);
        for (const [index, stepOutcome] of outcomes.entries()) steps[index]!.done(stepOutcome);
        this.#runSequentially(steps, outcomes.length);
      },
      onRedirect: () => this.#runSequentially(steps, 0),
    });
  }

  #runSequentially(steps: readonly Step[], index: number): void {
    const step = steps[index];
    if (step === undefined) return;
    this.#options.runAlone(step.standalone ?? step.command, (outcome) => {
      step.done(outcome);
      if (outcome.type === 'done') return this.#runSequentially(steps, index + 1);
      // Fail the remaining commands at once, since each would wait for the same failed group.
      const failure: PortOutcome = { type: 'notDone', reason: outcome.reason };
      for (const laterStep of steps.slice(index + 1)) laterStep.done(failure);
    });
  }
}

const isKeyspaceRead = (command: Uint8Array): boolean =>
  command[0]! >= firstQueryOpcode && slotScopeOf(command[0])?.coversKeyspace === true;

/** Adds each group's part of a keyspace read to its batch. Calls `done` once all have replied. */
function splitRead(
  read: Uint8Array,
  rangesByGroup: RangesByGroup,
  addStep: (group: string, step: Step) => void,
  done: OnOutcome,
): void {
  const { parts, merge } =
    read[0] === operation.scan ? scanParts(read, rangesByGroup) : scatterParts(read, rangesByGroup);
  const replies: Uint8Array[] = [];
  let failure: PortOutcome | undefined;
  let pendingCount = parts.length + 1;
  const finishPart = () => {
    if (--pendingCount === 0) done(failure ?? outcomeWithReply(merge(replies)));
  };
  for (const [index, { group, command, standalone }] of parts.entries()) {
    const onOutcome = (outcome: PortOutcome) => {
      if (outcome.type === 'done' && outcome.value[0] !== replyType.error)
        replies[index] = outcome.value;
      else failure ??= outcome;
      finishPart();
    };
    addStep(group, { command, standalone, done: onOutcome });
  }
  finishPart();
}

interface SplitRead {
  readonly parts: readonly (Omit<Step, 'done'> & { readonly group: string })[];
  readonly merge: (replies: readonly Uint8Array[]) => Uint8Array;
}

function scatterParts(read: Uint8Array, rangesByGroup: RangesByGroup): SplitRead {
  const { ranges = [{ first: 0, last: slotCount - 1 }], encodeFor, merge } = scatterPlanOf(read);
  const parts = [...rangesByGroup].flatMap(([group, owned]) => {
    const overlaps = ranges.flatMap((range) => clipRanges(owned, range));
    return overlaps.length === 0 ? [] : [{ group, command: encodeFor(overlaps) }];
  });
  return { parts, merge };
}

function scanParts(read: Uint8Array, rangesByGroup: RangesByGroup): SplitRead {
  const owners = [...rangesByGroup]
    .flatMap(([group, owned]) => owned.map((range) => ({ ...range, group })))
    .sort((a, b) => a.first - b.first);
  const scan = scanPartsOf(read, owners);
  return { parts: scan.parts, merge: (pages) => mergeScanPages(scan, pages) };
}
