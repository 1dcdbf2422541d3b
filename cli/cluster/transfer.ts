/** `raftchart transfer`: requests a leadership transfer, and waits until another server leads. */
import type { ServerId } from '../../machines/entry.js';
import type { KvReport } from '../../services/kv/kvReport.js';
import { poll } from '../polling.js';
import { Refusal } from '../refusal.js';
import { askRedis, assertNoError } from './askRedis.js';
import {
  answersOf,
  leaderAmong,
  refusalAmong,
  type ServerAnswer,
  type ServersOptions,
} from './serverAnswer.js';

export interface TransferOptions extends ServersOptions {
  /** The new leader. Default: the server with the longest log. */
  readonly to?: ServerId;
  /** Default: the first group of these servers. */
  readonly group?: string;
}

/** A transfer takes a round trip or two, and the leader aborts it after an election timeout. */
const transferMsMax = 10_000;
const pollMs = 10;
const answerMs = 2_000;

/** Prints the new leader and the time taken. Rejects with a {@link Refusal}. */
export async function transfer(options: TransferOptions): Promise<void> {
  const { to, password, group } = options;
  const answers = await answersIn(options);
  const leader = leaderAmong(answers);
  if (leader === undefined) throw noLeader(answers);
  if (leader.id === to) return console.log(`${to} leads already, in term ${leader.term}`);
  const { address } = answers.find(({ report }) => report === leader)!;
  // An empty id lets the leader choose its successor.
  const words = group === undefined ? [to ?? []].flat() : [to ?? '', group];
  const order = ['RAFTCHART', 'TRANSFER', ...words];
  const startedMs = performance.now();
  const [reply] = await askRedis(address, [order], password, answerMs);
  assertNoError(address, reply!);
  const next = await successorOf(leader, options);
  const tookMs = Math.round(performance.now() - startedMs);
  const timing = `after ${tookMs} ms; previous leader: ${leader.id}`;
  const line = `${next.id} leads in term ${next.term}, ${timing}`;
  if (to !== undefined && next.id !== to) throw new Refusal(`${line}; ${to} did not take over`);
  console.log(line);
}

/** Fetches each server's report for the selected group. */
async function answersIn(options: TransferOptions): Promise<readonly ServerAnswer[]> {
  const answers = await answersOf(options, answerMs);
  const { group } = options;
  if (group === undefined) return answers;
  return answers.map((answer) => ({ ...answer, report: answer.report?.groups?.[group] }));
}

async function successorOf(leader: KvReport, options: TransferOptions): Promise<KvReport> {
  const next = await poll(transferMsMax, pollMs, async () => {
    const answers = await answersIn(options);
    const now = leaderAmong(answers);
    if (now !== undefined && now.term > leader.term) return now;
    const isGivenUp = now !== undefined && now.id === leader.id && now.transferTo === null;
    if (!isGivenUp) return undefined;
    const remedy = 'check the lag of the followers with "raftchart status", then try again';
    throw new Refusal(
      `${leader.id} still leads in term ${leader.term}: no other server took over; ${remedy}`,
    );
  });
  if (next !== undefined) return next;
  const remedy = 'name all servers with --connect, and check with "raftchart status"';
  throw new Refusal(`no new leader was found within ${transferMsMax / 1000} s; ${remedy}`);
}

function noLeader(answers: readonly ServerAnswer[]): Refusal {
  const known = answers.find(({ report }) => (report?.leaderId ?? null) !== null)?.report;
  if (known !== undefined) {
    return new Refusal(`${known.leaderId} leads but did not respond; add its address to --connect`);
  }
  const isAnyUp = answers.some(({ report }) => report !== undefined);
  if (isAnyUp) return new Refusal('there is no leader: a majority of the servers must be up');
  return refusalAmong(answers)!;
}
