/**
 * Priority inheritance along links, for `memoryLoans.ts`.
 *
 * An account is blocked until its first finisher is gone. That instance may await its children, or,
 * after its end, the parent that must take its output. These may need a blocked account too, in any
 * group. So the leader announces each such wait to the group of the awaited instance, which may
 * then use spare accounts that are named after the blocked one. Those have first finishers in turn,
 * so a tree of instances runs depth first.
 *
 * A wait is a hint and no replicated state. It is repeated while it lasts, and then expires.
 */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { actorsIn } from '../../model/packing/packedState.js';
import type { Instance, Message } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { channelOf } from '../../model/state/outbox.js';
import type { LinkWait } from '../../model/systemCommand.js';
import { linkedActorsOf } from '../../step/messages/links.js';

const [repeatMs, expiryMs] = [2_000, 6_000];
/** Further waits are ignored until others end. */
const waitsMax = 4_096;

/** The first finisher of an account. */
export interface Blocker {
  readonly account: string;
  readonly address: string;
  /** Set if the instance is removed, and its output still waits for this parent. */
  readonly parent?: string | undefined;
}

export interface WaitsHost {
  readonly clock: Clock;
  readonly getStore: () => InstanceStore;
  /** Returns undefined while the group lends no memory. */
  readonly findBlockers: () => readonly Blocker[] | undefined;
  /** Sends a wait to the group of the awaited instance. */
  readonly announce: (wait: LinkWait) => void;
}

export class LinkWaits {
  readonly #host: WaitsHost;
  /** The waits that other groups have announced, and those that this one has, with their times. */
  readonly #received = new Map<string, LinkWait & { readonly atMs: number }>();
  #sentAtMs = new Map<string, number>();
  /** The blocked accounts, by the address or the channel that they wait for. */
  readonly #accounts = new Map<string | number, Set<string>>();
  readonly #outcomeChannels = new Set<number>();
  #cancelPoll: Cancel | undefined;

  constructor(host: WaitsHost) {
    this.#host = host;
  }

  /** Starts to follow the blockers, until no loans and no waits are left. */
  watch(): void {
    this.#cancelPoll ??= scheduleRetry(this.#host.clock, 'proposal', () => this.#poll());
  }

  stop(): void {
    this.#cancelPoll?.();
  }

  receive(wait: LinkWait): void {
    if (this.#received.size >= waitsMax) return;
    this.#received.set(keyOf(wait), { ...wait, atMs: this.#host.clock.monotonicMs() });
    this.#index(wait);
    this.watch();
  }

  get awaitedAddresses(): string[] {
    return [...this.#accounts.keys()].filter((key) => typeof key === 'string');
  }

  /** Returns the accounts that wait for an instance, or for what may queue behind its message. */
  accountsAwaiting(address: string, message?: Message): string[] {
    const behind = message && this.#accounts.get(channelOf(message));
    return [...(this.#accounts.get(address) ?? []), ...(behind ?? [])];
  }

  /** Whether a message is an outcome that is awaited, or may be ahead of one that is. */
  isUrgentOutcome(message: Message | undefined): boolean {
    return message?.link?.kind === 'outcome' && this.#outcomeChannels.has(channelOf(message));
  }

  #poll(): void {
    const { clock, getStore, findBlockers, announce } = this.#host;
    const [store, nowMs, blockers] = [getStore(), clock.monotonicMs(), findBlockers()];
    for (const [key, { atMs }] of this.#received)
      if (nowMs > atMs + expiryMs) this.#received.delete(key);
    this.#accounts.clear();
    this.#outcomeChannels.clear();
    const earlier = this.#sentAtMs;
    this.#sentAtMs = new Map();
    for (const [key, wait] of this.#currentWaits(blockers ?? [], Math.floor(nowMs / expiryMs))) {
      this.#index(wait);
      if (store.isServed(wait.to) || !store.isServed(wait.from)) continue;
      const isDue = nowMs >= (earlier.get(key) ?? -Infinity) + repeatMs;
      this.#sentAtMs.set(key, isDue ? nowMs : earlier.get(key)!);
      if (isDue) announce(wait);
    }
    this.#cancelPoll = undefined;
    if (blockers !== undefined || this.#received.size > 0) this.watch();
  }

  /**
   * An awaited child that awaits children itself needs no loan, but passes the wait on. Siblings
   * take turns at that, so the number of waits does not grow with the width of a tree.
   */
  #currentWaits(blockers: readonly Blocker[], turn: number): Map<string, LinkWait> {
    const store = this.#host.getStore();
    const waits = new Map<string, LinkWait>();
    const families = new Map<string, LinkWait[]>();
    const add = (wait: LinkWait): void => {
      if (waits.size >= waitsMax || waits.has(keyOf(wait))) return;
      waits.set(keyOf(wait), wait);
      if (wait.role === 'parent' || childrenOf(store.get(wait.to)).length === 0) return;
      const family = keyOf({ ...wait, to: '' });
      families.set(family, [...(families.get(family) ?? []), wait]);
    };
    const awaitChildren = (account: string, from: string): void => {
      for (const to of childrenOf(store.get(from)))
        add({ kind: 'linkWait', account, from, to, role: 'child' });
    };
    for (const { account, address: from, parent: to } of blockers) {
      if (to === undefined) awaitChildren(account, from);
      else add({ kind: 'linkWait', account, from, to, role: 'parent' });
    }
    for (const wait of this.#received.values()) add(wait);
    // The iteration also visits the families that it adds.
    for (const siblings of families.values()) {
      const { account, to } = siblings[turn % siblings.length]!;
      awaitChildren(account, to);
    }
    return waits;
  }

  #index({ account, from, to, role }: LinkWait): void {
    const back = role === 'child' ? [channelOf({ from: to, to: from })] : [];
    for (const channel of back) this.#outcomeChannels.add(channel);
    for (const key of [to, channelOf({ from, to }), ...back])
      this.#accounts.set(key, (this.#accounts.get(key) ?? new Set<string>()).add(account));
  }
}

function keyOf({ account, from, to }: LinkWait): string {
  return JSON.stringify([account, from, to]);
}

const children = new WeakMap<Instance, readonly string[]>();

/** Returns the children that a running instance awaits. */
function childrenOf(instance: Instance | undefined): readonly string[] {
  if (instance === undefined || instance.pause || instance.failure) return [];
  if (!children.has(instance)) {
    const addresses = linkedActorsOf({ actors: actorsIn(instance.text) }).map(
      ({ link }) => link!.address,
    );
    children.set(instance, addresses);
  }
  return children.get(instance)!;
}
