/** Sends the requests of one backup to one group. */
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { type BackupStep, encodeBackupRequest } from '../../../../actors/routing/backupRequests.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { BackupError } from './backupFormat.js';

export interface StepResult {
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** The timeout of one request, in ms. It is slightly longer than the server's own timeout. */
const responseTimeoutMs = 6_000;

export class GroupLink {
  readonly name: string;
  readonly #port: RequestPort;
  readonly #id: string;
  readonly #clock: Clock;

  /** Each attempt needs its own `id`, so that a delayed request cannot affect a later attempt. */
  constructor(name: string, port: RequestPort, id: string, clock: Clock) {
    this.name = name;
    this.#port = port;
    this.#id = id;
    this.#clock = clock;
  }

  /** Sends one step of the backup protocol to the group. Calls `done` exactly once. */
  send(step: BackupStep, done: (result: StepResult | BackupError) => void): void {
    let isSettled = false;
    const settle = (result: StepResult | BackupError): void => {
      if (isSettled) return;
      isSettled = true;
      cancelTimeout();
      done(result);
    };
    const fail = (code: BackupError['code'], reason: string) =>
      settle(new BackupError(code, this.name === '' ? reason : `group ${this.name}: ${reason}`));
    const cancelTimeout = this.#clock.schedule(responseTimeoutMs, () =>
      fail('BACKUP_INTERRUPTED', `no response within ${responseTimeoutMs / 1000} s`),
    );
    this.#port.request(encodeBackupRequest({ id: this.#id, ...step }), (response) => {
      if (response.type === 'done') settle(response);
      else if (response.type === 'threw') fail('BACKUP_FAILED', response.message);
      else fail('BACKUP_INTERRUPTED', response.reason);
    });
  }

  /** Sends `step`. If it succeeds, passes its log index to `next`, and sends that step too. */
  sendBoth(
    step: BackupStep,
    next: (index: number) => BackupStep,
    done: (result: StepResult | BackupError) => void,
  ): void {
    this.send(step, (result) =>
      result instanceof BackupError ? done(result) : this.send(next(result.index), done),
    );
  }

  /** Releases the group's frozen state without waiting. The state also expires on its own. */
  close(): void {
    this.#port.request(encodeBackupRequest({ id: this.#id, type: 'close' }), () => {});
  }
}

/** A callback version of `Promise.all`. It waits for all items, even if one of them fails. */
export function gather<I, T>(
  items: readonly I[],
  start: (item: I, done: (result: T | BackupError) => void) => void,
  done: (results: readonly T[] | BackupError) => void,
): void {
  const results: T[] = [];
  let pendingCount = items.length;
  let error: BackupError | undefined;
  for (const [position, item] of items.entries()) {
    start(item, (result) => {
      if (!(result instanceof BackupError)) results[position] = result;
      else if (error?.code !== 'BACKUP_FAILED') error = result;
      if (--pendingCount === 0) done(error ?? results);
    });
  }
}
