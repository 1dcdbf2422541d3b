/** Tests the `members` and `changeMembers` requests. */
import { describe, expect, it } from 'vitest';
import { changingCluster } from '../../testSupport/harnesses/changingCluster.js';
import { decodeReport, decodeViewUrl } from '../membersFormat.js';
import { internalsOf } from '../server.js';
import type { ForwardAnswer } from '../transport/transport.js';

const threeIds = ['a', 'b', 'c'];

function reportIn(response: ForwardAnswer) {
  if (response.type !== 'done') throw new Error(`answered ${response.type}`);
  return decodeReport(response.bytes);
}

describe('a membership report', () => {
  it('is served by any server from its own log', async () => {
    const { asks, leader } = await changingCluster(threeIds, ['d']);
    for (const id of threeIds) {
      const report = reportIn(await asks(id, 'members'));
      expect(report).toEqual({
        cluster: 'proof',
        founding: 'a,b,c',
        leaderId: leader().id,
        index: 1,
        isCommitted: true,
        members: threeIds.map((member) => ({ id: member, address: member, role: 'voter' })),
        wanted: [],
        retired: [],
      });
    }
    const joining = reportIn(await asks('d', 'members'));
    expect(joining).toMatchObject({ cluster: 'proof', founding: '', index: 0, members: [] });
  });

  it('has the startup addresses rather than the bootstrap addresses', async () => {
    const { asks, servers } = await changingCluster(['a'], []);
    expect(servers.get('a')!.status().members).toEqual([
      { id: 'a', address: 'old a', role: 'voter', lagEntries: 0 },
    ]);
    expect(reportIn(await asks('a', 'members')).members[0]!.address).toBe('a');
  });
});

describe('a long-polling membership request', () => {
  /** Sends the request of a client that knows the configuration at `index`. */
  async function longPoll(index: number) {
    const cluster = await changingCluster(['a'], ['b']);
    const { port } = internalsOf(cluster.servers.get('a')!);
    const responses: ForwardAnswer[] = [];
    const request = { kind: 'members', sessionId: 0, sequence: index } as const;
    const bytes = new Uint8Array(0);
    port.request({ ...request, firstUnacknowledged: 0, bytes }, (response) =>
      responses.push(response),
    );
    return { ...cluster, answers: responses };
  }

  it('returns the next configuration before it is committed', async () => {
    const { answers: responses, clock, servers } = await longPoll(1);
    clock.advance(10_000);
    expect(responses).toEqual([]);
    const change = servers.get('a')!.changeMembers({ add: { b: 'b' } });
    clock.advance(2_000);
    await change;
    expect(responses).toHaveLength(1);
    expect(reportIn(responses[0]!)).toMatchObject({ isCommitted: false, wanted: ['a', 'b'] });
  });

  it('returns immediately if the client’s configuration differs', async () => {
    const { answers: responses } = await longPoll(7);
    expect(reportIn(responses[0]!).index).toBe(1);
  });

  it('ends as notDone when the server stops', async () => {
    const { answers: responses, servers, wait } = await longPoll(1);
    await wait(servers.get('a')!.stop());
    expect(responses).toEqual([{ type: 'notDone', reason: 'the server stopped' }]);
  });
});

describe('a membership change', () => {
  it('can be requested through a follower, and completes on its own', async () => {
    const { asks, clock, leader, servers } = await changingCluster(threeIds, ['d']);
    const follower = threeIds.find((id) => id !== leader().id)!;
    const [removedId] = threeIds.filter((id) => id !== leader().id && id !== follower);
    const begun = await asks(follower, 'changeMembers', { add: { d: 'd' }, remove: [removedId] });
    expect(begun).toMatchObject({ type: 'done' });
    clock.advance(2_000);
    const { members, wanted, retired, isCommitted } = reportIn(await asks('d', 'members'));
    expect(members.map(({ id }) => id).sort()).toEqual([leader().id, follower, 'd'].sort());
    expect({ wanted, retired, isCommitted }).toEqual({
      wanted: [],
      retired: [removedId],
      isCommitted: true,
    });
    expect(servers.get('d')!.status().lastApplied).toBe(leader().status().lastApplied);
  });

  it('is rejected with a one-line message if it is malformed', async () => {
    const { asks, leader } = await changingCluster(['a'], []);
    const errorsByInput = {
      'add d': 'a change of members is JSON, such as',
      '[]': 'a change of members is an object, such as',
      null: 'a change of members is an object',
      '{"Add":{}}': 'a change of members has no "Add", but add, remove, move, ifIndex',
      '{"add":["d"]}': '"add" of a change of members is an object of addresses by id',
      '{"add":{"d":7}}': '"add" of a change of members is an object of addresses by id',
      '{"add":{"":"d"}}': '"add" of a change of members is an object of addresses by id',
      '{"remove":"d"}': '"remove" of a change of members is a list of ids',
      '{"move":{"d":""}}': '"move" of a change of members is an object of addresses by id',
      '{"ifIndex":-1}': '"ifIndex" of a change of members is an index of the log',
    };
    const { lastIndex } = leader().status();
    for (const [text, expected] of Object.entries(errorsByInput)) {
      const response = await asks('a', 'changeMembers', text);
      expect(response).toEqual({ type: 'threw', message: expect.stringContaining(expected) });
      expect(response).toEqual({ type: 'threw', message: expect.not.stringContaining('\n') });
    }
    expect(leader().status().lastIndex).toBe(lastIndex);
  });
});

it('takes the URL of a member’s view only from a small payload with two strings', () => {
  const view = { id: 'a', url: 'http://a' };
  const payloads = [
    view,
    { ...view, id: 1 },
    { id: 'a' },
    null,
    { ...view, url: 'x'.repeat(100_000) },
  ];
  expect(payloads.flatMap((it) => decodeViewUrl(Buffer.from(JSON.stringify(it))) ?? [])).toEqual([
    view,
  ]);
});
