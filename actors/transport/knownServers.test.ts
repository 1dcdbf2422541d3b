/** Tests of which peers a server admits, and at which addresses it dials them. */
import { describe, expect, it } from 'vitest';
import { floorLevel, ownFeatureLevel } from '../capabilities.js';
import {
  certifiedIdentity,
  handshakeSide,
  reasonOf,
} from '../testSupport/handshakeSide.fixture.js';
import type { HandshakeReply, Hello } from './handshakeFormat.js';
import { certificateName, plainTextIdentity } from './peerIdentity.js';
import type { Newcomer, Reach, TransportOptions } from './transport.js';

/** The address fields of a server whose membership has never changed. */
const noAddress = { address: '', configurationIndex: 0 };

/** Returns a membership of a, b and c, with `overrides` applied. */
function membershipOf(overrides: Partial<Reach> = {}): Reach {
  const servers = { a: 'a:1', b: 'b:1', c: 'c:1' };
  const rest = { stores: {}, retired: [], level: ownFeatureLevel, founding: 'a,b,c', index: 9 };
  return { servers, ...rest, ...overrides };
}

describe('a handshake, once members have changed,', () => {
  const hello = handshakeSide('a').handshake.hello('raft', 'b');
  function serverWithMembership(log: Partial<Reach> = {}, options: Partial<TransportOptions> = {}) {
    const b = handshakeSide('b', options);
    b.handshake.knownServers.setMembership(membershipOf(log));
    return {
      ...b,
      answer: (overrides: Partial<Hello>) => b.handshake.replyTo({ ...hello, ...overrides }),
    };
  }

  it('informs a removed server of its removal, if it is from this cluster', () => {
    const { answer } = serverWithMembership({ retired: ['d'] });
    const reason =
      '"d" was permanently removed from this cluster; to join again it needs another id';
    expect(answer({ serverId: 'd' })).toEqual({ type: 'refused', reason, cause: 'removed' });
    // The removed server may dial an address that another server has taken over.
    expect(answer({ serverId: 'd', receiverId: 'e' })).toMatchObject({ cause: 'removed' });
    for (const foreign of [{ clusterId: 'south' }, { founding: 'd,e' }]) {
      const reply = answer({ serverId: 'd', ...foreign });
      expect(reply).not.toHaveProperty('cause');
      expect(reasonOf(reply)).toMatch(/cluster/u);
    }
  });

  it('emits a notice when the reply says that this server was removed', () => {
    const d = handshakeSide('d');
    const reply = { type: 'refused', reason: 'gone', cause: 'removed' } as const;
    expect(d.handshake.validateReply(reply, 'b')).toBe('it refuses us: gone');
    expect(d.notices).toEqual(['removed']);
  });

  it('rejects a release that is too old for the log, on either side', () => {
    const { handshake, answer } = serverWithMembership();
    const reason = '"a" runs a release that is too old for this cluster; upgrade it';
    expect(reasonOf(answer({ featureLevel: floorLevel }))).toBe(reason);
    const reply = handshakeSide('a').handshake.replyTo(handshake.hello('raft', 'a'));
    expect(
      handshake.validateReply({ ...reply, featureLevel: floorLevel } as HandshakeReply, 'a'),
    ).toBe(reason);
    expect(handshake.validateReply(reply, 'a')).toBeUndefined();
  });

  it('prefers the store id in the log to the one from earlier handshakes', () => {
    const { answer, handshake } = serverWithMembership(
      { stores: { a: 'new' } },
      { knownStores: { a: 'old' } },
    );
    expect(reasonOf(answer({ storeId: 'old' }))).toMatch(/was known with store "new"/u);
    expect(reasonOf(answer({ storeId: 'new' }))).toBe('accepted');
    handshake.knownServers.setMembership(membershipOf({ stores: { a: 'newer' } }));
    expect(handshake.knownServers.isAllowed('a')).toBe(false);
  });

  it('admits an unknown server with a newer configuration, until the local log catches up', () => {
    const { answer, handshake } = serverWithMembership();
    const unknownServer = { serverId: 'd', address: 'd:1' };
    const rejection = '"b" knows of no server "d"; add it to the cluster first';
    expect(reasonOf(answer({ ...unknownServer, configurationIndex: 9 }))).toBe(rejection);
    expect(reasonOf(answer({ ...unknownServer, configurationIndex: 10 }))).toBe('accepted');
    expect(handshake.knownServers.addressesOf('d')).toEqual(['d:1']);
    expect(handshake.knownServers.isAllowed('d')).toBe(true);
    handshake.knownServers.setMembership(membershipOf({ index: 12 }));
    expect(handshake.knownServers.isAllowed('d')).toBe(false);
  });

  it('admits an unknown server that an uncommitted configuration only seems to outdate', () => {
    const { answer, handshake } = serverWithMembership({ index: 20, committedIndex: 9 });
    const unknownServer = { serverId: 'd', address: 'd:1' };
    expect(reasonOf(answer({ ...unknownServer, configurationIndex: 9 }))).toMatch(/knows of no/u);
    expect(reasonOf(answer({ ...unknownServer, configurationIndex: 10 }))).toBe('accepted');
    expect(handshake.knownServers.addressesOf('d')).toEqual(['d:1']);
  });

  it('never dials the originals of servers that were all started at other addresses', () => {
    const servers = { a: 'a:2', b: 'b:2', c: 'c:2' };
    const startWith = (options: Partial<TransportOptions>) =>
      serverWithMembership({}, { listensAtOwnAddress: true, ...options }).handshake.knownServers;
    const copy = startWith({ servers });
    expect(copy.addressesOf('a')).toEqual(['a:2']);
    copy.setMembership(membershipOf({ servers: { a: 'a:1', b: 'b:2', c: 'c:3' }, index: 10 }));
    expect([copy.addressesOf('a'), copy.addressesOf('c')]).toEqual([['a:2'], ['c:3', 'c:2']]);
    const outdated = [
      { servers, listensAtOwnAddress: false },
      { servers: { ...servers, c: 'c:1' } },
    ];
    for (const options of outdated)
      expect(startWith(options).addressesOf('a')).toEqual(['a:1', 'a:2']);
  });

  it('limits the number of unknown servers', () => {
    const { answer } = serverWithMembership();
    const replies = Array.from({ length: 65 }, (_, i) =>
      reasonOf(answer({ serverId: `s${i}`, address: 'x:1', configurationIndex: 10 })),
    );
    expect(replies.slice(0, 64).every((reply) => reply === 'accepted')).toBe(true);
    expect(replies[64]).toMatch(/knows of no server "s64"/u);
  });

  it('admits an unknown server however many it has seen removed', () => {
    const { handshake, answer } = serverWithMembership();
    const retired: string[] = [];
    for (let index = 10; index < 100; index++) {
      const reply = answer({ serverId: `s${index}`, address: 'x:1', configurationIndex: index });
      expect(reasonOf(reply)).toBe('accepted');
      retired.push(`s${index}`);
      handshake.knownServers.setMembership(membershipOf({ retired, index }));
    }
  });

  it('sends its own address, and dials others at their newest known address', () => {
    const { handshake, answer } = serverWithMembership({ servers: { a: 'a:2', b: 'b:2' } });
    expect(handshakeSide('b').handshake.hello('raft', 'a')).toMatchObject(noAddress);
    const ownAddress = { address: 'b:2', configurationIndex: 9 };
    expect(handshake.hello('raft', 'a')).toMatchObject(ownAddress);
    expect(handshake.joinHandshake('d', () => {}).hello()).toMatchObject({ address: '' });
    expect(handshake.knownServers.addressesOf('a')).toEqual(['a:2', 'a:1']);
    answer({ address: 'a:0', configurationIndex: 8 });
    expect(handshake.knownServers.addressesOf('a')).toEqual(['a:2', 'a:1']);
    answer({ address: 'a:3', configurationIndex: 10 });
    expect(handshake.knownServers.addressesOf('a')).toEqual(['a:3', 'a:1']);
  });
});

describe('a joining server', () => {
  const joiningServer = () => handshakeSide('d', { servers: { d: 'd:1' }, isNewcomer: true });
  const helloFields = { serverId: 'x', receiverId: 'd', address: 'x:1', configurationIndex: 9 };
  const hello = { ...handshakeSide('a').handshake.hello('raft', 'd'), ...helloFields };

  it('admits every server of its cluster, and dials none before that', () => {
    const { handshake, notices } = joiningServer();
    expect([...handshake.knownServers.servers]).toEqual([]);
    expect(reasonOf(handshake.replyTo({ ...hello, clusterId: 'south' }))).toMatch(/"south"/u);
    expect(reasonOf(handshake.replyTo(hello))).toBe('accepted');
    expect(reasonOf(handshake.replyTo({ ...hello, storeId: 'other' }))).toBe('accepted');
    expect(handshake.knownServers.addressesOf('x')).toEqual(['x:1']);
    expect(notices).toEqual([]);
  });

  it('still requires a peer to have a matching certificate', () => {
    const peerIdentity = certifiedIdentity([certificateName('north', 'y')]);
    expect(reasonOf(joiningServer().handshake.replyTo(hello, peerIdentity))).toMatch(
      /"x" comes with/u,
    );
  });

  it('behaves like any other server once it has the log', () => {
    const { handshake } = joiningServer();
    handshake.knownServers.setMembership(membershipOf());
    expect(handshake.knownServers.founding).toBe('a,b,c');
    expect(reasonOf(handshake.replyTo({ ...hello, configurationIndex: 3 }))).toMatch(
      /no server "x"/u,
    );
  });

  it('reports its store id and feature level, and is rejected if its store has changed', () => {
    const joiningInfos: Newcomer[] = [];
    const shakeHands = (knownStores: Record<string, string>) => {
      const dialer = handshakeSide('a', { knownStores }).handshake.joinHandshake('d', (info) =>
        joiningInfos.push(info),
      );
      const reply = joiningServer().handshake.replyTo(dialer.hello());
      return dialer.validateReply(reply, plainTextIdentity);
    };
    expect(shakeHands({})).toBeUndefined();
    expect(joiningInfos).toEqual([{ storeId: 'store d', featureLevel: ownFeatureLevel }]);
    expect(shakeHands({ d: 'before' })).toMatch(/was known with store "before"/u);
  });
});

it('dials an announced address only if it is newer, and no removed or unknown server', () => {
  const { knownServers } = handshakeSide('b').handshake;
  const info = { storeId: 's', featureLevel: ownFeatureLevel, address: 'new:1' };
  expect(knownServers.validatePeer('e', { ...info, ...noAddress })).toContain('the same servers');
  knownServers.setMembership(membershipOf({ retired: ['d'] }));
  for (const [id, configurationIndex] of Object.entries({ a: 9, c: 10, d: 10 }))
    knownServers.recordPeer(id, { ...info, configurationIndex });
  expect(['a', 'c', 'd', 'e'].map((id) => knownServers.addressesOf(id))).toEqual([
    ['a:1'],
    ['new:1', 'c:1'],
    [],
    [],
  ]);
  expect(knownServers.isAllowed('d')).toBe(false);
});
