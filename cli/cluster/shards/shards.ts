/**
 * `raftchart shards`: shows or changes how slots are assigned to groups, and prints the progress.
 * The cluster carries out a change on its own, so the command can be interrupted and repeated.
 */
import type { Address } from '../../../actors/transport/address.js';
import type { ShardsReport } from '../../../services/kv/hosting/shardsReport.js';
import type { Shards } from '../../../services/shardable/shardRanges.js';
import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import { CliError } from '../../cliError.js';
import { addressText } from '../../optionValues.js';
import { repeatUntilAborted } from '../../polling.js';
import { createProgressPrinter } from '../../terminal/progressPrinter.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import { assertNoError, sendRedisCommands } from '../redisClient.js';
import type { ServersOptions } from '../serverReports.js';
import { progressText, shardsTable, slotsToMove } from './shardsTable.js';

export interface ShardsOptions extends ServersOptions {
  /** Prints one JSON document with the final state. */
  readonly json?: boolean;
}

const pollIntervalMs = 200;
/** The CLI's exit code for an operation that is not known to have succeeded or failed. */
const undecidedExitCode = 3;

/** Prints the groups and the slot moves in progress. Rejects with a {@link CliError} on failure. */
export async function showShards(options: ShardsOptions): Promise<void> {
  printView(await fetchShardsView(options), options);
}

/**
 * Applies `event` to the shard plan, unless the plan already includes that change. Then waits until
 * all slots have moved. Rejects with a {@link CliError} if the change is invalid or a signal
 * interrupts the wait.
 */
export async function changeShards(event: ShardsEvent, options: ShardsOptions): Promise<void> {
  const stopSignals = new StopSignals();
  try {
    const viewBefore = await fetchShardsView(options);
    const isRequested = isPlanned(viewBefore, event);
    if (isRequested && event.type === 'move' && ownsSlotsAlready(viewBefore, event)) {
      throw new CliError(`${slotsWithVerb(event)} in ${event.group} already`);
    }
    const planNumber = isRequested ? viewBefore.plan : await changePlan(event, viewBefore, options);
    printView(await waitUntilSettled(planNumber, options, stopSignals.signal), options);
  } finally {
    stopSignals.dispose();
  }
}

function printView({ from: _from, ...report }: ShardsView, { json }: ShardsOptions): void {
  if (json === true) console.log(JSON.stringify(report));
  else for (const line of shardsTable(report)) console.log(line);
}

/** Returns whether the plan already reflects `event`, as when the command is repeated. */
function isPlanned({ groups, left }: ShardsView, event: ShardsEvent): boolean {
  const isMember = (name: string) =>
    groups.some((group) => group.name === name && !group.isLeaving);
  switch (event.type) {
    case 'join':
      return Object.keys(event.groups).every(isMember);
    case 'leave':
    case 'lose':
      return event.groups.every(
        (name) =>
          left.includes(name) || groups.some((group) => group.name === name && group.isLeaving),
      );
    case 'move':
      return groups.some(
        ({ name, rangesPlanned }) =>
          name === event.group && rangesPlanned.some((range) => isWithin(event, range)),
      );
    default:
      return false;
  }
}

function ownsSlotsAlready(
  { groups }: ShardsView,
  event: Shards & { readonly group: string },
): boolean {
  const group = groups.find(({ name }) => name === event.group);
  return group?.ranges.some((range) => isWithin(event, range)) ?? false;
}

function isWithin({ first, last }: Shards, range: Shards): boolean {
  return range.first <= first && last <= range.last;
}

const slotsWithVerb = ({ first, last }: Shards): string =>
  first === last ? `slot ${first} is` : `slots ${first} to ${last} are`;

/**
 * Waits until the groups have carried out the shard plan with the given number, or a later plan.
 */
async function waitUntilSettled(
  planNumber: number,
  options: ShardsOptions,
  signal: AbortSignal,
): Promise<ShardsView> {
  const printProgress = options.json === true ? () => {} : createProgressPrinter();
  const completion = new AbortController();
  const startedMs = performance.now();
  let totalSlots = 0;
  let finalView: ShardsView | undefined;
  await repeatUntilAborted(
    pollIntervalMs,
    AbortSignal.any([signal, completion.signal]),
    async () => {
      const view = await fetchShardsView(options);
      totalSlots = Math.max(totalSlots, slotsToMove(view));
      const text =
        view.plan < planNumber
          ? 'the plan is being sent to the groups'
          : progressText(view, totalSlots, performance.now() - startedMs);
      if (text !== undefined) return printProgress(text);
      finalView = view;
      completion.abort();
    },
  );
  if (finalView !== undefined) return finalView;
  const advice = 'see "raftchart shards status", or repeat the command to wait for it';
  throw new CliError(`the slots keep moving in the background; ${advice}`, {
    exitCode: undecidedExitCode,
  });
}

export interface ShardsView extends ShardsReport {
  /** The address of the server process that sent this report. */
  readonly from: Address;
}

/** A long timeout, because a group without a majority delays the reply by a few seconds. */
const replyTimeoutMs = 10_000;

/**
 * Queries the processes in turn until one responds. Rejects with a {@link CliError} if none does.
 */
async function fetchShardsView({ connect, password }: ServersOptions): Promise<ShardsView> {
  let firstError: unknown;
  for (const from of connect) {
    try {
      const report = (await requestJson(from, ['RAFTCHART', 'SHARDS'], password)) as ShardsReport;
      return { ...report, from };
    } catch (error) {
      firstError ??= error;
    }
  }
  throw firstError;
}

/**
 * Submits a change to the shard plan, and returns the new plan's number. Rejects with a {@link
 * CliError} on failure.
 */
async function changePlan(
  event: ShardsEvent,
  { from }: ShardsView,
  { password }: ServersOptions,
): Promise<number> {
  const command = ['RAFTCHART', 'PLAN', JSON.stringify(event)];
  const plan = (await requestJson(from, command, password)) as { readonly number: number };
  return plan.number;
}

async function requestJson(
  from: Address,
  command: readonly string[],
  password: string | undefined,
): Promise<unknown> {
  const [reply] = await sendRedisCommands(from, [command], password, replyTimeoutMs);
  if (reply!.type === 'error' && /unknown (?:sub)?command/u.test(reply!.text)) {
    const serverLabel = `the server at ${addressText(from)}`;
    throw new CliError(`${serverLabel} runs a release without sharding; upgrade it first`);
  }
  if (reply!.type === 'error') throw new CliError(reply!.text.replace(/^ERR /u, ''));
  assertNoError(from, reply!);
  return JSON.parse(reply!.type === 'bytes' ? new TextDecoder().decode(reply!.bytes) : '{}');
}
