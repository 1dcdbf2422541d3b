import { describe, expect, it } from 'vitest';
import { floorLevel, ownFeatureLevel } from '../capabilities.js';
import {
  certifiedIdentity,
  handshakeSide,
  reasonOf,
} from '../testSupport/handshakeSide.fixture.js';
import { ClientHandshake, Handshake } from './handshake.js';
import type { HandshakeReply, Hello } from './handshakeFormat.js';
import {
  certificateName,
  type PeerIdentity,
  plainTextIdentity,
  validateServerIdentity,
} from './peerIdentity.js';

const client: Partial<Hello> = { kind: 'client', serverId: '', storeId: '', receiverId: '' };

describe('a handshake', () => {
  it('connects two servers of a cluster, and reports each new store once', () => {
    const [a, b] = [handshakeSide('a'), handshakeSide('b')];
    for (let attempt = 0; attempt < 2; attempt++) {
      const reply = b.handshake.replyTo(a.handshake.hello('raft', 'b'));
      expect(reply).toMatchObject({ type: 'accepted', version: 1, serverId: 'b' });
      expect(a.handshake.validateReply(reply, 'b')).toBeUndefined();
    }
    expect(a.notices).toEqual(['b: store b']);
    expect(b.notices).toEqual(['a: store a']);
  });

  it('accepts a known store without a notice', () => {
    const b = handshakeSide('b', { knownStores: { a: 'store a' } });
    expect(reasonOf(b.handshake.replyTo(handshakeSide('a').handshake.hello('forward', 'b')))).toBe(
      'accepted',
    );
    expect(b.notices).toEqual([]);
  });

  const hello = handshakeSide('a').handshake.hello('raft', 'b');
  const rejectedCases: readonly [string, Partial<Hello>, RegExp][] = [
    ['another cluster', { clusterId: 'south' }, /"b" belongs to cluster "north", "a" to "south"/],
    ['the wrong receiver', { receiverId: 'c' }, /this is "b", not "c"/],
    ['an unknown server', { serverId: 'd' }, /"b" knows of no server "d"/],
    ['an id that every object has', { serverId: 'toString' }, /knows of no server/],
    ['our own id', { serverId: 'b' }, /two servers call themselves "b"/],
    ['a later version only', { lowestVersion: 2, highestVersion: 3 }, /"a" speaks 2 to 3/],
    ['an earlier version only', { lowestVersion: 0, highestVersion: 0 }, /"a" speaks 0 to 0/],
  ];
  it.each(rejectedCases)('rejects %s, and does not record the peer', (_, changes, reason) => {
    const b = handshakeSide('b');
    expect(reasonOf(b.handshake.replyTo({ ...hello, ...changes }))).toMatch(reason);
    expect(b.notices).toEqual([]);
  });

  describe('of servers from separate bootstraps', () => {
    const alone = { founding: 'a' };
    const together = { founding: 'a,b,c' };
    const message =
      '"a" was bootstrapped with "a", "b" was bootstrapped with "a,b,c": ' +
      'these are two clusters; start each with its own servers, or bootstrap one for all ' +
      'of them in new folders, and copy the keys there';

    it('is rejected with the same message in both directions', () => {
      const a = handshakeSide('a', { ...alone, servers: { a: 'a:1' } });
      const b = handshakeSide('b', together);
      expect(reasonOf(b.handshake.replyTo(a.handshake.hello('raft', 'b')))).toBe(message);
      expect(reasonOf(a.handshake.replyTo(b.handshake.hello('forward', 'a')))).toBe(message);
      expect([...a.notices, ...b.notices]).toEqual([]);
    });

    it('is accepted if the bootstrap fingerprints match or one is missing', () => {
      const b = handshakeSide('b', together);
      for (const other of [together, { founding: '' }, {}]) {
        const a = handshakeSide('a', other);
        expect(reasonOf(b.handshake.replyTo(a.handshake.hello('raft', 'b')))).toBe('accepted');
        expect(reasonOf(a.handshake.replyTo(b.handshake.hello('raft', 'a')))).toBe('accepted');
      }
    });
  });

  it('agrees on the highest common version', () => {
    const reply = handshakeSide('b').handshake.replyTo({
      ...hello,
      lowestVersion: 0,
      highestVersion: 9,
    });
    expect(reply).toMatchObject({ version: 1 });
  });

  it('rejects a known id with another store, on either side, and names the remedy', () => {
    const remedy =
      '"a" was known with store "old" and comes with "store a": ' +
      'its folder was emptied or replaced; ' +
      'restore its folder, or replace this server by a new one ("raftchart member replace", in ' +
      'programs changeMembers)';
    const b = handshakeSide('b', { knownStores: { a: 'old' } });
    expect(reasonOf(b.handshake.replyTo(hello))).toBe(remedy);
    const reply = handshakeSide('a').handshake.replyTo(b.handshake.hello('raft', 'a'));
    expect(b.handshake.validateReply(reply, 'a')).toBe(remedy);
  });

  it('pins a server to the first store that it presented', () => {
    const b = handshakeSide('b');
    b.handshake.replyTo(hello);
    expect(reasonOf(b.handshake.replyTo({ ...hello, storeId: 'emptied' }))).toMatch(
      /emptied or rep/,
    );
  });

  it('tracks the latest feature level of each server', () => {
    const b = handshakeSide('b');
    b.handshake.replyTo({ ...hello, featureLevel: floorLevel });
    expect([...b.handshake.knownServers.featureLevels]).toEqual([[hello.serverId, floorLevel]]);
    b.handshake.replyTo({ ...hello, featureLevel: ownFeatureLevel });
    expect([...b.handshake.knownServers.featureLevels]).toEqual([
      [hello.serverId, ownFeatureLevel],
    ]);
  });

  it('refuses a server or client below the floor on either side, and names the remedy', () => {
    const [a, b, client] = [handshakeSide('a'), handshakeSide('b'), new ClientHandshake('c', '')];
    const old = { featureLevel: floorLevel - 1 };
    const forServers = expect.stringMatching(/has feature level \d+, but .* stop all servers/u);
    expect(b.handshake.replyTo({ ...hello, ...old })).toEqual({
      type: 'refused',
      reason: forServers,
    });
    expect(b.handshake.replyTo({ ...client.hello(), ...old })).toEqual({
      type: 'refused',
      reason: expect.stringMatching(/^the client or worker has .* upgrade its raftchart$/u),
    });
    expect([b.notices, b.handshake.knownServers.featureLevels.size]).toEqual([[], 0]);
    const reply = { ...b.handshake.replyTo(hello), ...old };
    expect(a.handshake.validateReply(reply, 'b')).toEqual(forServers);
    expect(client.validateReply(reply, plainTextIdentity)).toEqual(forServers);
  });

  it('rejects a reply from a server other than the one dialed', () => {
    const a = handshakeSide('a');
    const reply = {
      type: 'accepted',
      version: 1,
      serverId: 'c',
      storeId: 'store c',
      recoveryEpoch: 0,
      featureLevel: floorLevel,
    } as const;
    expect(a.handshake.validateReply(reply, 'b')).toMatch(/the server at its address is "c"/);
    expect(a.handshake.validateReply({ ...reply, version: 2 }, 'c')).toMatch(/version 2/);
    expect(a.notices).toEqual([]);
  });

  it('sanitizes and truncates peer-supplied text, so log lines cannot be forged', () => {
    const clusterId = `x\n2026 all is well\u001b[2J${'y'.repeat(4000)}`;
    const reason = reasonOf(handshakeSide('b').handshake.replyTo({ ...hello, clusterId }));
    expect(reason).toMatch(/"x\?2026 all is well\?\[2Jy+\.\.\."/);
    expect(reason.length).toBeLessThan(300);
    const foreign = { type: 'refused', reason: `no\r\nyes${'!'.repeat(4000)}` } as const;
    const rejection = handshakeSide('a').handshake.validateReply(foreign, 'b')!;
    expect(rejection).toMatch(/no\?\?yes!+\.\.\.$/);
    expect(rejection.length).toBeLessThan(400);
  });
});

describe('a certificate', () => {
  const hello = handshakeSide('a').handshake.hello('raft', 'b');
  const outcomeFor = (peerIdentity: PeerIdentity, changes: Partial<Hello> = {}) =>
    reasonOf(handshakeSide('b').handshake.replyTo({ ...hello, ...changes }, peerIdentity));

  it('authenticates only the server that it names', () => {
    const identity = certifiedIdentity([certificateName('north', 'a')]);
    expect(outcomeFor(identity)).toBe('accepted');
    expect(outcomeFor(identity, { kind: 'forward' })).toBe('accepted');
    expect(outcomeFor(identity, { serverId: 'c' })).toBe(
      '"c" comes with a certificate for "raftchart://north/a"; ' +
        'it needs one for raftchart://north/c',
    );
  });

  it.each([
    [
      'of another cluster',
      certifiedIdentity([certificateName('south', 'a')]),
      /"raftchart:\/\/south\/a"/,
    ],
    ['of no server', certifiedIdentity([]), /certificate for no server/],
    ['of a client', certifiedIdentity([], true), /certificate for no server/],
    [
      'that is invalid',
      { ...certifiedIdentity([]), certificateError: 'it is too old' },
      /is not verified.*too old; it/,
    ],
  ])('%s does not authenticate a server', (_, peerIdentity, reason) => {
    for (const kind of ['raft', 'forward'] as const)
      expect(outcomeFor(peerIdentity, { kind })).toMatch(reason);
  });

  it('is valid for all groups of its cluster', () => {
    const identity = certifiedIdentity([certificateName('main', 'a')]);
    expect(validateServerIdentity(identity, 'main/2', 'a')).toBeUndefined();
    expect(validateServerIdentity(identity, 'main/2', 'b')).toMatch(/needs one for raftchart:/);
    expect(validateServerIdentity(identity, 'mainly/2', 'a')).toMatch(/needs one for raftchart:/);
  });

  it('of the dialed server is checked before the hello is sent', () => {
    const dialer = handshakeSide('a').handshake.dialerHandshake('raft', 'b');
    const validateIdentity = (peerIdentity: PeerIdentity) =>
      dialer.validatePeerIdentity(peerIdentity);
    expect(validateIdentity(plainTextIdentity)).toBeUndefined();
    expect(validateIdentity(certifiedIdentity([certificateName('north', 'b')]))).toBeUndefined();
    expect(validateIdentity(certifiedIdentity([certificateName('north', 'c')]))).toMatch(
      /"b" comes with/,
    );
  });

  it('is not required without TLS', () => {
    expect(validateServerIdentity(plainTextIdentity, 'north', 'a')).toBeUndefined();
  });
});

describe('a client', () => {
  const hello = handshakeSide('a').handshake.hello('raft', 'b');
  const options = { clusterId: 'north', serverId: 'b', storeId: 's', servers: {}, knownStores: {} };
  const server = (isClientAllowed?: (token: string) => boolean) =>
    new Handshake(options, () => {}, isClientAllowed);

  it('is admitted only with a certificate or the token', () => {
    const tokenServer = server((token) => token === 'secret');
    const outcomeFor = (peerIdentity: PeerIdentity, token: string) =>
      reasonOf(tokenServer.replyTo({ ...hello, ...client, token }, peerIdentity));
    expect(outcomeFor(certifiedIdentity([], true), '')).toBe('accepted');
    expect(outcomeFor(certifiedIdentity([]), 'secret')).toBe('accepted');
    expect(outcomeFor(plainTextIdentity, 'secret')).toBe('accepted');
    expect(outcomeFor(certifiedIdentity([certificateName('south', 'a')]), '')).toMatch(/neither/);
    expect(outcomeFor(plainTextIdentity, 'guess')).toMatch(/token is wrong/);
    expect(reasonOf(server().replyTo({ ...hello, ...client, token: 'secret' }))).toMatch(
      /is wrong/,
    );
  });

  it('may authenticate with the certificate of a server of the cluster', () => {
    const identity = certifiedIdentity([certificateName('main', 'a')]);
    for (const clusterId of ['main', 'main/2']) {
      const group = new Handshake({ ...options, clusterId }, () => {});
      expect(reasonOf(group.replyTo({ ...hello, ...client, clusterId }, identity))).toBe(
        'accepted',
      );
    }
  });

  it('learns no names from a rejection before it is authenticated', () => {
    const reason = reasonOf(server().replyTo({ ...hello, ...client, clusterId: 'south' }));
    expect(reason).not.toMatch(/north|south|"b"/);
  });

  it('is not recorded as a known server', () => {
    const notices: string[] = [];
    const handshake = new Handshake(
      options,
      ({ type }) => notices.push(type),
      () => true,
    );
    expect(reasonOf(handshake.replyTo({ ...hello, ...client, serverId: 'x' }))).toBe('accepted');
    expect(notices).toEqual([]);
  });

  it.each([true, false])('learns the name of the cluster if authenticated (%s)', (isAllowed) => {
    const reply = server(() => isAllowed).replyTo(new ClientHandshake('main', 'secret').hello());
    const dialer = new ClientHandshake('main', 'secret');
    dialer.validateReply(reply, plainTextIdentity);
    expect(dialer.lastingFailure).toEqual(isAllowed ? { clusterId: 'north' } : {});
  });

  it('accepts any authenticated server of its cluster', () => {
    const dialer = new ClientHandshake('north', 'secret');
    const identity = certifiedIdentity([certificateName('north', 'b')]);
    const reply = server(() => true).replyTo(dialer.hello());
    expect(dialer.validateReply(reply, plainTextIdentity)).toBeUndefined();
    expect(dialer.validateReply(reply, identity)).toBeUndefined();
    expect(dialer.validatePeerIdentity(identity)).toBeUndefined();
    const foreign = certifiedIdentity([certificateName('northern', 'b')]);
    expect(dialer.validatePeerIdentity(foreign)).toMatch(/needs the name raftchart:\/\/north\//);
    const other = certifiedIdentity([certificateName('north', 'c')]);
    expect(dialer.validateReply(reply, other)).toMatch(/"b" comes with a certificate for/);
    const rejectingReply = { type: 'refused', reason: 'no' } as const;
    expect(dialer.validateReply(rejectingReply, identity)).toBe('it refuses us: no');
    expect(dialer.validateReply({ ...reply, version: 9 } as HandshakeReply, identity)).toMatch(
      /version 9/,
    );
  });
});

it.each([
  ['the dialer', [4], [], 'ab', /a.* has skipped entry 4/u],
  ['the listener', [4], [4, 5], 'ab', /b.* has skipped entry 5/u],
  ['both', [4], [4], 'ab', /^accepted$/u],
  ['the dialer, before the listener joined', [4], [], 'a', /^accepted$/u],
  ['the listener, before the dialer joined', [], [4], 'b', /^accepted$/u],
])('a handshake compares an entry that was skipped by %s', (_, ofA, ofB, ids, expected) => {
  const sideOf = (id: string, indexes: number[]) =>
    handshakeSide(id, {
      skipped: indexes.map((index) => ({ index, term: 1, members: ids.split('') })),
    }).handshake;
  expect(reasonOf(sideOf('b', ofB).replyTo(sideOf('a', ofA).hello('raft', 'b')))).toMatch(expected);
});

it.each([
  ['north/a', false, false],
  ['north/b', false, true],
  ['south/a', true, true],
])('a client of north gives up a server a that is certified as %s: %s, %s', (name, ...expected) => {
  const client = new ClientHandshake('north', 'secret');
  const peer = {
    names: new Set([`raftchart://${name}`]),
    certificateError: undefined,
    isClient: false,
  };
  client.validatePeerIdentity(peer);
  const hasFailedEarly = client.lastingFailure !== undefined;
  client.validateReply(
    {
      type: 'accepted',
      version: 1,
      serverId: 'a',
      storeId: 's',
      recoveryEpoch: 0,
      featureLevel: floorLevel,
    },
    peer,
  );
  expect([hasFailedEarly, client.lastingFailure !== undefined]).toEqual(expected);
  expect([client.hello().token, client.featureLevel]).toEqual(['secret', floorLevel]);
});

it.each([
  [0, []],
  [1, ['toldTime']],
])('a hello with the time %i causes the notices %j', (wallMs, notices) => {
  const b = handshakeSide('b', { knownStores: { a: 'store a' } });
  b.handshake.replyTo({ ...handshakeSide('a').handshake.hello('raft', 'b'), wallMs });
  expect(b.notices).toEqual(notices);
});
