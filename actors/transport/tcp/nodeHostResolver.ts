/**
 * Resolves host names for all servers and clients of a process, so that a name whose lookup times
 * out does not delay connections to other names.
 *
 * `getaddrinfo` blocks a thread, cannot be cancelled, and may use only half of libuv's pool: two
 * threads by default. Further lookups wait in order. Therefore:
 *
 * - Each name has at most one lookup in flight.
 * - If a lookup is late or fails, callers get the name's last addresses (compare RFC 8767). They
 *   are discarded only if a lookup reports that the name does not exist.
 * - Names whose last lookup timed out are looked up one at a time, so they occupy one thread.
 * - Among new names, those for which a DNS query gets a quick response are looked up first.
 */
import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';

/** The outcome of a lookup: at least one address, or an error. */
export type Resolution = LookupAddress[] | NodeJS.ErrnoException;

type OnResolved = (resolution: Resolution) => void;

/** The name services that a {@link HostResolver} uses. Both call back once, asynchronously. */
export interface NameServices {
  /** Looks up a name with `getaddrinfo`, which occupies a thread of libuv's pool. */
  lookup(host: string, done: OnResolved): void;
  /** Sends a DNS query, which needs no thread. Calls back on a response or after a timeout. */
  probe(host: string, done: () => void): void;
}

/** If a DNS lookup takes longer than this many ms, its callers get the cached result instead. */
export const slowLookupMs = 200;

interface HostEntry {
  /** The cached result, used if the next lookup is slow. Undefined until a lookup has ended. */
  cachedResolution: Resolution | undefined;
  /** Whether the last lookup was slow and then failed. */
  hasTimedOut: boolean;
  state: 'idle' | 'pending' | 'late';
  readonly waiters: OnResolved[];
}

/** Shares and limits the lookups of host names. */
export class HostResolver {
  readonly #services: NameServices;
  readonly #hostEntries = new Map<string, HostEntry>();
  /** Names whose last lookup timed out and that wait to be looked up again, oldest first. */
  readonly #deferredHosts = new Set<string>();

  constructor(services: NameServices) {
    this.#services = services;
  }

  /** Calls back once, asynchronously. An IP address resolves to itself. */
  resolve(host: string, done: OnResolved): void {
    const family = isIP(host);
    if (family !== 0) return process.nextTick(done, [{ address: host, family }]);
    const entry = this.#hostEntries.get(host) ?? newHostEntry();
    this.#hostEntries.set(host, entry);
    if (entry.state === 'idle') this.#refresh(host, entry);
    if (entry.state === 'pending' || entry.cachedResolution === undefined) entry.waiters.push(done);
    else process.nextTick(done, entry.cachedResolution);
  }

  #refresh(host: string, entry: HostEntry): void {
    const inFlight = [...this.#hostEntries.values()].filter(({ state }) => state !== 'idle');
    if (entry.hasTimedOut && inFlight.some(({ hasTimedOut }) => hasTimedOut))
      return void this.#deferredHosts.add(host);
    this.#deferredHosts.delete(host);
    entry.state = 'pending';
    const isNew = entry.cachedResolution === undefined && host !== 'localhost';
    if (isNew && inFlight.length > 0) this.#services.probe(host, () => this.#lookUp(host, entry));
    else this.#lookUp(host, entry);
  }

  #lookUp(host: string, entry: HostEntry): void {
    const timer = setTimeout(() => {
      entry.state = 'late';
      notifyWaiters(entry);
    }, slowLookupMs);
    this.#services.lookup(host, (resolution) => {
      clearTimeout(timer);
      const hasFailed = !Array.isArray(resolution);
      const isTemporary = hasFailed && resolution.code !== 'ENOTFOUND';
      if (!isTemporary || !Array.isArray(entry.cachedResolution))
        entry.cachedResolution = resolution;
      entry.hasTimedOut = hasFailed && entry.state === 'late';
      entry.state = 'idle';
      notifyWaiters(entry);
      // No caller waits for the deferred lookups, so they must not keep the process alive.
      if (this.#deferredHosts.size > 0) setTimeout(() => this.#refreshDeferred(), 0).unref();
    });
  }

  #refreshDeferred(): void {
    for (const host of this.#deferredHosts) this.#refresh(host, this.#hostEntries.get(host)!);
  }
}

function newHostEntry(): HostEntry {
  return { cachedResolution: undefined, hasTimedOut: false, state: 'idle', waiters: [] };
}

function notifyWaiters({ cachedResolution, waiters }: HostEntry): void {
  if (cachedResolution !== undefined) for (const done of waiters.splice(0)) done(cachedResolution);
}

const systemServices: NameServices = {
  lookup(host, done) {
    // Use the same `getaddrinfo` flags that `net.connect` uses.
    const hints = process.platform === 'win32' ? 0 : dns.ADDRCONFIG;
    dns.lookup(host, { all: true, hints }, (error, addresses) => done(error ?? addresses));
  },
  probe(host, done) {
    // Only the response time is used. The addresses may be wrong, because this resolver ignores the
    // hosts file and search domains.
    const resolver = new dns.promises.Resolver();
    const timer = setTimeout(() => resolver.cancel(), slowLookupMs);
    const finish = (): void => {
      clearTimeout(timer);
      done();
    };
    resolver.resolve4(host).then(finish, finish);
  },
};

export const hostResolver = new HostResolver(systemServices);

/** Adapts {@link hostResolver} to the `lookup` option of `net.connect` and `tls.connect`. */
export const lookup: LookupFunction = (host, { all }, done) =>
  hostResolver.resolve(host, (resolution) => {
    if (!Array.isArray(resolution)) done(resolution, []);
    else if (all === true) done(null, resolution);
    else done(null, resolution[0]!.address, resolution[0]!.family);
  });
