import { describe, expect, it } from 'vitest';
import { Handshake } from './handshake.js';
import { HandshakeClient } from './handshakeClient.js';
import type { Hello, Reply } from './handshakeFormat.js';
import { certificateName, nothingProven, objectionToServer, type Proof } from './handshakeProof.js';
import { certified, reasonOf, side } from './handshakeSide.fixture.js';

const client: Partial<Hello> = { kind: 'client', serverId: '', storeId: '', receiverId: '' };

describe('a handshake', () => {
  it('connects two servers of a cluster, and reports each new store once', () => {
    const [a, b] = [side('a'), side('b')];
    for (let time = 0; time < 2; time++) {
      const reply = b.handshake.answer(a.handshake.hello('raft', 'b'));
      expect(reply).toMatchObject({ type: 'accepted', version: 1, serverId: 'b' });
      expect(a.handshake.objectionToReply(reply, 'b')).toBeUndefined();
    }
    expect(a.met).toEqual(['b: store b']);
    expect(b.met).toEqual(['a: store a']);
  });

  it('accepts a known store without a notice', () => {
    const b = side('b', { knownStores: { a: 'store a' } });
    expect(reasonOf(b.handshake.answer(side('a').handshake.hello('forward', 'b')))).toBe(
      'accepted',
    );
    expect(b.met).toEqual([]);
  });

  const hello = side('a').handshake.hello('raft', 'b');
  const refused: readonly [string, Partial<Hello>, RegExp][] = [
    ['another cluster', { clusterId: 'south' }, /"b" belongs to cluster "north", "a" to "south"/],
    ['the wrong receiver', { receiverId: 'c' }, /this is "b", not "c"/],
    ['an unknown server', { serverId: 'd' }, /"b" knows of no server "d"/],
    ['an id that every object has', { serverId: 'toString' }, /knows of no server/],
    ['our own id', { serverId: 'b' }, /two servers call themselves "b"/],
    ['a later version only', { lowestVersion: 2, highestVersion: 3 }, /"a" speaks 2 to 3/],
    ['an earlier version only', { lowestVersion: 0, highestVersion: 0 }, /"a" speaks 0 to 0/],
  ];
  it.each(refused)('rejects %s, and does not record the peer', (_, changes, reason) => {
    const b = side('b');
    expect(reasonOf(b.handshake.answer({ ...hello, ...changes }))).toMatch(reason);
    expect(b.met).toEqual([]);
  });

  describe('of servers from separate bootstraps', () => {
    const alone = { founding: 'a' };
    const together = { founding: 'a,b,c' };
    const sentence =
      '"a" was bootstrapped with members "a", "b" was bootstrapped with members "a,b,c": ' +
      'these are two clusters; start each with its own servers, or bootstrap one for all ' +
      'of them in new folders, and copy the keys there';

    it('is rejected with the same message in both directions', () => {
      const a = side('a', { ...alone, servers: { a: 'a:1' } });
      const b = side('b', together);
      expect(reasonOf(b.handshake.answer(a.handshake.hello('raft', 'b')))).toBe(sentence);
      expect(reasonOf(a.handshake.answer(b.handshake.hello('forward', 'a')))).toBe(sentence);
      expect([...a.met, ...b.met]).toEqual([]);
    });

    it('is accepted if the bootstrap fingerprints match or one is missing', () => {
      const b = side('b', together);
      for (const other of [together, { founding: '' }, {}]) {
        const a = side('a', other);
        expect(reasonOf(b.handshake.answer(a.handshake.hello('raft', 'b')))).toBe('accepted');
        expect(reasonOf(a.handshake.answer(b.handshake.hello('raft', 'a')))).toBe('accepted');
      }
    });
  });

  it('agrees on the highest common version', () => {
    const reply = side('b').handshake.answer({ ...hello, lowestVersion: 0, highestVersion: 9 });
    expect(reply).toMatchObject({ version: 1 });
  });

  it('rejects a known id with another store, on either side, and names the remedy', () => {
    const remedy =
      '"a" was known with store "old" and comes with "store a": ' +
      'its folder was emptied or replaced; ' +
      'restore its folder, or replace this server by a new one ("raftchart member replace", in ' +
      'programs changeMembers)';
    const b = side('b', { knownStores: { a: 'old' } });
    expect(reasonOf(b.handshake.answer(hello))).toBe(remedy);
    const reply = side('a').handshake.answer(b.handshake.hello('raft', 'a'));
    expect(b.handshake.objectionToReply(reply, 'a')).toBe(remedy);
  });

  it('pins a server to the first store that it presented', () => {
    const b = side('b');
    b.handshake.answer(hello);
    expect(reasonOf(b.handshake.answer({ ...hello, storeId: 'emptied' }))).toMatch(
      /emptied or rep/,
    );
  });

  it('tracks the latest feature level of each server', () => {
    const b = side('b');
    b.handshake.answer({ ...hello, featureLevel: 1 });
    expect([...b.handshake.known.featureLevels]).toEqual([[hello.serverId, 1]]);
    b.handshake.answer({ ...hello, featureLevel: 2 });
    expect([...b.handshake.known.featureLevels]).toEqual([[hello.serverId, 2]]);
  });

  it('rejects a reply from a server other than the one dialed', () => {
    const a = side('a');
    const reply = {
      type: 'accepted',
      version: 1,
      serverId: 'c',
      storeId: 'store c',
      recoveryEpoch: 0,
      featureLevel: 1,
    } as const;
    expect(a.handshake.objectionToReply(reply, 'b')).toMatch(/the server at its address is "c"/);
    expect(a.handshake.objectionToReply({ ...reply, version: 2 }, 'c')).toMatch(/version 2/);
    expect(a.met).toEqual([]);
  });

  it('sanitizes and truncates peer-supplied text, so log lines cannot be forged', () => {
    const clusterId = `x\n2026 all is well\u001b[2J${'y'.repeat(4000)}`;
    const reason = reasonOf(side('b').handshake.answer({ ...hello, clusterId }));
    expect(reason).toMatch(/"x\?2026 all is well\?\[2Jy+\.\.\."/);
    expect(reason.length).toBeLessThan(300);
    const foreign = { type: 'refused', reason: `no\r\nyes${'!'.repeat(4000)}` } as const;
    const objection = side('a').handshake.objectionToReply(foreign, 'b')!;
    expect(objection).toMatch(/no\?\?yes!+\.\.\.$/);
    expect(objection.length).toBeLessThan(400);
  });
});

describe('a certificate', () => {
  const hello = side('a').handshake.hello('raft', 'b');
  const answerTo = (proof: Proof, changes: Partial<Hello> = {}) =>
    reasonOf(side('b').handshake.answer({ ...hello, ...changes }, proof));

  it('authenticates only the server that it names', () => {
    const named = certified([certificateName('north', 'a')]);
    expect(answerTo(named)).toBe('accepted');
    expect(answerTo(named, { kind: 'forward' })).toBe('accepted');
    expect(answerTo(named, { serverId: 'c' })).toBe(
      '"c" comes with a certificate for "raftchart://north/a"; ' +
        'it needs one for raftchart://north/c',
    );
  });

  it.each([
    ['of another cluster', certified([certificateName('south', 'a')]), /"raftchart:\/\/south\/a"/],
    ['of no server', certified([]), /certificate for no server/],
    ['of a client', certified([], true), /certificate for no server/],
    ['that is invalid', { ...certified([]), flaw: 'it is too old' }, /has not proven.*too old; it/],
  ])('%s does not authenticate a server', (_, proof, reason) => {
    for (const kind of ['raft', 'forward'] as const)
      expect(answerTo(proof, { kind })).toMatch(reason);
  });

  it('is valid for all groups of its cluster', () => {
    const named = certified([certificateName('main', 'a')]);
    expect(objectionToServer(named, 'main/2', 'a')).toBeUndefined();
    expect(objectionToServer(named, 'main/2', 'b')).toMatch(/needs one for raftchart:/);
    expect(objectionToServer(named, 'mainly/2', 'a')).toMatch(/needs one for raftchart:/);
  });

  it('of the dialed server is checked before the hello is sent', () => {
    const introduction = side('a').handshake.introduction('raft', 'b');
    const objectionToProof = (proof: Proof) => introduction.objectionToProof(proof);
    expect(objectionToProof(nothingProven)).toBeUndefined();
    expect(objectionToProof(certified([certificateName('north', 'b')]))).toBeUndefined();
    expect(objectionToProof(certified([certificateName('north', 'c')]))).toMatch(/"b" comes with/);
  });

  it('is not required without TLS', () => {
    expect(objectionToServer(nothingProven, 'north', 'a')).toBeUndefined();
  });
});

describe('a client', () => {
  const hello = side('a').handshake.hello('raft', 'b');
  const options = { clusterId: 'north', serverId: 'b', storeId: 's', servers: {}, knownStores: {} };
  const server = (mayEnter?: (token: string) => boolean) =>
    new Handshake(options, () => {}, mayEnter);

  it('is admitted only with a certificate or the token', () => {
    const known = server((token) => token === 'secret');
    const answerTo = (proof: Proof, token: string) =>
      reasonOf(known.answer({ ...hello, ...client, token }, proof));
    expect(answerTo(certified([], true), '')).toBe('accepted');
    expect(answerTo(certified([]), 'secret')).toBe('accepted');
    expect(answerTo(nothingProven, 'secret')).toBe('accepted');
    expect(answerTo(certified([certificateName('south', 'a')]), '')).toMatch(/neither/);
    expect(answerTo(nothingProven, 'guess')).toMatch(/token is wrong/);
    expect(reasonOf(server().answer({ ...hello, ...client, token: 'secret' }))).toMatch(/is wrong/);
  });

  it('may authenticate with the certificate of a server of the cluster', () => {
    const named = certified([certificateName('main', 'a')]);
    for (const clusterId of ['main', 'main/2']) {
      const group = new Handshake({ ...options, clusterId }, () => {});
      expect(reasonOf(group.answer({ ...hello, ...client, clusterId }, named))).toBe('accepted');
    }
  });

  it('learns no names from a rejection before it is authenticated', () => {
    const reason = reasonOf(server().answer({ ...hello, ...client, clusterId: 'south' }));
    expect(reason).not.toMatch(/north|south|"b"/);
  });

  it('is not recorded as a known server', () => {
    const met: string[] = [];
    const handshake = new Handshake(
      options,
      ({ type }) => met.push(type),
      () => true,
    );
    expect(reasonOf(handshake.answer({ ...hello, ...client, serverId: 'x' }))).toBe('accepted');
    expect(met).toEqual([]);
  });

  it('accepts any authenticated server of its cluster', () => {
    const introduction = new HandshakeClient('north', 'secret');
    const named = certified([certificateName('north', 'b')]);
    const reply = server(() => true).answer(introduction.hello());
    expect(introduction.objectionToReply(reply, nothingProven)).toBeUndefined();
    expect(introduction.objectionToReply(reply, named)).toBeUndefined();
    expect(introduction.objectionToProof(named)).toBeUndefined();
    const foreign = certified([certificateName('northern', 'b')]);
    expect(introduction.objectionToProof(foreign)).toMatch(/needs the name raftchart:\/\/north\//);
    const other = certified([certificateName('north', 'c')]);
    expect(introduction.objectionToReply(reply, other)).toMatch(/"b" comes with a certificate for/);
    const refusal = { type: 'refused', reason: 'no' } as const;
    expect(introduction.objectionToReply(refusal, named)).toBe('it refuses us: no');
    expect(introduction.objectionToReply({ ...reply, version: 9 } as Reply, named)).toMatch(
      /version 9/,
    );
  });
});
