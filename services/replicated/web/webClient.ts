/** The browser's side of `raftchart/web`. See `webHandler.ts` for an overview. */

import { type Random, systemRandom } from '../../../actors/basics/random.js';
import { RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { encodeBase64 } from '../../../actors/wire/base64.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { MachinesByName, Replicated } from '../replicate.js';
import { assertClientVersion } from '../step/adapting/payloadVersions.js';
import { HttpChannel } from './client/httpChannel.js';
import { Subscriptions, type WebClientStatus } from './client/subscriptions.js';
import { type WebLogic, WebProxy } from './client/webLogic.js';
import { WebSender } from './client/webSender.js';
import type { PartialContext } from './client/webSnapshot.js';
import { parseAddress } from './parseRequest.js';
import { type FetchOption, notify, pageUrl, randomBytes, systemFetch } from './platform.js';

export interface WebClientOptions extends FetchOption {
  /** Headers for each request, such as `authorization`. A function is called for each request. */
  readonly headers?:
    | Readonly<Record<string, string>>
    | (() => Readonly<Record<string, string>> | PromiseLike<Readonly<Record<string, string>>>);
  /** The `credentials` mode of `fetch`. Default: `include`, which sends cookies cross-origin. */
  readonly credentials?: 'omit' | 'same-origin' | 'include';
  /**
   * What an actor does when its instance fails. `end` (the default): it ends with the error.
   * `wait`: it stays active, shows the error in `snapshot.failure`, and continues after `retry`.
   */
  readonly whenFailed?: 'end' | 'wait';
  /**
   * The version of the machines for which this page makes its events and inputs. Those that
   * `migratePayloads` lists are rejected unless it is the handler's version.
   */
  readonly version?: number;
  /** The clock for timeouts. Default: the system clock. */
  readonly clock?: Clock;
  /** The random source for request ids and retry jitter. Default: the platform's generator. */
  readonly random?: Random;
}

type MachinesOf<R> = R extends Replicated<infer Ms> ? Ms : MachinesByName;

/**
 * A browser client for replicated actors. `R` is the type of the server's `replicate(...)`.
 * `Contexts` optionally maps each machine to the context type that the server's `view` returns.
 */
export interface WebClient<R = unknown, Contexts = object> {
  /**
   * Returns actor logic for an instance. The browser needs the statechart only for `snapshot.can`.
   * To use that, pass the statechart as `chart`, without the implementations of its activities.
   */
  actor<K extends keyof MachinesOf<R> & string>(
    machine: K,
    key: string,
    options?: { readonly chart?: MachinesOf<R>[K] },
  ): WebLogic<
    MachinesOf<R>[K],
    K extends keyof Contexts ? Partial<Contexts[K]> : PartialContext<MachinesOf<R>[K]>
  >;
  readonly getStatus: () => WebClientStatus;
  /** Calls `listener` when the status changes. Returns a function that unsubscribes. */
  readonly onStatus: (listener: (status: WebClientStatus) => void) => () => void;
  /** Ends all requests. Pending calls and running actors fail with RAFT_STOPPED. */
  close(): void;
}

const knownOptions: KnownOptions<WebClientOptions> = {
  headers: true,
  credentials: true,
  whenFailed: true,
  version: true,
  fetch: true,
  clock: true,
  random: true,
};

/**
 * Creates a client for the handler at a URL, or at several URLs, which it tries in turn. One client
 * per page is enough, because it watches all instances with a single long poll.
 *
 * @example
 * ```ts
 * import { createWebClient } from 'raftchart/web';
 * import { createActor } from 'xstate';
 *
 * // Shows a cart in a page whose server has mounted the handler at `/actors`.
 * export function showCart(user: string, render: (state: unknown) => void) {
 *   const cart = createActor(createWebClient('/actors').actor('cart', user));
 *   cart.subscribe((snapshot) => render(snapshot.value));
 *   return cart.start();
 * }
 * ```
 */
export function createWebClient<R = unknown, Contexts = object>(
  url: string | URL | readonly (string | URL)[],
  options: WebClientOptions = {},
): WebClient<R, Contexts> {
  assertKnownOptions('createWebClient', options, knownOptions);
  const { headers = {}, credentials = 'include', clock = systemClock() } = options;
  const { whenFailed = 'end' } = options;
  if (!['end', 'wait'].includes(whenFailed))
    throw new RangeError(`whenFailed: ${whenFailed} is not 'end' or 'wait'`);
  assertClientVersion(options.version);
  const channel = new HttpChannel({
    urls: parseUrls(url),
    headers,
    credentials,
    fetch: options.fetch ?? systemFetch,
    clock,
    random: options.random ?? systemRandom(),
  });
  const listeners = new Set<(status: WebClientStatus) => void>();
  const subscriptions: Subscriptions = new Subscriptions(channel, (status) => {
    // A listener may subscribe, unsubscribe, or change the status by closing the client.
    for (const listener of Array.from(listeners))
      if (listeners.has(listener) && subscriptions.status === status) notify(listener, status);
  });
  const clientId = createClientId(options.random);
  let idCount = 0;
  const queue = new WebSender(
    channel,
    subscriptions,
    () => `${clientId}.${++idCount}`,
    options.version,
  );
  return {
    actor(machine, key, actorOptions = {}) {
      assertKnownOptions('actor', actorOptions, { chart: true } satisfies KnownOptions<
        typeof actorOptions
      >);
      const { chart } = actorOptions;
      const address = parseAddress({ machine, key });
      return new WebProxy({ channel, subscriptions, queue, whenFailed }, address, chart).logic(
        clientId,
      ) as never;
    },
    getStatus: () => subscriptions.status,
    onStatus(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    close() {
      const error = new RaftError('RAFT_STOPPED', 'notDone', 'the web client is closed');
      channel.close(error);
      subscriptions.close(error);
    },
  };
}

function parseUrls(urlOrUrls: string | URL | readonly (string | URL)[]): readonly URL[] {
  const urls = [urlOrUrls].flat().map((url: unknown) => {
    const isUrl = typeof url === 'string' || url instanceof URL;
    try {
      const parsed = isUrl ? new URL(url, pageUrl()) : undefined;
      if (parsed?.protocol.startsWith('http') === true) return parsed;
    } catch {
      // Fall through to the error below, which names the invalid URL.
    }
    throw new TypeError(`${String(url)} is not an HTTP URL; outside a page it must be absolute`);
  });
  if (urls.length === 0) throw new TypeError('a web client needs at least one URL');
  return urls;
}

/** Returns 96 random bits, which make the ids of this client unique. */
function createClientId(random: Random | undefined): string {
  const draw = () => Uint8Array.from({ length: 12 }, () => random!.integer(256, 'web.clientId'));
  return encodeBase64(random === undefined ? randomBytes(12) : draw());
}
