/** Chooses the streams that a page may follow, and gives each of them the page's token. */
import { isLoopbackName, type LiveFrame } from '../../../services/monitoring/live/liveFrame.js';

/** Returns the URL of the stream that belongs to the page at `target`, for the page at `page`. */
export function streamUrl(target: string, page: URL): string {
  const url = new URL(target);
  // A process on this page's machine is reached under the name that this page was loaded from.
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

/** Returns the streams of the other processes that a frame names. */
export function peerStreamUrls(frame: LiveFrame, page: URL, isDirect: boolean): string[] {
  const found = frame.foundPeers.filter(
    (peer) =>
      isDirect && (!isLoopbackName(page.hostname) || isLoopbackName(new URL(peer).hostname)),
  );
  // The operator's list replaces the addresses that the servers have found.
  return (frame.peers.length > 0 ? frame.peers : found).map((peer) => streamUrl(peer, page));
}
