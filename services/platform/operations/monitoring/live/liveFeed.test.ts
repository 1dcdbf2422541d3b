import { describe, expect, it } from 'vitest';
import { encodeViewUrl } from '../../../../../actors/membersFormat.js';
import { slow } from '../../../../../testSupport/sampling.js';
import { headlineOf } from '../../../../../ui/liveView/headline.js';
import { History } from '../../../../../ui/liveView/history.js';
import { setUp } from '../../testSupport/monitoredServers.fixture.js';
import { Monitor } from '../monitor.js';
import { membersRequest } from './leaderReport.js';
import { frameIntervalMs, LiveFeed, missedFramesMax } from './liveFeed.js';
import type { LiveFrame } from './liveFrame.js';
import { askIntervalMs } from './peerViews.js';

/** Starts servers in virtual time, with a viewer on each. */
async function watched(count: number, urls: readonly string[] = []) {
  const cluster = await setUp(count);
  const { clock, servers } = cluster;
  const views = servers.map((server, n) => {
    const options = { showKeys: false, peers: [], url: urls[n] };
    const feed = new LiveFeed(new Monitor(server, clock), clock, options);
    const view = { feed, history: new History(), frame: undefined as unknown as LiveFrame };
    const offer = (json: string) => {
      view.frame = JSON.parse(json);
      view.history.add(view.frame, clock.monotonicMs());
      return true;
    };
    feed.add({ offer, end() {} });
    return view;
  });
  cluster.start();
  const headlines = () => views.map(({ frame }) => headlineOf(frame).text);
  const states = (n: number) =>
    views[n]!.frame.groups[0]!.members.map((it) => it.absence ?? it.role);
  return { ...cluster, views, headlines, states };
}

describe('the live view', () => {
  it('says on leader and followers how many more servers may fail', slow, async () => {
    const { clock, setLinks, headlines, states } = await watched(5);
    expect(new Set(headlines())).toEqual(new Set(['Serving. Can lose 2 more servers.']));
    setLinks('cut', ['s4']);
    clock.advance(1_500);
    expect(new Set(headlines().slice(0, 4))).toEqual(new Set(['Serving. Can lose 1 more server.']));
    expect(states(1)).toEqual(['leader', 'follower', 'follower', 'follower', 'silent']);
    expect(headlines()[4]).toMatch(/^Not serving: s4 /u);
    expect(states(4).slice(1, 4)).toEqual(['unknown', 'unknown', 'unknown']);
    setLinks('cut', ['s3']);
    clock.advance(1_500);
    expect(headlines()[1]).toBe('Serving. Can lose no more servers.');
    setLinks('cut', ['s2']);
    clock.advance(2_000);
    for (const headline of headlines()) expect(headline).toMatch(/^Not serving/u);
  });

  it('shows a new leader within a frame, and never counts on the old one', async () => {
    const { clock, setLinks, servers, views, headlines, states } = await watched(3);
    setLinks('cut', ['s0']);
    while (servers[2]!.status().leaderId !== 's1') clock.advance(10);
    for (let frame = 0; frame < 4; frame++) {
      clock.advance(frameIntervalMs);
      expect([states(1)[1], states(2)[1]]).toEqual(['leader', 'leader']);
      expect(headlines().slice(1).join()).not.toContain('Can lose 1');
    }
    expect(states(2)).toEqual(['silent', 'leader', 'follower']);
    const roles = views[2]!.history.spansOf('c', 's0').map((it) => it.absence ?? it.role);
    expect(roles.slice(roles.indexOf('leader'))).not.toContain('follower');
    expect(roles).toContain('leader');
  });

  it(
    'finds the pages of the members that have one, and remembers a silent one’s',
    slow,
    async () => {
      const urls = ['http://db0:7201/', 'http://db1:7201/'];
      const { clock, setLinks, views } = await watched(3, urls);
      clock.advance(askIntervalMs);
      setLinks('cut', ['s1']);
      clock.advance(2 * askIntervalMs);
      expect(views.map(({ frame }) => frame.foundPeers)).toEqual([[urls[1]], [urls[0]], []]);
      expect(views[1]!.feed.peerViews.viewerUrls).toEqual([urls[0]]);
    },
  );

  it('gives viewers no URL from a request, and keeps none of a non-member', async () => {
    const { clock, transports, views } = await watched(2, ['http://db0:7201/']);
    const stream = transports[1]!.forward('s0', 1);
    const senders = [
      { id: 's1', url: 'http://db1:7201/' },
      { id: 's1', url: 'not a URL' },
      { id: 's9', url: 'http://db9:7201/' },
    ];
    for (const sender of senders) stream.request(membersRequest(encodeViewUrl(sender)), () => {});
    clock.advance(askIntervalMs);
    expect(views[0]!.frame.foundPeers).toEqual([]);
    expect(views[0]!.feed.peerViews.viewerUrls).toEqual(['http://db1:7201/']);
  });

  it('measures throughput and lag', slow, async () => {
    const { setLinks, write, views } = await watched(3);
    setLinks('cut', ['s2']);
    for (let n = 0; n < 30; n++) write(10);
    const sample = views[1]!.history.samples.at(-1)!;
    expect(sample.entriesPerSecond).toBe(100);
    expect(sample.lagEntries).toBeGreaterThan(150);
  });

  it('disconnects a viewer that has stopped reading, and no other', slow, async () => {
    const { clock, views } = await watched(1);
    const events: string[] = [];
    const offer = () => events.push('offer') < 0;
    views[0]!.feed.add({ offer, end: (reason) => void events.push(reason) });
    clock.advance(frameIntervalMs * (missedFramesMax + 9));
    expect(events.slice(missedFramesMax)).toEqual(['offer', 'stalled']);
    expect(clock.monotonicMs() - views[0]!.frame.atMs).toBeLessThanOrEqual(frameIntervalMs);
  });
});
