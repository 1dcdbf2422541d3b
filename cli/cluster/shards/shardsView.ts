/** How the slots are divided, as any of the processes says, and how to have that changed. */

import type { Address } from '../../../actors/transport/address.js';
import type { ShardsReport } from '../../../services/kv/hosting/shardsReport.js';
import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import { addressText } from '../../optionValues.js';
import { Refusal } from '../../refusal.js';
import { assertNoError, sendRedisCommands } from '../askRedis.js';
import type { ServersOptions } from '../serverAnswer.js';

export interface ShardsView extends ShardsReport {
  /** The process that reported this view. */
  readonly from: Address;
}

/** Long, because a group without a majority delays the reply by a few seconds. */
const replyTimeoutMs = 10_000;

/**
 * Queries the processes in turn until one responds. Rejects with a {@link Refusal} if none does.
 */
export async function fetchShardsView({ connect, password }: ServersOptions): Promise<ShardsView> {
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

/** Submits a change, and returns the new plan's number. Rejects with a {@link Refusal}. */
export async function changePlan(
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
    throw new Refusal(`${serverLabel} runs a release without sharding; upgrade it first`);
  }
  if (reply!.type === 'error') throw new Refusal(reply!.text.replace(/^ERR /u, ''));
  assertNoError(from, reply!);
  return JSON.parse(reply!.type === 'bytes' ? new TextDecoder().decode(reply!.bytes) : '{}');
}
