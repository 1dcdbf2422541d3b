/**
 * `raftchart shards`: shows or changes how slots are assigned to groups, and prints the progress.
 * The cluster carries out a change on its own, so the command can be interrupted and repeated.
 */

import { systemClock } from '../../../actors/time/clock.js';
import { addressText, parseAddress } from '../../../actors/transport/address.js';
import { decoder } from '../../../actors/wire/utf8.js';
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import {
  AdminClient,
  type AdminReply,
  type SendAdminCommand,
} from '../../../services/platform/sharding/admin/adminClient.js';
import type { MovesPreview } from '../../../services/platform/sharding/admin/movePreview.js';
import type { PlanRequest } from '../../../services/platform/sharding/admin/planRequests.js';
import {
  type ProcedureOutcome,
  ShardsProcedure,
} from '../../../services/platform/sharding/admin/shardsProcedure.js';
import { itemsOf } from '../../../services/platform/sharding/admin/shardsProgress.js';
import {
  type ShardsReport,
  unsettledSlots,
} from '../../../services/platform/sharding/admin/shardsReport.js';
import { CliError } from '../../cliError.js';
import { type JsonOption, printResult } from '../../terminal/printResult.js';
import { createProgressPrinter } from '../../terminal/progressPrinter.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import { sendRedisCommands, unknownOutcomeExitCode } from '../client/redisClient.js';
import type { ServersOptions } from '../client/serverReports.js';
import { outcomeLines, previewTable, progressText, shardsTable } from './shardsTable.js';

export interface ShardsOptions extends ServersOptions, JsonOption {
  /** Prints what the change would move, and changes nothing. */
  readonly dryRun?: boolean;
  /** A rate limit for slot moves to set before the change, in bytes per second. 0 is unlimited. */
  readonly rate?: number;
}

/** Prints the groups and the slot moves in progress. Rejects with a {@link CliError} on failure. */
export async function showShards(options: ShardsOptions): Promise<void> {
  const report = await withAdminClient(options, fetchReport);
  printResult(options, report, shardsTable(report));
}

/**
 * Applies a change to the shard plan, unless the plan already includes it. Then waits until it has
 * taken effect. Rejects with a {@link CliError} if the change fails or its outcome is undecided.
 */
export async function changeShards(request: PlanRequest, options: ShardsOptions): Promise<void> {
  const { dryRun, rate } = options;
  await withAdminClient(options, async (client) => {
    if (dryRun === true) {
      const preview = await fetchPreview(client, request);
      const previewWithRate =
        rate === undefined ? preview : { ...preview, bytesPerSecond: rate || null };
      const report = (await requestJson(client, ['RAFTCHART', 'SHARDS'])) as ShardsReport;
      return printResult(options, previewWithRate, previewTable(previewWithRate, itemsOf(report)));
    }
    if (rate !== undefined) {
      // Fetch a preview first, so that an invalid change fails before the rate limit is set.
      await fetchPreview(client, request);
      await runProcedure(client, { type: 'limit', bytesPerSecond: rate }, options);
    }
    const { report, wasDone } = await runProcedure(client, request, options);
    const lines = [...outcomeLines(request, report, wasDone), ...shardsTable(report)];
    printResult(options, report, lines);
  });
}

/** Runs `run` with a client of the cluster, and then closes the connections that are still open. */
export async function withAdminClient<T>(
  { connect, ...access }: ServersOptions,
  run: (client: AdminClient) => Promise<T>,
): Promise<T> {
  const completion = new AbortController();
  const send: SendAdminCommand = (address, command, timeoutMs, done) =>
    void sendRedisCommands(parseAddress(address)!, [command], access, timeoutMs, completion.signal)
      .then(
        ([reply]): AdminReply => {
          if (reply!.type === 'error') return { type: 'error', text: reply!.text };
          const bytes = reply!.type === 'bytes' ? reply!.bytes : undefined;
          return { type: 'json', text: decoder.decode(bytes) };
        },
        (error: Error): AdminReply => ({ type: 'silent', text: error.message }),
      )
      .then(done);
  try {
    return await run(new AdminClient(connect.map(addressText), send));
  } finally {
    completion.abort();
  }
}

async function fetchReport(client: AdminClient): Promise<ShardsReport> {
  const report = await new Promise<ShardsReport | string>((resolve) => client.fetchReport(resolve));
  if (typeof report === 'string') throw new CliError(report);
  return report;
}

/**
 * Sends a command to any reachable server process, and returns the JSON reply. Rejects with a
 * {@link CliError} on failure.
 */
export async function requestJson(
  client: AdminClient,
  command: readonly string[],
): Promise<unknown> {
  await fetchReport(client);
  const reply = await new Promise<AdminReply>((resolve) => client.request(command, resolve));
  if (reply.type !== 'json') throw new CliError(reply.text);
  return JSON.parse(reply.text);
}

async function fetchPreview(client: AdminClient, request: PlanRequest): Promise<MovesPreview> {
  const command = ['RAFTCHART', 'PREVIEW', JSON.stringify(request)];
  return (await requestJson(client, command)) as MovesPreview;
}

async function runProcedure(
  client: AdminClient,
  request: PlanRequest,
  { json }: ShardsOptions,
): Promise<Extract<ProcedureOutcome, { type: 'done' }>> {
  const printProgress = json === true ? () => {} : createProgressPrinter();
  const startedMs = performance.now();
  let totalSlots = 0;
  const onProgress = (report: ShardsReport): void => {
    totalSlots = Math.max(totalSlots, unsettledSlots(report));
    printProgress(progressText(report, totalSlots, performance.now() - startedMs));
  };
  const stopSignals = new StopSignals();
  const outcome = await new Promise<ProcedureOutcome>((resolve) => {
    const options = { client, clock: systemClock(), slotCount, onProgress };
    const procedure = new ShardsProcedure(request, options, resolve);
    stopSignals.signal.addEventListener('abort', () => procedure.interrupt());
  }).finally(() => stopSignals.dispose());
  if (outcome.type === 'done') {
    if (totalSlots > 0) printProgress('all moves have ended');
    return outcome;
  }
  const exitCode = outcome.type === 'undecided' ? unknownOutcomeExitCode : 1;
  throw new CliError(outcome.message, { exitCode });
}
