/**
 * Finds the live views of the other members, so that a page can continue with one of them.
 *
 * While it has a viewer, a process asks each member for the URL of its view, in a `members`
 * request. The request carries the sender's own URL, so that the member lets pages from there read
 * its stream. A page sends its token to the URLs from responses, which come from members that the
 * handshake has identified. It never gets a URL from a request, which a native client could send.
 */
import { decodeReport, encodeViewUrl, type ViewUrl } from '../../../../../actors/membersFormat.js';
import type { ServerActor } from '../../../../../actors/serverActor.js';
import { parseAddress } from '../../../../../actors/transport/address.js';
import type { ForwardAnswer, ForwardStream } from '../../../../../actors/transport/transport.js';
import type { Monitor } from '../monitor.js';
import { membersRequest } from './leaderReport.js';
import { isLoopbackName } from './liveFrame.js';

/** The interval between requests to a member. It is also the timeout of each request. */
export const askIntervalMs = 2_000;

export class PeerViews {
  readonly #monitor: Monitor;
  readonly #listenUrl: string | undefined;
  readonly #urlsFromResponses = new Map<string, string>();
  readonly #urlsFromRequests = new Map<string, string>();
  readonly #streams = new Map<string, { readonly stream: ForwardStream; isWaiting: boolean }>();
  #lastPollMs = Number.NEGATIVE_INFINITY;

  /**
   * `listenUrl` is the URL of this process's page. Without it, no URLs are exchanged.
   * @throws RangeError if it is not an HTTP URL
   */
  constructor(monitor: Monitor, listenUrl: string | undefined) {
    this.#monitor = monitor;
    this.#listenUrl = listenUrl;
    if (listenUrl === undefined) return;
    if (!isHttpUrl(listenUrl)) throw new RangeError(`url: ${listenUrl} is not an HTTP URL`);
    for (const { actor } of monitor.servers())
      actor.exchangeViewUrl = (sender) => this.#respond(actor, sender);
  }

  /** The URL of this process's page. The server's own host replaces a wildcard address. */
  get ownUrl(): string | undefined {
    if (this.#listenUrl === undefined) return undefined;
    const url = new URL(this.#listenUrl);
    if (!['0.0.0.0', '[::]'].includes(url.hostname)) return url.href;
    const actor = this.#actor;
    const host = actor && hostOf(actor, actor.id);
    if (host === undefined) return undefined;
    url.hostname = host.includes(':') ? `[${host}]` : host;
    return url.href;
  }

  /** The URLs of other members' pages, to which this process's viewers can try to fail over. */
  get urls(): readonly string[] {
    return [...this.#urlsFromResponses.values()];
  }

  /** The URLs of other members' pages, whose viewers may fail over to this process. */
  get viewerUrls(): readonly string[] {
    return [...this.#urlsFromRequests.values()];
  }

  /** Requests every member's URL, at most once per `askIntervalMs`. */
  poll(onNewUrl: () => void): void {
    const actor = this.#actor;
    const nowMs = actor?.dependencies.clock.monotonicMs() ?? 0;
    if (actor === undefined || nowMs - this.#lastPollMs < askIntervalMs) return;
    const url = this.ownUrl;
    if (url === undefined) return;
    this.#lastPollMs = nowMs;
    const peerIds = memberIdsOf(actor).filter((id) => id !== actor.id);
    for (const [id, { isWaiting }] of this.#streams)
      if (isWaiting || !peerIds.includes(id)) this.#closeStream(id);
    keepOnly(this.#urlsFromResponses, peerIds);
    const request = membersRequest(encodeViewUrl({ id: actor.id, url }));
    const { transport } = actor.dependencies;
    // A `members` request is served in any term, but term 0 is reserved for native clients.
    const term = Math.max(1, actor.term);
    for (const id of peerIds) {
      const stream = this.#streams.get(id)?.stream ?? transport.forward(id, term);
      const pending = { stream, isWaiting: true };
      this.#streams.set(id, pending);
      stream.request(request, (response) => {
        if (response.type !== 'done' || this.#streams.get(id) !== pending) return;
        pending.isWaiting = false;
        const peerUrl = usableUrl(actor, id, response);
        if (peerUrl === this.#urlsFromResponses.get(id)) return;
        if (peerUrl === undefined) this.#urlsFromResponses.delete(id);
        else this.#urlsFromResponses.set(id, peerUrl);
        onNewUrl();
      });
    }
  }

  /** Closes the connections to the members. The next `poll` opens them again. */
  close(): void {
    for (const id of this.#streams.keys()) this.#closeStream(id);
    this.#lastPollMs = Number.NEGATIVE_INFINITY;
  }

  /** The server that sends the requests. Any will do, since all local groups share their hosts. */
  get #actor(): ServerActor | undefined {
    return this.#monitor.servers().find(({ actor }) => !actor.isStopped)?.actor;
  }

  #closeStream(id: string): void {
    const { stream } = this.#streams.get(id)!;
    this.#streams.delete(id);
    stream.close();
  }

  #respond(actor: ServerActor, { id, url }: ViewUrl): string | undefined {
    if (isHttpUrl(url)) this.#urlsFromRequests.set(id, url);
    keepOnly(this.#urlsFromRequests, memberIdsOf(actor));
    return this.ownUrl;
  }
}

export function isHttpUrl(text: unknown): boolean {
  return typeof text === 'string' && /^https?:\/\//u.test(text) && URL.canParse(text);
}

/** Returns the URL in a member's response, unless it is a loopback URL of another machine. */
function usableUrl(
  actor: ServerActor,
  id: string,
  { bytes }: Extract<ForwardAnswer, { type: 'done' }>,
): string | undefined {
  let url: string;
  try {
    url = decodeReport(bytes).viewUrl ?? '';
  } catch {
    return undefined;
  }
  if (!isHttpUrl(url)) return undefined;
  const host = hostOf(actor, id);
  const isSameMachine = host === hostOf(actor, actor.id) || isLoopbackName(host ?? '');
  return isSameMachine || !isLoopbackName(new URL(url).hostname) ? url : undefined;
}

function memberIdsOf(actor: ServerActor): string[] {
  return actor.members()?.members.map(({ id }) => id) ?? [];
}

function hostOf(actor: ServerActor, id: string): string | undefined {
  const member = actor.members()?.members.find((it) => it.id === id);
  return parseAddress(member?.address ?? '')?.host;
}

function keepOnly(urls: Map<string, string>, ids: readonly string[]): void {
  for (const id of urls.keys()) if (!ids.includes(id)) urls.delete(id);
}
