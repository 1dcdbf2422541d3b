/**
 * The checks of `Host` and `Origin` for all HTTP handlers. `Host` reveals a site that has made its
 * own name resolve to this server (DNS rebinding), and `Origin` a request by another site's page.
 */
import { isLoopback } from '../../../../actors/transport/address.js';
import type { WebRequest } from './httpExchange.js';

export function hostHeaderOf(request: WebRequest): string {
  if (request.raw instanceof Request) return new URL(request.raw.url).host;
  return request.header('host') ?? request.header(':authority') ?? '';
}

/** Returns the name or IP address in `host[:port]`, or undefined if the text has another form. */
export function hostNameOf(text: string): string | undefined {
  const match = /^(?:\[([\d.:a-f]+)\]|([\w.-]+))(?::\d+)?$/u.exec(text.toLowerCase());
  return match?.[1] ?? match?.[2];
}

/** Returns the `host[:port]` of an HTTP origin. */
export const hostOfOrigin = (origin: string): string => origin.replace(/^https?:\/\//u, '');

/** Whether `host[:port]` names this machine. */
export const isLocalHost = (host: string): boolean =>
  isLoopback({ host: hostNameOf(host) ?? '', port: 0 });

/**
 * Whether a browser sent the request for a page of another origin. `publicHost` is the `Host`
 * before a proxy rewrote it, if the caller can trust that.
 */
export function isCrossOrigin(request: WebRequest, publicHost?: string): boolean {
  // No page can set this header. Browsers send it only to HTTPS servers and to localhost.
  const site = request.header('sec-fetch-site');
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  const origin = request.header('origin');
  if (origin === undefined) return false;
  return ![request.header('host'), hostHeaderOf(request), publicHost].includes(
    hostOfOrigin(origin),
  );
}
