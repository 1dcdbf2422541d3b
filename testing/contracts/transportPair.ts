/** The fixture of the transport contract: a pair of transports, with helpers to drive them. */
import type {
  ForwardRequest,
  Transport,
  TransportOptions,
} from '../../actors/transport/transport.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { AppendEntriesRequest } from '../../machines/state/messages.js';
import { check } from './contractHelpers.js';

/** Two unopened transports, for the servers `a` and `b`, that can reach each other once open. */
export interface TransportPair {
  /** The transport of server `a`. */
  readonly a: Transport;
  /** The transport of server `b`. */
  readonly b: Transport;
  /**
   * Returns a server's default transport options. Both servers get the same cluster id and
   * addresses, distinct store ids, and no `knownStores`.
   */
  readonly options: (id: 'a' | 'b') => TransportOptions;
  /** Closes both transports if necessary and cleans up, whether the test passed or failed. */
  readonly close: () => Promise<void>;
}

/** How long `eventually` waits for its condition before it fails, in ms. */
const timeoutMs = 60_000;

/** Polls until `condition` is true. On timeout, fails with `expectation`. */
export async function eventually(condition: () => boolean, expectation: string): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!condition()) {
    check(performance.now() < endMs, `${expectation}, within ${timeoutMs} ms`);
    await sleepOneMs();
  }
}

export function sleepOneMs(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 1));
}

export async function openPair(
  pair: TransportPair,
  overrides: { a?: Partial<TransportOptions>; b?: Partial<TransportOptions> } = {},
): Promise<void> {
  await openTransport(pair.a, { ...pair.options('a'), ...overrides.a });
  await openTransport(pair.b, { ...pair.options('b'), ...overrides.b });
}

export function openTransport(transport: Transport, options: TransportOptions): Promise<void> {
  return new Promise((resolve, reject) =>
    transport.open(options, (error) => (error === undefined ? resolve() : reject(error))),
  );
}

export function closeTransport(transport: Transport): Promise<void> {
  return new Promise((resolve) => transport.close(resolve));
}

/** Sends heartbeats from `from` to `to` until one arrives. Earlier messages may be lost. */
export async function awaitConnection(
  from: Transport,
  fromId: ServerId,
  to: Transport,
  toId: ServerId,
): Promise<void> {
  // Wait for the last heartbeat, identified by its term, so that none arrives after we return.
  let lastTerm = 0;
  let arrivedTerm = -1;
  const subscription = to.messages$.subscribe((message) => {
    arrivedTerm = message.term;
  });
  await eventually(() => {
    if (arrivedTerm < 0) from.send(toId, 0, heartbeat(fromId, ++lastTerm));
    return arrivedTerm === lastTerm;
  }, `a message gets from ${fromId} to ${toId}`);
  subscription.unsubscribe();
}

/** Returns an AppendEntries without entries. Tests tell such requests apart by their `term`. */
export function heartbeat(from: ServerId, term: number): AppendEntriesRequest {
  const positions = { prevLogIndex: 40, prevLogTerm: 1, leaderCommit: 39, round: 5, sentMs: 6 };
  return { type: 'AppendEntriesRequest', from, atMs: 0, term, entries: [], ...positions };
}

export function sessionlessRequest(
  kind: ForwardRequest['kind'],
  bytes = new Uint8Array(0),
): ForwardRequest {
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
}

/** Returns an array that collects everything that `stream` emits from now on. */
export function collect<T>(stream: { subscribe(next: (value: T) => void): unknown }): T[] {
  const values: T[] = [];
  stream.subscribe((value) => values.push(value));
  return values;
}
