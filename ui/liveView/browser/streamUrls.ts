/** Builds the URLs of the live view's event streams, including the access token. */
import {
  isLoopbackName,
  type LiveFrame,
} from '../../../services/platform/operations/monitoring/live/liveFrame.js';

/** Returns the event stream URL of the process at `target`. `page` is the current page's URL. */
export function streamUrl(target: string, page: URL): string {
  const url = new URL(target);
  // A wildcard or loopback address refers to the host that served the page, so use its name.
  const isWildcard = ['0.0.0.0', '[::]'].includes(url.hostname);
  if (isWildcard || (isLoopbackName(url.hostname) && !isLoopbackName(page.hostname)))
    url.hostname = page.hostname;
  url.pathname = url.pathname.replace(/\/?$/u, '/events');
  const token = page.searchParams.get('token');
  url.search = token === null ? '' : new URLSearchParams({ token }).toString();
  url.hash = '';
  return url.href;
}

/**
 * Whether the page was loaded straight from the process at `ownUrl`. Behind a proxy, a tunnel or a
 * mapped port, the members' addresses may lead elsewhere, or bypass the encryption.
 */
export function isLoadedDirectly(ownUrl: string | undefined, page: URL): boolean {
  if (ownUrl === undefined) return false;
  const { protocol, port, hostname } = new URL(ownUrl);
  const mayBeTunnel = isLoopbackName(page.hostname) && !isLoopbackName(hostname);
  return protocol === page.protocol && port === page.port && !mayBeTunnel;
}

/** Returns the event stream URLs of the other processes that are listed in a frame. */
export function peerStreamUrls(frame: LiveFrame, page: URL, isDirect: boolean): string[] {
  const found = frame.foundPeers.filter(
    (peer) =>
      isDirect && (!isLoopbackName(page.hostname) || isLoopbackName(new URL(peer).hostname)),
  );
  // Peers that the operator has configured take precedence over discovered peers.
  return (frame.peers.length > 0 ? frame.peers : found).map((peer) => streamUrl(peer, page));
}
