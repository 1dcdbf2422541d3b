/** Decides who may see the live view, and who may repair: checks tokens, `Host` and `Origin`. */

import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP, type Server } from 'node:net';
import querystring from 'node:querystring';
import { isLoopback } from '../../../../../actors/transport/address.js';
import { digestOf } from '../../../../../actors/transport/tcp/nodeTcpSecurity.js';
import type { WebRequest } from '../../http/httpExchange.js';
import {
  hostHeaderOf,
  hostNameOf,
  hostOfOrigin,
  isCrossOrigin,
  isLocalHost,
} from '../../http/requestOrigin.js';
import type { RouteRequest, RouteResponse } from '../routes.js';
import { isHttpUrl, type PeerViews } from './peerViews.js';

export interface AccessOptions {
  /** The secret of viewers. Default: the password; without one, only loopback is served. */
  readonly token?: string | undefined;
  /** The secret for changing instances, and for viewing. With `token`, repairs need it. */
  readonly adminToken?: string | undefined;
  /** The host names that viewers use, besides `localhost` and IP addresses. */
  readonly hosts?: readonly string[] | undefined;
  /** The URLs of the other processes' live views. The page fails over to them. */
  readonly peers?: readonly string[] | undefined;
  /**
   * The URL of this process's page. Members exchange these URLs, which makes `peers` unnecessary.
   * The host `0.0.0.0` or `[::]` is replaced with the host of the server's address.
   */
  readonly url?: string | undefined;
}

const tokenPattern = /^[\w.~-]{16,}$/u;
const proxyHeaders = ['forwarded', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip'];

export class LiveAccess {
  readonly #tokenDigest: Buffer | undefined;
  readonly #adminTokenDigest: Buffer | undefined;
  readonly #hosts: ReadonlySet<string>;
  readonly #peers: readonly string[];
  readonly #peerViews: PeerViews;

  /** `password` is the server's. Throws a RangeError for an invalid option. */
  constructor(
    { token, adminToken, hosts = [], peers = [] }: AccessOptions,
    peerViews: PeerViews,
    password?: string,
  ) {
    for (const [name, secret] of Object.entries({ token, adminToken })) {
      if (secret !== undefined && !tokenPattern.test(secret))
        throw new RangeError(`${name}: use at least 16 letters, digits or characters of . _ ~ -`);
    }
    if (token !== undefined && token === adminToken)
      throw new RangeError('adminToken: it must differ from token, which viewers have');
    const badHost = hosts.find((host) => hostNameOf(host) === undefined);
    if (badHost !== undefined) throw new RangeError(`hosts: ${badHost} is not a host name`);
    const badPeer = peers.find((peer) => !isHttpUrl(peer));
    if (badPeer !== undefined) throw new RangeError(`peers: ${badPeer} is not an HTTP URL`);
    const urls = peers.map((peer) => new URL(peer));
    // Without a token for viewers, the password stands in for each token that is missing.
    const fallback = token === undefined ? password?.replace(/\r?\n$/u, '') : undefined;
    const [readSecret, repairSecret] = [token ?? fallback, adminToken ?? fallback];
    this.#tokenDigest = readSecret ? digestOf(readSecret) : undefined;
    this.#adminTokenDigest = repairSecret ? digestOf(repairSecret) : undefined;
    this.#hosts = new Set([...hosts, ...urls.map(({ host }) => host)].map((it) => hostNameOf(it)!));
    this.#peers = peers;
    this.#peerViews = peerViews;
  }

  /** Returns an error response if the request may not see the view, and undefined otherwise. */
  rejectionOf({ query, exchange: { request, method } }: RouteRequest): RouteResponse | undefined {
    const host = hostNameOf(hostHeaderOf(request)) ?? '';
    // A name that an attacker controls can resolve to this server (DNS rebinding).
    if (host !== 'localhost' && isIP(host) === 0 && !this.#isKnownHost(host)) {
      const remedy = 'list its name in --http-hosts, or in the option hosts';
      return { status: 403, body: `the live view does not answer to this Host; ${remedy}\n` };
    }
    // A browser that opens a page or a stream cannot set a header.
    const inAddress = method === 'POST' ? undefined : query.get('token');
    if (this.#hasAdminToken(request, inAddress)) return undefined;
    if (this.#tokenDigest === undefined) {
      if (isLoopback({ host, port: 0 }) && isDirectlyOnLoopback(request)) return undefined;
      const remedy = 'set --http-token, or the option token';
      return { status: 403, body: `beyond loopback the live view needs a token; ${remedy}\n` };
    }
    const presentedToken = query.get('token') ?? bearerOf(request);
    if (timingSafeEqual(digestOf(presentedToken), this.#tokenDigest)) return undefined;
    const body = 'the token is missing or wrong; add ?token=... to the address\n';
    return { status: 401, headers: { 'www-authenticate': 'Bearer' }, body };
  }

  /** Returns an error response if the request may not change instances. Check `rejectionOf` too. */
  repairRejectionOf(request: WebRequest): RouteResponse | undefined {
    if (this.#adminTokenDigest === undefined) {
      if (this.#tokenDigest === undefined) return undefined;
      const remedy = 'set --http-admin-token, or the option adminToken';
      return { status: 403, body: `this server allows no changes; ${remedy}\n` };
    }
    if (this.#hasAdminToken(request)) return undefined;
    return { status: 403, body: 'a change needs the admin token\n' };
  }

  /** Refuses a page of another origin, even if the app's CORS middleware has admitted it. */
  originRejectionOf(request: WebRequest): RouteResponse | undefined {
    const origin = request.header('origin');
    if (origin === undefined || !isCrossOrigin(request)) return undefined;
    const host = hostOfOrigin(origin);
    // A listed name stands for a proxy on the default port.
    if (this.#hosts.has(host) && !isLocalHost(host)) return undefined;
    return { status: 403, body: 'a page of this origin may not use the console\n' };
  }

  /** A change never takes the admin token from the address, which browsers and proxies record. */
  #hasAdminToken(request: WebRequest, inAddress?: string | null): boolean {
    const digest = this.#adminTokenDigest;
    return (
      digest !== undefined && timingSafeEqual(digestOf(inAddress ?? bearerOf(request)), digest)
    );
  }

  /** Whether a page from `origin` may read the stream. Check `rejectionOf` before this. */
  allowsOrigin(origin: string, request: WebRequest): boolean {
    if (this.#tokenDigest !== undefined) return true;
    if (!URL.canParse(origin)) return false;
    const { host, port } = new URL(origin);
    const peers = [...this.#peers, ...this.#peerViews.viewerUrls];
    const isPeer = isLocalHost(host) && peers.some((peer) => new URL(peer).port === port);
    return host === hostHeaderOf(request) || isPeer;
  }

  #isKnownHost(name: string): boolean {
    const { ownUrl } = this.#peerViews;
    return this.#hosts.has(name) || (ownUrl !== undefined && new URL(ownUrl).hostname === name);
  }
}

/** A password may have any characters, so the header holds it percent-encoded. */
function bearerOf(request: WebRequest): string {
  return querystring.unescape(
    /^Bearer (.+)$/iu.exec(request.header('authorization') ?? '')?.[1] ?? '',
  );
}

/** Whether the HTTP server listens only on loopback, and no proxy has passed the request on. */
function isDirectlyOnLoopback(request: WebRequest): boolean {
  const socket = (request.raw as Partial<IncomingMessage>).socket as
    | { server?: Server }
    | undefined;
  const address = socket?.server?.address();
  if (typeof address !== 'object' || address === null) return false;
  const isProxied = proxyHeaders.some((name) => request.header(name) !== undefined);
  return isLoopback({ host: address.address, port: address.port }) && !isProxied;
}
