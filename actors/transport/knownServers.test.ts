/** Tests of which peers a server admits, and at which addresses it dials them. */
import { describe, expect, it } from 'vitest';
import type { Hello, Reply } from './handshakeFormat.js';
import { certificateName, nothingProven } from './handshakeProof.js';
import { certified, reasonOf, side } from './handshakeSide.fixture.js';
import type { Newcomer, Reach, TransportOptions } from './transport.js';

/** The address fields of a server whose membership has never changed. */
const nowhere = { address: '', configurationIndex: 0 };

/** Returns a membership of a, b and c, with `overrides` applied. */
function logOf(changes: Partial<Reach> = {}): Reach {
  const servers = { a: 'a:1', b: 'b:1', c: 'c:1' };
  const rest = { stores: {}, retired: [], level: 3, founding: 'a,b,c', index: 9 };
  return { servers, ...rest, ...changes };
}

describe('a handshake, once members have changed,', () => {
  const hello = side('a').handshake.hello('raft', 'b');
  function following(log: Partial<Reach> = {}, options: Partial<TransportOptions> = {}) {
    const b = side('b', options);
    b.handshake.known.reach(logOf(log));
    return {
      ...b,
      answer: (changes: Partial<Hello>) => b.handshake.answer({ ...hello, ...changes }),
    };
  }

  it('informs a removed server of its removal, if it is from this cluster', () => {
    const { answer } = following({ retired: ['d'] });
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
    const d = side('d');
    const reply = { type: 'refused', reason: 'gone', cause: 'removed' } as const;
    expect(d.handshake.objectionToReply(reply, 'b')).toBe('it refuses us: gone');
    expect(d.met).toEqual(['removed']);
  });

  it('rejects a release that is too old for the log, on either side', () => {
    const { handshake, answer } = following();
    const reason = '"a" runs a release that is too old for this cluster; upgrade it';
    expect(reasonOf(answer({ featureLevel: 2 }))).toBe(reason);
    const reply = side('a').handshake.answer(handshake.hello('raft', 'a'));
    expect(handshake.objectionToReply({ ...reply, featureLevel: 2 } as Reply, 'a')).toBe(reason);
    expect(handshake.objectionToReply(reply, 'a')).toBeUndefined();
  });

  it('prefers the store id in the log to the one from earlier handshakes', () => {
    const { answer, handshake } = following(
      { stores: { a: 'new' } },
      { knownStores: { a: 'old' } },
    );
    expect(reasonOf(answer({ storeId: 'old' }))).toMatch(/was known with store "new"/u);
    expect(reasonOf(answer({ storeId: 'new' }))).toBe('accepted');
    handshake.known.reach(logOf({ stores: { a: 'newer' } }));
    expect(handshake.known.mayStay('a')).toBe(false);
  });

  it('admits an unknown server with a newer configuration, until the local log catches up', () => {
    const { answer, handshake } = following();
    const stranger = { serverId: 'd', address: 'd:1' };
    const refusal = '"b" knows of no server "d"; add it to the cluster first';
    expect(reasonOf(answer({ ...stranger, configurationIndex: 9 }))).toBe(refusal);
    expect(reasonOf(answer({ ...stranger, configurationIndex: 10 }))).toBe('accepted');
    expect(handshake.known.addressesOf('d')).toEqual(['d:1']);
    expect(handshake.known.mayStay('d')).toBe(true);
    handshake.known.reach(logOf({ index: 12 }));
    expect(handshake.known.mayStay('d')).toBe(false);
  });

  it('limits the number of unknown servers', () => {
    const { answer } = following();
    const replies = Array.from({ length: 65 }, (_, i) =>
      reasonOf(answer({ serverId: `s${i}`, address: 'x:1', configurationIndex: 10 })),
    );
    expect(replies.slice(0, 64).every((reply) => reply === 'accepted')).toBe(true);
    expect(replies[64]).toMatch(/knows of no server "s64"/u);
  });

  it('sends its own address, and dials others at their newest known address', () => {
    const { handshake, answer } = following({ servers: { a: 'a:2', b: 'b:2' } });
    expect(side('b').handshake.hello('raft', 'a')).toMatchObject(nowhere);
    const place = { address: 'b:2', configurationIndex: 9 };
    expect(handshake.hello('raft', 'a')).toMatchObject(place);
    expect(handshake.firstMeeting('d', () => {}).hello()).toMatchObject({ address: '' });
    expect(handshake.known.addressesOf('a')).toEqual(['a:2', 'a:1']);
    answer({ address: 'a:0', configurationIndex: 8 });
    expect(handshake.known.addressesOf('a')).toEqual(['a:2', 'a:1']);
    answer({ address: 'a:3', configurationIndex: 10 });
    expect(handshake.known.addressesOf('a')).toEqual(['a:3', 'a:1']);
  });
});

describe('a joining server', () => {
  const newcomer = () => side('d', { servers: { d: 'd:1' }, isNewcomer: true });
  const named = { serverId: 'x', receiverId: 'd', address: 'x:1', configurationIndex: 9 };
  const hello = { ...side('a').handshake.hello('raft', 'd'), ...named };

  it('admits every server of its cluster, and dials none before that', () => {
    const { handshake, met } = newcomer();
    expect([...handshake.known.servers]).toEqual([]);
    expect(reasonOf(handshake.answer({ ...hello, clusterId: 'south' }))).toMatch(/"south"/u);
    expect(reasonOf(handshake.answer(hello))).toBe('accepted');
    expect(reasonOf(handshake.answer({ ...hello, storeId: 'other' }))).toBe('accepted');
    expect(handshake.known.addressesOf('x')).toEqual(['x:1']);
    expect(met).toEqual([]);
  });

  it('still requires a peer to have a matching certificate', () => {
    const proof = certified([certificateName('north', 'y')]);
    expect(reasonOf(newcomer().handshake.answer(hello, proof))).toMatch(/"x" comes with/u);
  });

  it('behaves like any other server once it has the log', () => {
    const { handshake } = newcomer();
    handshake.known.reach(logOf());
    expect(handshake.known.founding).toBe('a,b,c');
    expect(reasonOf(handshake.answer({ ...hello, configurationIndex: 3 }))).toMatch(
      /no server "x"/u,
    );
  });

  it('reports its store id and feature level, and is rejected if its store has changed', () => {
    const met: Newcomer[] = [];
    const meet = (knownStores: Record<string, string>) => {
      const introduction = side('a', { knownStores }).handshake.firstMeeting('d', (one) =>
        met.push(one),
      );
      const reply = newcomer().handshake.answer(introduction.hello());
      return introduction.objectionToReply(reply, nothingProven);
    };
    expect(meet({})).toBeUndefined();
    expect(met).toEqual([{ storeId: 'store d', featureLevel: 3 }]);
    expect(meet({ d: 'before' })).toMatch(/was known with store "before"/u);
  });
});
