/** Makes the members of a group purge their files (`actors/snapshots/logPurge.ts`), and waits. */
import { Deadline } from '../../../actors/client/deadline.js';
import { asError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import { maxOf } from '../../../machines/basics/arrays.js';
import type { ActorConnection } from '../client/followChanges.js';
import { sendRequest } from '../client/sendRequest.js';
import type { DeployReport } from '../leader/inspection/deployReport.js';
import { toStored } from '../model/state/commandCodec.js';

export const erasureLimits = {
  /** How long a client has to fetch a result again before it is erased, in ms. */
  resultGraceMs: 5_000,
  /** How long an erasure waits for a move, a message, or a server with a problem, in ms. */
  obstacleWaitMs: 5_000,
  /** How long one call waits for servers that are at work, in ms. */
  purgeWaitMs: 20_000,
} as const;

export interface NamedGroup {
  readonly name: string;
  readonly connection: ActorConnection;
  readonly clock: Clock;
}

export interface PurgeOutcome {
  readonly problems: readonly string[];
  readonly isAtWork: boolean;
}

/** It exceeds the second for which a server waits for a silent member. */
const pollTimeoutMs = 5_000;
const paddingCountMax = 128;

/** Appends an entry, and resolves with its index. Only one with `resultsUntil` has an effect. */
export async function appendPurge(group: NamedGroup, resultsUntil?: number): Promise<number> {
  const command = toStored({ kind: 'purge', ...(resultsUntil !== undefined && { resultsUntil }) });
  return (await sendRequest<{ index: number }>(group.connection, 'execute', command)).index;
}

async function pollMembers({ connection, clock }: NamedGroup): Promise<DeployReport['members']> {
  const abortController = new AbortController();
  const { signal } = abortController;
  const report = connection.watch({ inspect: 'deploy' } as never, { signal });
  try {
    const deadline = new Deadline(clock, { timeoutMs: pollTimeoutMs });
    return ((await deadline.wait(report)) as DeployReport).members;
  } finally {
    abortController.abort('the poll has ended');
  }
}

const silenceText = 'it does not respond; start it, or remove it and delete its folder';

export function describeSilentMembers(group: NamedGroup): Promise<readonly string[]> {
  return pollMembers(group).then(
    (members) =>
      members
        .filter((it) => !it.versions)
        .map(({ id }) => `${id} in ${group.name}: ${silenceText}`),
    () => [`${group.name}: none of its servers responds`],
  );
}

/** Waits until each member has completed the purge at `index`, or a later one. */
export async function awaitPurge(group: NamedGroup, index: number): Promise<PurgeOutcome> {
  const { name, clock } = group;
  const startMs = clock.monotonicMs();
  let [latestIndex, atWorkMs] = [index, startMs];
  const poll = async (): Promise<PurgeOutcome> => {
    const members = (await pollMembers(group)).map(({ id, versions }) => ({
      id,
      purge: versions?.purge,
    }));
    const pending = members.filter(({ purge }) => (purge?.purgedIndex ?? 0) < index);
    const atWork = pending.flatMap(({ purge }) => (purge && !purge.problem ? purge : []));
    if (atWork.some((it) => it.requestedIndex < index && it.appliedIndex >= latestIndex))
      latestIndex = await appendPurge(group, 0);
    // A segment with truncated entries can be deleted only once the log has passed their indexes.
    const neededIndex = maxOf([0, ...atWork.map((it) => it.neededIndex)]);
    const appliedIndex = maxOf(members.map(({ purge }) => purge?.appliedIndex ?? 0));
    const length = Math.min(paddingCountMax, neededIndex - appliedIndex);
    await Promise.all(Array.from({ length }, () => appendPurge(group)));
    const problems = pending.map(({ id, purge }) => {
      const problem = purge ? (purge.problem ?? 'it has not finished') : silenceText;
      return `${id} in ${name}: ${problem}`;
    });
    return { problems, isAtWork: atWork.length > 0 };
  };
  for (; ; await sleep(clock, backoffMs('progress'))) {
    const outcome = await poll().catch(async (error: unknown) => ({
      problems: [`${name}: ${asError(error).message}`, ...(await describeSilentMembers(group))],
      isAtWork: false,
    }));
    if (outcome.isAtWork) atWorkMs = clock.monotonicMs();
    const { purgeWaitMs, obstacleWaitMs } = erasureLimits;
    const endMs = outcome.isAtWork ? startMs + purgeWaitMs : atWorkMs + obstacleWaitMs;
    if (outcome.problems.length === 0 || clock.monotonicMs() >= endMs) return outcome;
  }
}
