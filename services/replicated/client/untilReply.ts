/**
 * The client's part of `until: 'reply'`. The command's result says whether the call is open. If it
 * is, the client watches the call, through outages, until the group has stored its outcome.
 */
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { Deadline } from '../../../actors/client/deadline.js';
import { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import { addressOf } from '../model/state/instance.js';
import {
  type InstanceQuery,
  invalidStartReason,
  type SendCommand,
  type SendResult,
} from '../model/state/instanceCommand.js';
import { isOpen } from '../model/state/openCall.js';
import type { CallQuery, CallStatus } from '../reads/changes/callOutcomes.js';
import type { EventFields } from './eventOptions.js';
import type { ActorConnection } from './followChanges.js';
import { isOutage, sendRequest } from './sendRequest.js';

export interface UntilOption {
  /**
   * With `'reply'`, the call waits for the first `reply` of its own step, or of the timers and
   * invocations that it starts, directly or through their steps. It is rejected as `noReply` if
   * they end without one. It needs an `id`, and waits for a minute unless it has `timeoutMs`.
   */
  readonly until?: 'reply' | undefined;
}

export interface ReplyWait extends Pick<InstanceQuery, 'machine' | 'key'> {
  readonly connection: ActorConnection;
  readonly clock: Clock;
  readonly fields: EventFields;
  readonly send: (fields: Pick<SendCommand, 'start'>) => Promise<SendResult>;
}

/** A chart that forgets to reply may keep a call open for weeks, by its later timers. */
const timeoutMsDefault = 60_000;

const causes = {
  ended: 'has ended',
  failed: 'has failed',
  removed: 'was removed',
  idle: 'has no timer or invocation left that the call has started',
} as const;

/** Sends an event, and resolves with a result whose only outcome is a reply or a rejection. */
export async function sendUntilReply(
  wait: ReplyWait,
  { until, id, ...options }: UntilOption & CallOptions & { readonly id?: string | undefined },
): Promise<SendResult> {
  if (until !== 'reply') throw new TypeError("until must be 'reply'");
  if (id === undefined)
    throw new TypeError("until: 'reply' needs an id, under which the servers keep the reply");
  const { machine, key, clock, fields } = wait;
  const deadline = new Deadline(clock, {
    ...options,
    timeoutMs: options.timeoutMs ?? timeoutMsDefault,
  });
  const mayCreate = fields.start !== false && fields.start !== 'strictExisting';
  let result = await wait.send({ start: mayCreate ? 'reply' : 'replyExisting' }).catch(explain);
  if (isOpen(result.outcomes[0])) {
    const query = {
      machine,
      key,
      callId: id,
      after: result.version,
      omitsState: fields.omitsState,
    };
    const { outcome, ...view } = await waitWithin(deadline, wait, query);
    if (outcome === undefined) {
      const problem = `${addressOf(machine, key)} does not know the call any more`;
      throw new RaftError('RAFT_TIMEOUT', 'unknown', `${problem}, as after a restore`);
    }
    result = { index: result.index, at: result.at, outcomes: [outcome], ...view };
  }
  const outcome = result.outcomes[0]!;
  if ('error' in outcome || outcome.replyJson !== undefined) return result;
  const cause = causes[outcome.end ?? 'idle'];
  const error = `${addressOf(machine, key)} has taken the event, but gave no reply, and ${cause}`;
  throw decodeRejection({ error, reason: 'noReply' });
}

/** A group below feature level 10 takes the request for a malformed `start`. */
function explain(error: unknown): never {
  if (!(error instanceof RaftError) || error.message !== invalidStartReason) throw error;
  const remedy = 'start all servers with raftchart 0.9 or newer, and finalize a held upgrade';
  const message = `until: 'reply' needs feature level 10 (${remedy})`;
  throw decodeRejection({ error: message, reason: 'unsupported' });
}

async function waitWithin(
  deadline: Deadline,
  wait: ReplyWait,
  query: CallQuery,
): Promise<CallStatus> {
  const controller = new AbortController();
  try {
    return await deadline.wait(waitForClose(wait, query, controller.signal));
  } catch (error) {
    controller.abort(error);
    if (!(error instanceof RaftError)) throw error;
    // The event has been applied, so no error may say `notDone`.
    const advice = 'the chart has not replied yet, so repeat the call under its id';
    throw new RaftError(error.code, 'unknown', `${error.message}; ${advice}`, { cause: error });
  }
}

async function waitForClose(
  { connection, clock }: ReplyWait,
  query: CallQuery,
  signal: AbortSignal,
): Promise<CallStatus> {
  // `createCluster` leaves a server that is cut off only when a watch is renewed.
  const keepOpen = !('servers' in connection);
  for (let retryCount = 0, isWatch = true; ;) {
    signal.throwIfAborted();
    try {
      const status = isWatch
        ? ((await connection.watch(query as never, { signal, keepOpen })) as CallStatus)
        : await sendRequest<CallStatus>(connection, 'query', query, { signal });
      if (!isOpen(status.outcome)) return status;
      if (isWatch) retryCount = 0;
      isWatch = true;
    } catch (error) {
      // A watch can fail because its server lags, so a read decides whether the error lasts.
      const isStopped = error instanceof RaftError && error.code === 'RAFT_STOPPED';
      if (isStopped || !(isWatch || isOutage(error))) throw error;
      isWatch = false;
      await sleep(clock, backoffMs('watch', retryCount++), signal);
    }
  }
}
