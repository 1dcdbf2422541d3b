/**
 * The watches that a process keeps open at a group of other processes.
 *
 * Liveness is checked for each connection, not for each watch: the server completes one watch in
 * each interval (`actors/transport/watches.ts`), and a silent connection is closed, which fails all
 * its watches.
 * The callers retry.
 */
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { withCancellation } from '../../../../actors/transport/watchCancellation.js';
import type { OnOutcome } from '../../redis/commandPort.js';
import { toPortOutcome } from './commandOutcome.js';
import type { GroupConnection, RemoteGroupOptions } from './remoteGroup.js';

const heartbeatMs = 1_500;
const silenceMsMax = 2 * heartbeatMs;
/** A server accepts this many watches on one connection. */
const watchesPerLinkMax = 4_096;

export type RouteOptions = Pick<
  RemoteGroupOptions,
  'connect' | 'obstacle' | 'isOutdated' | 'clock'
>;

interface Link {
  readonly connection: GroupConnection;
  watchCount: number;
  /** When the latest response arrived, or the first of the pending watches was sent. */
  silentSinceMs: number;
  cancelCheck?: Cancel | undefined;
}

export class RemoteWatches implements RequestPort {
  readonly #options: RouteOptions;
  readonly #links = new Set<Link>();
  #isClosed = false;

  constructor(options: RouteOptions) {
    this.#options = options;
  }

  /** Starts a watch. After the returned function has cancelled it, `done` is not called. */
  watch(bytes: Uint8Array, done: OnOutcome): Cancel {
    let isCancelled = false;
    let cancelAtServer: Cancel | undefined;
    const request = withCancellation(
      { kind: 'watch', sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes },
      (cancel) => {
        if (isCancelled) cancel();
        else cancelAtServer = cancel;
      },
    );
    this.request(request, (response) => isCancelled || done(toPortOutcome(response)));
    return () => {
      isCancelled = true;
      cancelAtServer?.();
    };
  }

  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void {
    const { clock, obstacle } = this.#options;
    this.#dropMisdirected();
    const reason = this.#isClosed ? 'this server is stopping' : obstacle?.();
    const link = reason === undefined ? this.#linkWithCapacity() : undefined;
    if (link === undefined)
      return done({ type: 'notDone', reason: reason ?? 'its addresses are not known here' });
    if (link.watchCount++ === 0) link.silentSinceMs = clock.monotonicMs();
    link.cancelCheck ??= clock.schedule(silenceMsMax, () => this.#check(link));
    link.connection.request({ ...request, sequence: heartbeatMs }, (response) => {
      link.watchCount--;
      link.silentSinceMs = clock.monotonicMs();
      done(response);
    });
  }

  /** Fails all watches, and releases the connections and timers. */
  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    let openCount = this.#links.size;
    if (openCount === 0) done();
    for (const link of this.#links) this.#drop(link, () => --openCount === 0 && done());
  }

  #linkWithCapacity(): Link | undefined {
    for (const link of this.#links) if (link.watchCount < watchesPerLinkMax) return link;
    const connection = this.#options.connect();
    const link = connection && { connection, watchCount: 0, silentSinceMs: 0 };
    if (link !== undefined) this.#links.add(link);
    return link;
  }

  #check(link: Link): void {
    const { clock } = this.#options;
    link.cancelCheck = undefined;
    this.#dropMisdirected();
    if (link.watchCount === 0 || !this.#links.has(link)) return;
    const leftMs = link.silentSinceMs + silenceMsMax - clock.monotonicMs();
    if (leftMs < 1) this.#drop(link);
    else link.cancelCheck = clock.schedule(leftMs, () => this.#check(link));
  }

  /** Closes the connections if they lead to servers that no longer hold the group's data. */
  #dropMisdirected(): void {
    const { isOutdated, obstacle } = this.#options;
    if (isOutdated?.() !== true && obstacle?.() === undefined) return;
    for (const link of Array.from(this.#links)) this.#drop(link);
  }

  #drop(link: Link, done?: () => void): void {
    this.#links.delete(link);
    link.cancelCheck?.();
    link.connection.close(done);
  }
}
