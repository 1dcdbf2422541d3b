/** `raftchart shards check`, `locate` and `repair`. Each ends with a check of the cluster. */

import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../actors/time/retry.js';
import { addressText } from '../../../actors/transport/address.js';
import type { AdminClient } from '../../../services/platform/sharding/admin/adminClient.js';
import type { RepairRequest } from '../../../services/platform/sharding/admin/repairRequests.js';
import type { CheckReport } from '../../../services/platform/sharding/admin/shardsCheck.js';
import { CliError } from '../../cliError.js';
import { type JsonOption, printResult } from '../../terminal/printResult.js';
import { unknownOutcomeExitCode } from '../client/redisClient.js';
import type { ServersOptions } from '../client/serverReports.js';
import { requestJson, withAdminClient } from './shards.js';

export interface RepairOptions extends ServersOptions, JsonOption {
  /** Allows data loss: a repair may drop outdated slot copies, and recreate lost slots empty. */
  readonly acceptLoss?: boolean;
}

const reconcileTimeoutMs = 20_000;

/**
 * Sends the request, if there is one. Then checks the cluster and prints the result. Rejects with a
 * {@link CliError} if the request fails, or if there is no request and the check finds problems.
 */
export async function repairShards(
  request: RepairRequest | undefined,
  options: RepairOptions,
): Promise<void> {
  const report = await withAdminClient(options, (client) =>
    request === undefined ? fetchCheck(client) : runRequest(client, request, options),
  );
  printResult(options, report, checkLines(report, options));
  const { length } = report.problems;
  if (request === undefined && length > 0)
    throw new CliError(`found ${length} ${length === 1 ? 'problem' : 'problems'}`);
  if (request?.type === 'repair' && isReconciling(report)) {
    const message = 'the repair continues in the background; see "raftchart shards check"';
    throw new CliError(message, { exitCode: unknownOutcomeExitCode });
  }
}

async function runRequest(
  client: AdminClient,
  request: RepairRequest,
  { acceptLoss }: RepairOptions,
): Promise<CheckReport> {
  if (request.type === 'repair' && acceptLoss !== true) {
    const { problems } = await fetchCheck(client);
    const loss = problems.find(({ type }) => type === 'twoOwners' || type === 'noOwner');
    if (loss !== undefined)
      throw new CliError(`${loss.text}; nothing was changed; to do it, run "${loss.repair}"`);
  }
  await requestJson(client, ['RAFTCHART', 'PLAN', JSON.stringify(request)]);
  const deadlineMs = performance.now() + reconcileTimeoutMs;
  for (;;) {
    await sleep(backoffMs('progress'));
    const report = await fetchCheck(client);
    const isBlocked = report.problems.some(({ type }) => type === 'unreachable');
    if (!isReconciling(report) || isBlocked || performance.now() > deadlineMs) return report;
  }
}

async function fetchCheck(client: AdminClient): Promise<CheckReport> {
  return (await requestJson(client, ['RAFTCHART', 'CHECK'])) as CheckReport;
}

function isReconciling({ problems }: CheckReport): boolean {
  return problems.some(({ type }) => type === 'recovering');
}

function checkLines({ ids, problems, losses }: CheckReport, { connect }: ServersOptions): string[] {
  const connectOption = `--connect ${connect.map(addressText).join(',')}`;
  const groupsWithoutId = Object.keys(ids).filter((name) => ids[name] === null);
  const idAdvice = 'a group gets one once its servers and those of the planner are upgraded';
  return [
    ...(groupsWithoutId.length === 0
      ? []
      : [`No identity yet: ${groupsWithoutId.join(', ')}; ${idAdvice}.`]),
    ...(losses.length === 0 ? [] : ['At the last reconciliation:']),
    ...losses.map((loss) => `- ${loss}`),
    ...problems.flatMap(({ text, repair }) => [text, `  ${repair} ${connectOption}`]),
    ...(problems.length > 0 ? [] : ['Every slot has one owner. No move or transaction is stuck.']),
  ];
}
