/**
 * A simulated operator, who adds groups that run in other processes and declares groups lost. The
 * operator runs the code of `raftchart shards`, and retries until the change has taken effect.
 */
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import {
  AdminClient,
  type AdminReply,
  type SendAdminCommand,
} from '../../../services/platform/sharding/admin/adminClient.js';
import type { PlanRequest } from '../../../services/platform/sharding/admin/planRequests.js';
import {
  type ProcedureOutcome,
  ShardsProcedure,
} from '../../../services/platform/sharding/admin/shardsProcedure.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import { exactClock } from '../../../sim/time/exactClock.js';
import { encodeRequests, isError, ReplyParser } from './respClient.js';
import { redisPortOf } from './simulatedProcess.js';

/** The reply timeout, in ms. It exceeds the 4 s that a process waits for an unresponsive group. */
const connectionTimeoutMs = 5_000;
const retryDelayMs = 100;

/** Matches the errors that say that a requested plan change has become obsolete. */
const obsoleteChangePattern = /is no group here|joined already|a later change has replaced/u;

export class KvOperator {
  /** The number of plan changes that have succeeded. */
  doneCount = 0;
  readonly #context: WorkloadContext;
  /** The unfinished requests to change the shard plan, each with the phase that it has reached. */
  readonly #pending = new Map<PlanRequest, string>();

  constructor(context: WorkloadContext) {
    this.#context = context;
  }

  /** A description of one plan change that is still in progress, or undefined if there is none. */
  get unfinished(): string | undefined {
    for (const [request, state] of this.#pending) return `${JSON.stringify(request)} ${state}`;
    return undefined;
  }

  change(request: PlanRequest): void {
    const { clock, processes } = this.#context;
    if (!this.#pending.has(request)) this.#pending.set(request, 'has not ended');
    const addresses = processes().map((_, number) => `127.0.0.1:${redisPortOf(number)}`);
    const options = { client: new AdminClient(addresses, this.send), clock: exactClock(clock) };
    const onOutcome = (outcome: ProcedureOutcome): void => {
      if (outcome.type === 'done') this.doneCount++;
      if (outcome.type === 'done' || obsoleteChangePattern.test(outcome.message))
        return void this.#pending.delete(request);
      this.#pending.set(request, `last ended with: ${outcome.message}`);
      clock.schedule(retryDelayMs, () => this.change(request));
    };
    // oxlint-disable-next-line no-new
    new ShardsProcedure(request, { ...options, slotCount }, onOutcome);
  }

  readonly send: SendAdminCommand = (address, command, _timeoutMs, done) => {
    const { clock, processes } = this.#context;
    const target = processes().find((_, number) => address.endsWith(`:${redisPortOf(number)}`));
    const parser = new ReplyParser();
    let isFinished = false;
    const finish = (reply: AdminReply): void => {
      if (isFinished) return;
      isFinished = true;
      socket?.destroy();
      done(reply);
    };
    const onClose = () => finish({ type: 'silent', text: `cannot reach ${address}` });
    const onData = (chunk: Uint8Array): void => {
      for (const reply of parser.push(chunk)) {
        const isFailure = isError(reply);
        finish({
          type: isFailure ? 'error' : 'json',
          text: isFailure ? reply.error : (reply as string),
        });
      }
    };
    const socket = target?.connect({ onData, onClose });
    socket?.send(encodeRequests([command]));
    clock.schedule(socket === undefined ? 1 : connectionTimeoutMs, onClose);
  };
}
