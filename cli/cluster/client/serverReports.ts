/** Fetches the status reports of servers, and finds the leader among them. */

import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { CliError } from '../../cliError.js';
import { errorCodeOf } from './errorCodes.js';
import { assertNoError, type RedisAccess, sendAdminCommand } from './redisClient.js';
import { jsonOf } from './resp.js';

/** The options of commands that query several servers. */
export interface ServersOptions extends RedisAccess {
  readonly connect: readonly Address[];
}

export interface ReportResult {
  readonly address: Address;
  readonly report: KvReport | undefined;
  readonly error: CliError | undefined;
}

/** Queries all servers concurrently. A server that fails yields a result with `error`. */
export function fetchReports(
  options: ServersOptions,
  timeoutMs?: number,
  group?: string,
): Promise<readonly ReportResult[]> {
  return Promise.all(
    options.connect.map(async (address): Promise<ReportResult> => {
      try {
        const report = await fetchReport(address, options, timeoutMs, group);
        return { address, report, error: undefined };
      } catch (error) {
        if (!(error instanceof CliError)) throw error;
        return { address, report: undefined, error };
      }
    }),
  );
}

/**
 * Fetches the status report of a process. If `group` is set, the report is for that Raft group.
 * Rejects with a {@link CliError} on failure.
 */
export async function fetchReport(
  address: Address,
  access: RedisAccess | undefined,
  timeoutMs?: number,
  group?: string,
): Promise<KvReport> {
  const reply = await sendAdminCommand(address, ['STATUS', group], access, timeoutMs);
  const isOtherProduct = reply.type === 'error' && errorCodeOf(reply.text) === 'UNKNOWN_COMMAND';
  if (!isOtherProduct) assertNoError(address, reply);
  const report = jsonOf(reply) as KvReport | null | undefined;
  if (typeof report?.id === 'string') return report;
  throw new CliError(`the server at ${addressText(address)} is not a raftchart server`);
}

/** Returns the leader's report. If several servers claim to lead, the highest term wins. */
export function leaderReport(
  results: readonly Pick<ReportResult, 'report'>[],
): KvReport | undefined {
  const leaders = results.flatMap(({ report }) => (report?.role === 'leader' ? report : []));
  return leaders.sort((a, b) => b.term - a.term)[0];
}

export function firstError(results: readonly ReportResult[]): CliError | undefined {
  return results.find(({ error }) => error !== undefined)?.error;
}
