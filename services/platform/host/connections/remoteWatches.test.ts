import { describe, expect, it } from 'vitest';
import type { ForwardAnswer } from '../../../../actors/transport/transport.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { GroupConnection } from './remoteGroup.js';
import { RemoteWatches } from './remoteWatches.js';

const bytes = new Uint8Array(0);

function startWatches(count: number) {
  const clock = new ManualClock();
  const route = { isOutdated: false };
  const links: ((response: ForwardAnswer) => void)[][] = [];
  const connect = (): GroupConnection => {
    const pending = links[links.push([]) - 1]!;
    return {
      request: (_, done) => void pending.push(done),
      close: () => pending.splice(0).forEach((done) => done({ type: 'unknown', reason: '' })),
    };
  };
  const watches = new RemoteWatches({ clock, connect, isOutdated: () => route.isOutdated });
  for (let n = 0; n < count; n++) watches.watch(bytes, () => {});
  /** Only the first connection gets heartbeats. Returns each connection's number of watches. */
  const afterHeartbeats = (heartbeats: number) => {
    for (let n = 0; n < heartbeats; n++) {
      clock.advance(1_500);
      links[0]!.shift()?.({ type: 'done', index: 1, bytes });
    }
    return links.map(({ length }) => length);
  };
  return { route, afterHeartbeats };
}

describe('watches at a remote group', () => {
  it('fill one connection after another, and end only on one that is silent', () => {
    const { afterHeartbeats } = startWatches(5_000);
    expect(afterHeartbeats(0)).toEqual([4_096, 904]);
    expect(afterHeartbeats(10)).toEqual([4_086, 0]);
  });

  it('end when the group has other addresses', () => {
    const { route, afterHeartbeats } = startWatches(10);
    route.isOutdated = true;
    expect(afterHeartbeats(2)).toEqual([0]);
  });
});
