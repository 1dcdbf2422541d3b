/** Fetches the status reports of servers, and finds the leader among them. */
import type { Address } from '../../actors/transport/address.js';
import type { KvReport } from '../../services/kv/kvReport.js';
import { addressText } from '../optionValues.js';
import { Refusal } from '../refusal.js';
import { answerMsMax, askRedis, assertNoError } from './askRedis.js';

/** The options of commands that query several servers. */
export interface ServersOptions {
  readonly connect: readonly Address[];
  readonly password?: string;
}

/** One server's report, or the error that prevented it. */
export interface ServerAnswer {
  readonly address: Address;
  readonly report: KvReport | undefined;
  readonly refusal: Refusal | undefined;
}

/** Queries all servers concurrently. A server that fails yields a result with `error`. */
export function answersOf(
  { connect, password }: ServersOptions,
  answerMs = answerMsMax,
): Promise<readonly ServerAnswer[]> {
  return Promise.all(
    connect.map(async (address): Promise<ServerAnswer> => {
      try {
        const report = await reportOf(address, password, answerMs);
        return { address, report, refusal: undefined };
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        return { address, report: undefined, refusal: error };
      }
    }),
  );
}

/** Fetches one server's report. Rejects with a {@link Refusal}. */
export async function reportOf(
  address: Address,
  password: string | undefined,
  answerMs = answerMsMax,
): Promise<KvReport> {
  const [reply] = await askRedis(address, [['RAFTCHART', 'STATUS']], password, answerMs);
  const isStranger = reply?.type === 'error' && reply.text.startsWith('ERR unknown command');
  if (!isStranger) assertNoError(address, reply!);
  const report = reply?.type === 'bytes' ? parsed(reply.bytes) : undefined;
  if (report !== undefined) return report;
  throw new Refusal(`the server at ${addressText(address)} is not a raftchart server`);
}

/**
 * Returns the report of the leader with the highest term. A deposed leader may still claim the
 * role.
 */
export function leaderAmong(answers: readonly ServerAnswer[]): KvReport | undefined {
  const leaders = answers.flatMap(({ report }) => (report?.role === 'leader' ? report : []));
  return leaders.sort((a, b) => b.term - a.term)[0];
}

/** Returns the error of the first server that failed. */
export function refusalAmong(answers: readonly ServerAnswer[]): Refusal | undefined {
  return answers.find(({ refusal }) => refusal !== undefined)?.refusal;
}

function parsed(bytes: Uint8Array): KvReport | undefined {
  try {
    const report = JSON.parse(new TextDecoder().decode(bytes)) as KvReport | null;
    return typeof report?.id === 'string' ? report : undefined;
  } catch {
    return undefined;
  }
}
