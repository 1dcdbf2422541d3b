/** Tests membership changes through the public server API. */
import { describe, expect, it } from 'vitest';
import { changingCluster } from '../../testSupport/harnesses/changingCluster.js';
import type { RaftEvent } from '../server.js';

const threeIds = ['a', 'b', 'c'];

const refusedWith = (message: string) => ({
  code: 'RAFT_CHANGE_REFUSED',
  outcome: 'notDone',
  message: expect.stringContaining(message),
});

describe('a membership change', () => {
  it('works through any server, and resolves once it is settled', async () => {
    const { servers, wait, leader } = await changingCluster(threeIds, ['d', 'e']);
    const follower = threeIds.find((id) => id !== leader().id)!;
    await wait(servers.get(follower)!.changeMembers({ add: { d: 'd', e: 'e' } }));
    const { members, membersWanted } = servers.get(follower)!.status();
    expect(members.map(({ id, role }) => [id, role])).toEqual(
      [...threeIds, 'd', 'e'].map((id) => [id, 'voter']),
    );
    expect(membersWanted).toEqual([]);
    expect(await wait(servers.get('e')!.execute(1))).toBe(2);
  });

  it('can replace the leader, which then stops', async () => {
    const { servers, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const removedServer = leader();
    const types: string[] = [];
    removedServer.events$.subscribe(({ type }) => types.push(type));
    await wait(removedServer.changeMembers({ add: { d: 'd' }, remove: [removedServer.id] }));
    clock.advance(2_000);
    expect(removedServer.status().role).toBe('stopped');
    expect(types).toContain('removed');
    expect(await wait(servers.get('d')!.execute(1))).toBe(2);
  });

  it('stops a removed leader after the transfer, even if it is cut off', async () => {
    const { network, servers, wait, leader } = await changingCluster(threeIds, []);
    const removedServer = leader();
    const types: string[] = [];
    removedServer.events$.subscribe(({ type }) => {
      if (type !== 'changed') types.push(type);
      if (type === 'transferStarted') for (const id of threeIds) network.cut(id, removedServer.id);
    });
    const [remainingId] = threeIds.filter((id) => id !== removedServer.id);
    await wait(servers.get(remainingId!)!.changeMembers({ remove: [removedServer.id] }));
    await wait(servers.get(remainingId!)!.execute(1));
    await wait(removedServer.watch().catch(() => {}));
    expect(types.slice(types.indexOf('transferStarted'))).toEqual(['transferStarted', 'removed']);
  });

  it('can change only addresses', async () => {
    const { servers, wait } = await changingCluster(threeIds, []);
    await wait(servers.get('a')!.changeMembers({ move: { b: 'elsewhere' } }));
    const addresses = servers
      .get('a')!
      .status()
      .members.map(({ address }) => address);
    expect(addresses).toEqual(['a', 'elsewhere', 'c']);
  });

  it('changes nothing when rejected, and gives the reason', async () => {
    const { servers, wait, leader } = await changingCluster(threeIds, ['d']);
    const server = servers.get('a')!;
    const { membersIndex } = server.status();
    const reasons = [
      [{}, 'it changes nothing'],
      [{ remove: threeIds }, 'the last one cannot be removed'],
      [{ remove: ['z'] }, 'z is no member: these are a, b, c'],
      [{ add: { b: 'd' } }, 'b is a member already'],
      [{ add: { d: 'b' } }, 'b is the address of b; give d another one'],
      [{ add: { d: 'd' }, ifIndex: 7 }, 'the members have changed meanwhile'],
      [{ add: { e: 'e' } }, 'e at e cannot be added: it does not answer; start it first'],
    ] as const;
    for (const [change, reason] of reasons) {
      await expect(wait(server.changeMembers(change)), reason).rejects.toMatchObject(
        refusedWith(reason),
      );
    }
    expect(leader().status().membersIndex).toBe(membersIndex);
  });

  it('does not count a lost leader right after the election', async () => {
    const { servers, wait, leader } = await changingCluster(threeIds, []);
    const lost = leader();
    await wait(lost.stop());
    const [remaining = '', removed = ''] = threeIds.filter((id) => id !== lost.id);
    const server = servers.get(remaining)!;
    await expect(wait(server.changeMembers({ remove: [removed] }))).rejects.toMatchObject(
      refusedWith('too few of'),
    );
    expect(await wait(server.execute(1))).toBe(2);
  });

  it('does not count a server that the previous move has cut off', async () => {
    const { network, wait, leader } = await changingCluster(threeIds, []);
    const server = leader();
    const [moved = '', other = ''] = threeIds.filter((id) => id !== server.id);
    network.cut(server.id, moved);
    await wait(server.changeMembers({ move: { [moved]: 'typo' } }));
    await expect(wait(server.changeMembers({ remove: [other] }))).rejects.toMatchObject(
      refusedWith('too few of'),
    );
    expect(await wait(server.execute(1))).toBe(2);
  });

  it('cannot reuse a removed id', async () => {
    const { servers, wait, leader } = await changingCluster(threeIds, ['d']);
    const [, removedId] = threeIds.filter((id) => id !== leader().id);
    await wait(leader().changeMembers({ add: { d: 'd' }, remove: [removedId!] }));
    const readding = wait(servers.get('d')!.changeMembers({ add: { [removedId!]: removedId! } }));
    await expect(readding).rejects.toMatchObject(
      refusedWith(`${removedId} was removed from this cluster`),
    );
  });

  it('waits for its learners, and blocks other changes until it is cancelled', async () => {
    const { network, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    for (const id of threeIds) network.cut('d', id);
    const waiting = leader().changeMembers({ add: { d: 'd' } });
    const rejection = expect(waiting).rejects.toMatchObject(
      refusedWith('the change was cancelled'),
    );
    clock.advance(1_000);
    const [, other] = threeIds.filter((id) => id !== leader().id);
    await expect(wait(leader().changeMembers({ remove: [other!] }))).rejects.toMatchObject(
      refusedWith(
        'a change to a, b, c, d is under way; wait until it is done, or remove d to cancel it',
      ),
    );
    await wait(leader().changeMembers({ remove: ['d'] }));
    await rejection;
    expect(
      leader()
        .status()
        .members.map(({ id }) => id),
    ).toEqual(threeIds);
  });

  it('continues after the caller aborts', async () => {
    const { wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const caller = new AbortController();
    const waiting = leader().changeMembers({ add: { d: 'd' } }, caller);
    clock.advance(1);
    caller.abort(new Error('enough'));
    await expect(waiting).rejects.toMatchObject({
      code: 'RAFT_ABORTED',
      outcome: 'unknown',
      cause: { message: 'enough' },
    });
    clock.advance(2_000);
    expect(leader().status().members).toHaveLength(4);
    const early = leader().changeMembers({ remove: ['d'] }, { signal: AbortSignal.abort('no') });
    await expect(early).rejects.toBe('no');
    await wait(leader().changeMembers({ remove: ['d'] }));
  });

  it('is retried if the leader is lost before it responds', async () => {
    const { network, servers, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const first = leader().id;
    const others = threeIds.filter((id) => id !== first);
    const changing = servers.get(others[0]!)!.changeMembers({ add: { d: 'd' } });
    for (const id of [...others, 'd']) {
      network.cut(first, id);
      network.cut(id, first);
    }
    await wait(changing);
    clock.advance(100);
    expect(
      servers
        .get(others[1]!)!
        .status()
        .members.map(({ id }) => id),
    ).toContain('d');
  });
});

describe('a change that is lost with its leader after starting', () => {
  it('is retried by the waiting caller', async () => {
    const { network, servers, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const first = leader();
    const others = threeIds.filter((id) => id !== first.id);
    const links = others.flatMap((id) => [[first.id, id] as const, [id, first.id] as const]);
    for (const [from, to] of links) network.cut(from, to);
    const { lastIndex } = first.status();
    const changing = first.changeMembers({ add: { d: 'd' } });
    clock.advance(5);
    expect(first.status()).toMatchObject({ membersIndex: lastIndex + 1, commitIndex: lastIndex });
    await wait(servers.get(others[0]!)!.execute(1));
    for (const [from, to] of links) network.heal(from, to);
    await wait(changing);
    const { members } = servers.get(others[1]!)!.status();
    expect(members.map(({ id }) => id)).toContain('d');
  });
});

describe('events', () => {
  it('report each committed configuration once, on every server', async () => {
    const { servers, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const indexesByServer = new Map<string, number[]>();
    for (const [id, server] of servers) {
      const indexes: number[] = [];
      indexesByServer.set(id, indexes);
      server.events$.subscribe((event: RaftEvent) => {
        if (event.type === 'membersChanged') indexes.push(event.status.membersIndex);
      });
    }
    await wait(leader().changeMembers({ add: { d: 'd' } }));
    clock.advance(1_000);
    const indexes = indexesByServer.get(leader().id)!;
    expect(indexes).toHaveLength(3);
    for (const id of threeIds) expect(indexesByServer.get(id), id).toEqual(indexes);
    expect(indexesByServer.get('d')!.at(-1)).toBe(indexes.at(-1));
  });
});

describe('a removed server', () => {
  it('rejects pending and later requests with the reason', async () => {
    const { servers, wait, leader, clock } = await changingCluster(threeIds, ['d']);
    const removedServer = leader();
    await wait(servers.get('d')!.stop());
    const watching = removedServer.watch();
    const rejection = expect(watching).rejects.toMatchObject({
      code: 'RAFT_STOPPED',
      message: 'the server was removed from its cluster',
    });
    await wait(removedServer.changeMembers({ remove: [removedServer.id] }));
    clock.advance(2_000);
    await rejection;
    const removed = { code: 'RAFT_STOPPED', outcome: 'notDone', message: /removed/u };
    for (const request of [
      removedServer.execute(1),
      removedServer.query(),
      removedServer.transferLeadership(),
      removedServer.changeMembers({ remove: ['a'] }),
    ])
      await expect(request).rejects.toMatchObject({
        ...removed,
        message: expect.stringMatching(removed.message),
      });
  });
});
