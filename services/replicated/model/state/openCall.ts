/**
 * A call with `until: 'reply'` that has no reply yet. It owns the timers and invocations that its
 * step has started, and those that their steps start in turn. Only their steps can reply to it.
 *
 * The instance stores its open calls, which stand for the receipts of their ids until they close.
 * So an id cannot expire while its call is open.
 */

/** Pending work of an instance. */
export interface Work {
  /** The first numbers of timers. */
  readonly timers: readonly number[];
  /** The actor numbers of activities and of child instances. */
  readonly actors: readonly number[];
}

export interface Caller {
  readonly id: string;
  /** The log index of the call's event. */
  readonly index: number;
  /** The digest of the event, for the call's receipt; see `ids/eventDigest.ts`. */
  readonly digest?: { readonly version: number; readonly hash: number } | undefined;
}

/** Invariant: an open call owns some pending work, and no work has two owners. */
export interface OpenCall extends Caller, Work {}

export function findOpenCall(
  instance: { readonly calls?: readonly OpenCall[] | undefined } | undefined,
  id: string,
): OpenCall | undefined {
  return instance?.calls?.find((call) => call.id === id);
}

export function isOpen(outcome: object | undefined): boolean {
  return outcome !== undefined && 'isOpen' in outcome;
}

/** Returns the topic of the watches that wait for an instance's calls. It is no valid address. */
export function callsTopicOf(address: string): string {
  return `/${address}`;
}
