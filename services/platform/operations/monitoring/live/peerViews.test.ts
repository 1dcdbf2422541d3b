import { describe, expect, it } from 'vitest';
import { encodeReport, type MembersReport } from '../../../../../actors/membersFormat.js';
import type { ForwardStream } from '../../../../../actors/transport/transport.js';
import { isLoadedDirectly, peerStreamUrls } from '../../../../../ui/liveView/browser/streamUrls.js';
import type { Monitor } from '../monitor.js';
import type { LiveFrame } from './liveFrame.js';
import { PeerViews } from './peerViews.js';

/** Returns the views of s1, whose peer s2 reports `viewUrl`. Their addresses are on `hosts`. */
function viewsOf(hosts: readonly string[], listenUrl: string, viewUrl: string): PeerViews {
  const members = hosts.map((host, n) => ({ id: `s${n + 1}`, address: `${host}:${7_101 + n}` }));
  const bytes = encodeReport({ members, viewUrl } as unknown as MembersReport);
  const stream: ForwardStream = {
    request: (_, respond) => respond({ type: 'done', index: 1, bytes }),
    close() {},
  };
  const dependencies = { clock: { monotonicMs: () => 0 }, transport: { forward: () => stream } };
  const actor = { id: 's1', members: () => ({ members }), dependencies };
  const views = new PeerViews({ servers: () => [{ actor }] } as unknown as Monitor, listenUrl);
  views.poll(() => {});
  return views;
}

describe('a page whose process dies', () => {
  const apart = ['db1', 'db2'];
  const local = ['127.0.0.1', '127.0.0.1'];
  const [wildcard, loopback] = ['http://0.0.0.0:7201/', 'http://127.0.0.1:7201/'];
  const [remotePeer, localPeer] = ['http://db2:7202/', 'http://127.0.0.1:7202/'];

  it.each([
    ['on loopback', local, loopback, localPeer, 'http://localhost:7201/', '127.0.0.1:7202'],
    ['on another machine', apart, wildcard, remotePeer, 'http://db1:7201/', 'db2:7202'],
    ['on the same remote machine', local, wildcard, localPeer, 'http://box:7201/', 'box:7202'],
    ['but not behind a TLS proxy', apart, wildcard, remotePeer, 'https://db1:7201/', undefined],
    ['but not behind a mapped port', apart, wildcard, remotePeer, 'http://db1:8000/', undefined],
    ['but not through a tunnel', apart, wildcard, remotePeer, 'http://localhost:7201/', undefined],
    ['but not from loopback to the network', apart, loopback, remotePeer, loopback, undefined],
    ['but not on a remote loopback', apart, loopback, localPeer, loopback, undefined],
  ])('takes its token to a peer %s', (_, hosts, listenUrl, peerUrl, pageUrl, host) => {
    const { ownUrl, urls } = viewsOf(hosts, listenUrl, peerUrl);
    const page = new URL(`${pageUrl}?token=t`);
    const frame = { peers: [], foundPeers: urls } as unknown as LiveFrame;
    expect(peerStreamUrls(frame, page, isLoadedDirectly(ownUrl, page))).toEqual(
      host === undefined ? [] : [`http://${host}/events?token=t`],
    );
  });

  it('follows the operator’s list wherever it was loaded from', () => {
    const frame = { peers: ['https://proxy/s2/'], foundPeers: [remotePeer] };
    const urls = peerStreamUrls(frame as unknown as LiveFrame, new URL('https://proxy/s1/'), false);
    expect(urls).toEqual(['https://proxy/s2/events']);
  });
});
