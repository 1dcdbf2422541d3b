/**
 * Subscribes to the changes of many instances with a single long poll. A cursor advances only when
 * its changes are delivered, so a lost response or a failover neither skips nor repeats a change.
 *
 * The actors of an instance share one subscription. Each call of `result` has its own, because it
 * must not see an end from before the call. A poll has one cursor for each instance: that of the
 * subscription which is furthest behind.
 */

import type { RaftError } from '../../../../actors/raftError.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import { isEnd } from '../../client/resultCall.js';
import { withPollSlot } from '../platform.js';
import {
  type Address,
  type Cursor,
  type CursorResult,
  idOf,
  isPermanent,
  type PollResponse,
  toRaftError,
  type VisibleChange,
  type VisibleState,
} from '../protocol.js';
import type { HttpChannel } from './httpChannel.js';

/**
 * `idle`: no actor is running, and no `result` is awaited. `connecting`: the first response is
 * pending. `connected`: updates arrive. `reconnecting`: the last request failed, and the client
 * retries.
 */
export type WebClientStatus = 'idle' | 'connecting' | 'connected' | 'reconnecting';

export interface Listener {
  onChange(change: VisibleChange, isCompacted: boolean): void;
  onError(error: RaftError): void;
}

interface Subscription {
  /** The instance's id for actors, and a unique symbol for a call of `result`. */
  readonly id: string | symbol;
  readonly address: Address;
  readonly listeners: Set<Listener>;
  /** Resolves when the first state has arrived, or the subscription has ended. */
  readonly ready: Promise<void>;
  readonly markReady: () => void;
  after?: number | undefined;
  latest?: VisibleChange;
  failures: number;
  /** Cancels the backoff timer. Set while the instance is left out of polls after an error. */
  cancelBackoff?: Cancel | undefined;
}

/** How long the server may hold a long poll open, in ms. */
const waitMs = 10_000;

export class Subscriptions {
  readonly #channel: HttpChannel;
  readonly #onStatus: (status: WebClientStatus) => void;
  /** The subscriptions by id, in the order of the next poll. */
  readonly #subscriptions = new Map<Subscription['id'], Subscription>();
  #status: WebClientStatus = 'idle';
  #failureCount = 0;
  #cancelPoll: Cancel = () => {};
  #isPausing = false;
  #isRefreshScheduled = false;
  #closedError: RaftError | undefined;

  constructor(channel: HttpChannel, onStatus: (status: WebClientStatus) => void) {
    this.#channel = channel;
    this.#onStatus = onStatus;
    channel.onServerChange(() => {
      if (!this.#isPausing) this.#restartPoll();
    });
  }

  get status(): WebClientStatus {
    return this.#status;
  }

  /** The latest change that a running actor has received for this instance. */
  latest(address: Address): VisibleChange | undefined {
    return this.#subscriptions.get(idOf(address))?.latest;
  }

  /** Resolves once the instance's subscription is active, so that no later change is missed. */
  async ready(address: Address): Promise<void> {
    await this.#subscriptions.get(idOf(address))?.ready;
  }

  /** Adds a listener. If the instance already has a subscription, delivers its state at once. */
  add(address: Address, listener: Listener): Cancel {
    if (this.#closedError !== undefined) {
      const error = this.#closedError;
      return this.#channel.clock.schedule(0, () => listener.onError(error));
    }
    const subscription =
      this.#subscriptions.get(idOf(address)) ?? this.#create(idOf(address), address);
    subscription.listeners.add(listener);
    if (subscription.latest !== undefined) listener.onChange(subscription.latest, false);
    return () => {
      subscription.listeners.delete(listener);
      // Unsubscribe later, because React may restart the actor in this tick and needs the same
      // cursor.
      this.#channel.clock.defer(() => {
        if (subscription.listeners.size === 0 && this.#remove(subscription)) this.#restartPoll();
      });
    };
  }

  /** Resolves with the state at the instance's first end after a cursor; see `resultCall.ts`. */
  waitForEnd(
    address: Address,
    after: number | undefined,
    signal: AbortSignal,
  ): Promise<VisibleState | undefined> {
    if (this.#closedError !== undefined) return Promise.reject(this.#closedError);
    return new Promise((resolve, reject) => {
      const subscription = this.#create(Symbol('result'), address);
      subscription.after = after;
      const onChange = ({ state }: VisibleChange): void => {
        if (isEnd(state) && this.#remove(subscription)) resolve(state);
      };
      subscription.listeners.add({ onChange, onError: reject });
      signal.addEventListener('abort', () => {
        this.#fail(subscription, signal.reason);
        this.#restartPoll();
      });
    });
  }

  /** Ends the pause between polls early. Called when another request shows that a server is up. */
  pollNow(): void {
    if (this.#isPausing) this.#restartPoll();
  }

  close(error: RaftError): void {
    this.#closedError = error;
    for (const subscription of this.#subscriptions.values()) this.#fail(subscription, error);
    this.#poll();
  }

  #create(id: Subscription['id'], address: Address): Subscription {
    let markReady = () => {};
    const ready = new Promise<void>((resolve) => {
      markReady = resolve;
    });
    const subscription = {
      id,
      address,
      listeners: new Set<Listener>(),
      ready,
      markReady,
      failures: 0,
    };
    this.#subscriptions.set(id, subscription);
    this.#restartPoll();
    return subscription;
  }

  #isCurrent(subscription: Subscription): boolean {
    return this.#subscriptions.get(subscription.id) === subscription;
  }

  #remove(subscription: Subscription): boolean {
    subscription.markReady();
    subscription.cancelBackoff?.();
    return this.#isCurrent(subscription) && this.#subscriptions.delete(subscription.id);
  }

  #fail(subscription: Subscription, error: RaftError): void {
    this.#remove(subscription);
    for (const listener of subscription.listeners) listener.onError(error);
  }

  #setStatus(status: WebClientStatus): void {
    // A listener may have closed the client during the delivery of a response.
    if (status === this.#status || (this.#closedError !== undefined && status !== 'idle')) return;
    this.#status = status;
    this.#onStatus(status);
  }

  /** Restarts the long poll with the current subscriptions. Calls within one tick are coalesced. */
  #restartPoll(): void {
    if (this.#isRefreshScheduled) return;
    this.#isRefreshScheduled = true;
    this.#channel.clock.defer(() => {
      this.#isRefreshScheduled = false;
      this.#poll();
    });
  }

  #pause(ms: number): void {
    this.#isPausing = true;
    this.#cancelPoll = this.#channel.clock.schedule(ms, () => this.#poll());
  }

  #poll(): void {
    this.#cancelPoll();
    this.#isPausing = false;
    if (this.#subscriptions.size === 0) return this.#setStatus('idle');
    if (this.#status === 'idle') this.#setStatus('connecting');
    const polled = [...this.#subscriptions.values()].filter(({ cancelBackoff }) => !cancelBackoff);
    if (polled.length === 0) return;
    const controller = new AbortController();
    const { signal } = controller;
    this.#cancelPoll = () => controller.abort();
    const { epoch, url } = this.#channel;
    const groups = groupByInstance(polled);
    const cursors = groups.map(cursorOf);
    // After a failure, ask for an immediate response, to learn at once if the server is back.
    const isRetry = this.#failureCount > 0 || polled.some(({ failures }) => failures > 0);
    const poll = async (mayWait: boolean) => {
      signal.throwIfAborted();
      const isLongPoll = mayWait && !isRetry;
      const request = { op: 'poll', waitMs: isLongPoll ? waitMs : 0, cursors } as const;
      return { mayWait, ...(await this.#channel.attempt(request, signal)) };
    };
    withPollSlot(url.host, poll).then(
      ({ mayWait, results }) => {
        if (signal.aborted) return;
        const hasChanges = this.#receive(groups, results, epoch);
        if (mayWait || hasChanges) this.#restartPoll();
        else this.#pause(backoffMs('background'));
      },
      (error: RaftError) => {
        if (!signal.aborted) this.#handlePollFailure(polled, error, epoch);
      },
    );
  }

  #handlePollFailure(polled: readonly Subscription[], error: RaftError, epoch: number): void {
    if (isPermanent(error)) {
      // If the poll is too large, only the newest subscription fails, and the others continue.
      const isTooLarge = error.code === 'RAFT_TOO_LARGE';
      const latest =
        polled.findLast((it) => it.after === undefined || isResultCall(it)) ?? polled.at(-1)!;
      for (const subscription of isTooLarge ? [latest] : polled) this.#fail(subscription, error);
      return this.#restartPoll();
    }
    this.#pause(this.#channel.backoffMs(++this.#failureCount));
    this.#channel.failOver(epoch);
    this.#setStatus('reconnecting');
  }

  /** Delivers the results of a poll. Returns whether any instance has changed. */
  #receive(groups: readonly Subscription[][], results: PollResponse['results'], epoch: number) {
    this.#failureCount = 0;
    let hasChanges = false;
    groups.forEach((group, index) => {
      const result = results[index];
      if (!result) return;
      const { after } = cursorOf(group);
      for (const subscription of group) {
        if (!this.#isCurrent(subscription)) continue;
        hasChanges ||= 'changes' in result && result.changes.length > 0;
        if (subscription.after === after) this.#deliver(subscription, result, epoch);
        else if (isResultCall(subscription)) skipActiveChanges(subscription, result);
      }
    });
    const isFailing = [...this.#subscriptions.values()].some(({ failures }) => failures > 0);
    this.#setStatus(isFailing ? 'reconnecting' : 'connected');
    return hasChanges;
  }

  #deliver(subscription: Subscription, result: CursorResult, epoch: number): void {
    if ('error' in result) {
      if (isPermanent(result.error)) return this.#fail(subscription, toRaftError(result.error));
      const delayMs = this.#channel.backoffMs(++subscription.failures);
      subscription.cancelBackoff = this.#channel.clock.schedule(delayMs, () => {
        subscription.cancelBackoff = undefined;
        this.#restartPoll();
      });
      return this.#channel.failOver(epoch);
    }
    const isCompacted = result.compacted === true && subscription.after !== undefined;
    subscription.after = result.after;
    subscription.failures = 0;
    subscription.markReady();
    if (result.changes.length === 0) return;
    // Responses are limited in size, so move a busy instance to the end to give others a turn.
    const { id } = subscription;
    this.#subscriptions.delete(id);
    this.#subscriptions.set(id, subscription);
    for (const change of result.changes) {
      subscription.latest = { state: change.state };
      // Iterate over a copy: listeners that are added meanwhile have already received `latest`.
      for (const listener of Array.from(subscription.listeners)) {
        listener.onChange(change, isCompacted);
      }
    }
  }
}

function isResultCall({ id }: Subscription): boolean {
  return typeof id === 'symbol';
}

function groupByInstance(subscriptions: readonly Subscription[]): Subscription[][] {
  const groups = new Map<string, Subscription[]>();
  for (const subscription of subscriptions) {
    const id = idOf(subscription.address);
    if (groups.has(id)) groups.get(id)!.push(subscription);
    else groups.set(id, [subscription]);
  }
  return [...groups.values()];
}

/** Returns the cursor for the subscriptions of one instance. A new subscription goes first. */
function cursorOf(group: readonly Subscription[]): Cursor {
  const { address, after } = group.reduce((a, b) => ((b.after ?? -1) < (a.after ?? -1) ? b : a));
  return { ...address, after, ...(group.every(isResultCall) && { untilEnd: true }) };
}

/** Advances a call of `result` past the response to an earlier cursor, if that rules out an end. */
function skipActiveChanges(subscription: Subscription, result: CursorResult): void {
  if ('error' in result || result.compacted || result.changes.some(({ state }) => isEnd(state)))
    return;
  subscription.after = Math.max(subscription.after!, result.after);
  subscription.failures = 0;
}
