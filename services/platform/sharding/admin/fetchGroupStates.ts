/**
 * Fetches the state of every group of a cluster. This process may have an outdated shard plan, for
 * example if its own group has lost its majority. It therefore also queries the groups of the
 * newest plan that any group reports.
 */

import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { memberNames } from '../shards/identity/groupIdentity.js';
import { planErrors } from '../shards/planErrors.js';
import {
  addressesOf,
  isMember,
  isNewerPlan,
  type ShardConfiguration,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import type { AdminCodec, GroupClient } from './storeAccess.js';

/** How a process reaches the groups of its cluster. */
export interface ClusterAccess {
  /** The newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** The name of this process's first group. No other group is known until a shard plan exists. */
  readonly ownGroup: string;
  readonly connectionTo: (group: string) => GroupClient;
  /** Connects to a group at the given addresses. The caller must close the client. */
  readonly openAt: (group: string, servers: readonly string[]) => GroupClient & { close(): void };
  readonly codec: AdminCodec;
  readonly clock: Clock;
}

/** A group's state, or the reason why it could not be fetched. */
export type GroupResponse =
  | { readonly status: ShardStatus; readonly keys: number; readonly members?: MembersReport }
  /** `isForeign` says that the group has responded, but not as a group of this service does. */
  | { readonly error: string; readonly isForeign?: true };

export interface ClusterSurvey {
  /** The newest plan that this process or any responding group knows. */
  readonly plan: ShardConfiguration;
  /** The response of each group in `plan`, including the groups that are being removed. */
  readonly responses: ReadonlyMap<string, GroupResponse>;
}

/** A group that takes longer than this to respond has no majority or is overloaded. */
export const responseTimeoutMs = 4_000;

/** Queries all groups concurrently. A group with no reply in `timeoutMs` is reported as failed. */
export function surveyCluster(
  access: ClusterAccess,
  done: (survey: ClusterSurvey) => void,
  timeoutMs = responseTimeoutMs,
): void {
  let plan = access.plan();
  const responses = new Map<string, GroupResponse | undefined>();
  let isFinished = false;
  const groupNames = () => (plan.number === 0 ? [access.ownGroup] : memberNames(plan));
  const queryRemainingGroups = (): void => {
    for (const name of groupNames()) if (!responses.has(name)) queryGroup(name);
    const names = groupNames();
    if (isFinished || names.some((name) => responses.get(name) === undefined)) return;
    isFinished = true;
    done({ plan, responses: new Map(names.map((name) => [name, responses.get(name)!])) });
  };
  const queryGroup = (name: string): void => {
    responses.set(name, undefined);
    const client = openGroup(access, plan, name);
    fetchGroupState(access, { name, client, timeoutMs }, (response) => {
      client.close();
      if (isFinished) return;
      responses.set(name, response);
      if ('status' in response && isNewerPlan(response.status.plan, plan))
        plan = response.status.plan;
      queryRemainingGroups();
    });
  };
  queryRemainingGroups();
}

/**
 * Returns a client for a group, which the caller must close. `plan` may be newer than this
 * process's own plan, and then supplies the addresses of groups that the process does not know.
 */
export function openGroup(
  access: ClusterAccess,
  plan: ShardConfiguration,
  name: string,
): GroupClient & { close(): void } {
  const isKnown = name === access.ownGroup || isMember(access.plan(), name);
  if (!isKnown && isMember(plan, name)) return access.openAt(name, addressesOf(plan, name));
  const sharedClient = access.connectionTo(name);
  return {
    execute: (command, done) => sharedClient.execute(command, done),
    query: (query, done) => sharedClient.query(query, done),
    members: (done) => sharedClient.members(done),
    close: () => {},
  };
}

export interface GroupRequest {
  readonly name: string;
  readonly client: GroupClient;
  readonly timeoutMs: number;
}

export function fetchGroupState(
  { codec, clock }: ClusterAccess,
  { name, client, timeoutMs }: GroupRequest,
  done: (response: GroupResponse) => void,
): void {
  const unreachable = { error: planErrors.groupUnreachable(name) };
  const finish = withTimeout<GroupResponse>(clock, timeoutMs, (response) =>
    done(response ?? unreachable),
  );
  client.query(codec.statusQuery, (outcome) => {
    if (outcome.type !== 'done') return finish(unreachable);
    const status = codec.readAnswer(outcome.value) as ShardStatus | undefined;
    if (status === undefined)
      return finish({
        error: `${name} is led by a release that does not support groups`,
        isForeign: true,
      });
    client.query(codec.countQuery, (count) => {
      if (count.type !== 'done') return finish(unreachable);
      const keys = codec.readCount(count.value);
      client.members((members) => finish({ status, keys, ...(members && { members }) }));
    });
  });
}

/** Wraps `done` so that it is called once: with the result, or with undefined on timeout. */
export function withTimeout<T>(
  clock: Clock,
  timeoutMs: number,
  done: (result: T | undefined) => void,
): (result: T | undefined) => void {
  let isFinished = false;
  const finish = (result: T | undefined): void => {
    if (isFinished) return;
    isFinished = true;
    cancelTimeout();
    done(result);
  };
  const cancelTimeout = clock.schedule(timeoutMs, () => finish(undefined));
  return finish;
}

/** Runs `run` for all items concurrently, and passes the results to `done` in the items' order. */
export function mapConcurrently<T, R>(
  items: readonly T[],
  run: (item: T, done: (result: R) => void) => void,
  done: (results: readonly R[]) => void,
): void {
  const results: R[] = [];
  let remainingCount = items.length;
  if (remainingCount === 0) return done(results);
  for (const [index, item] of items.entries()) {
    run(item, (result) => {
      results[index] = result;
      if (--remainingCount === 0) done(results);
    });
  }
}
