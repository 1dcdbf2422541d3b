/**
 * The links between servers, in memory and on virtual TCP. Peers restart, move and come with a
 * wrong identity, and messages have any size. Exactly the entitled peers exchange messages, in
 * order.
 */

import net from 'node:net';
import type { Message } from '../../machines/state/messages.js';
import { holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  drawBytes,
  drawSteps,
  ignore,
  requestOf,
} from '../../properties/evidence/searches/components/draws.js';
import { floorLevel, ownFeatureLevel } from '../capabilities.js';
import { baseAt } from '../store/wal/walStore.fuzz.js';
import { entry } from '../testSupport/walHistory.fixture.js';
import { memoryNetwork } from './memoryTransport.js';
import {
  addressesOf,
  addressOf,
  closeAll,
  onVirtualNode,
  open,
  portOf,
} from './requestStreams.fuzz.js';
import { lookup } from './tcp/nodeHostResolver.js';
import { tcpClientPort } from './tcp/nodeTcpClientPort.js';
import type { TcpOptions } from './tcp/nodeTcpOptions.js';
import { tcpTransport } from './tcp/nodeTcpTransport.js';
import type { Transport } from './transport.js';

const vote = (from: string, term = 1): Message => ({
  type: 'RequestVoteResponse',
  from,
  term,
  atMs: 0,
  voteGranted: true,
});

function observe(transport: Transport) {
  const [messages, notices]: [Message[], string[]] = [[], []];
  transport.messages$.subscribe((it) => messages.push(it));
  transport.notices$.subscribe(({ type }) => notices.push(type));
  transport.endings$?.subscribe(() => notices.push('ended'));
  return Object.assign(transport, { messages, notices });
}

export const playPeers = onVirtualNode(async (node, dice) => {
  const network = dice.oneIn(3) ? memoryNetwork(node.clock) : undefined;
  const create = (id: string) =>
    observe(network?.transport(id) ?? tcpTransport({ reconnectMinMs: 100, reconnectMaxMs: 100 }));
  const [own, skipped] = [
    create('s1'),
    dice.pick([[], [{ index: 5, term: 1, members: ['s1', 's2'] }]]),
  ];
  const membership = {
    servers: addressesOf(['s1', 's2']),
    stores: {},
    retired: [],
    level: ownFeatureLevel,
    founding: 'f',
    index: 1,
  };
  await open(own, 's1', { ...membership, skipped, knownStores: { s2: 's2' } });
  holds('an address is opened once', !!(await open(dice.pick([own, create('s1')]), 's1')));
  own.reach!(membership);
  const defects = {
    cluster: { clusterId: 'other' },
    store: { storeId: 'emptied' },
    founding: { founding: 'other' },
    skip: { skipped: skipped.length > 0 ? [] : [{ index: 6, term: 1, members: ['s1'] }] },
    level: { featureLevel: () => floorLevel },
    release: { featureLevel: () => floorLevel - 1 },
  };
  for (let index = 10; index < 40; index += 10) {
    const defect = dice.oneIn(2)
      ? undefined
      : dice.pick(['cluster', 'store', 'founding', 'skip', 'level', 'release']);
    const [peer, address] = [create('s2'), addressOf(dice.pick(['s2', 's3', 's4']))];
    const servers = { ...membership.servers, s2: address };
    const probe = () =>
      new Promise((resolve) =>
        own.meet!('s2', address, (error, it) => resolve(!error && it?.storeId)),
      );
    same('an absent server fails a probe', await probe(), false);
    await open(
      peer,
      's2',
      { servers, skipped, founding: 'f', ...(defect && defects[defect]) },
      () => peer.reach!({ ...membership, founding: '', servers, index }),
    );
    same('a probe checks the identity', await probe(), (!defect || defect === 'level') && 's2');
    for (const role of dice.subset(2, 2, ['member', 'behind', 'unaware', 'stranger', 'retired'])) {
      const isAllowed = !defect && role !== 'stranger' && role !== 'retired';
      const known =
        role === 'member' ? servers : role === 'behind' ? membership.servers : addressesOf(['s1']);
      own.reach!({
        ...membership,
        servers: known,
        index: role === 'behind' || role === 'unaware' ? index - 1 : index,
        retired: role === 'retired' ? ['s2'] : [],
      });
      await node.sleep(310);
      for (const group of [0, 1]) {
        peer.send('s1', group, vote('s2'));
        own.send('s2', group, vote('s1'));
      }
      await node.sleep(5);
      same(
        `only entitled peers talk (${role}, ${defect})`,
        [own.messages.splice(0), peer.messages.splice(0)],
        isAllowed ? [[vote('s2')], [vote('s1')]] : [[], []],
      );
      if (!defect && role === 'retired')
        holds('a removed server is told', peer.notices.includes('removed'));
      if (defect === 'cluster' || defect === 'founding')
        holds('no other cluster removes a server', !peer.notices.includes('removed'));
    }
    await closeAll([peer, peer]);
    await closeAll([peer]);
  }
  const unlucky = create('s2');
  await Promise.all([open(unlucky, 's2'), closeAll([unlucky, own])]);
});

/** Leaves out the votes. Heartbeats that follow the same entry may arrive in any order. */
function inRequiredOrder(messages: readonly Message[]): Message[] {
  return messages
    .filter(({ type }) => type !== 'RequestVoteResponse')
    .map((it) =>
      it.type === 'AppendEntriesRequest' && it.entries.length === 0 ? { ...it, term: 0 } : it,
    );
}

export const playMessages = onVirtualNode(async (node, dice) => {
  const options = { messageBytesMax: dice.pick([70_000, 600_000, 1_200_000]), silenceMs: 500 };
  const [a, b, servers] = [
    observe(tcpTransport(options)),
    observe(tcpTransport(options)),
    addressesOf(['s1', 's2']),
  ];
  await open(a, 's1', { servers });
  await open(b, 's2', { servers });
  await node.sleep(5);
  let [term, last] = [0, 0];
  /** Returns a message of `size` bytes, or a small one. */
  const draw = (size: number): Message => {
    const common = { from: 's1', atMs: 0, term: ++term, sentMs: 0 };
    if (dice.oneIn(3))
      return size === 0
        ? vote('s1', term)
        : {
            ...common,
            type: 'InstallSnapshotRequest',
            base: baseAt(last++),
            offset: 0,
            isLast: true,
            bytes: drawBytes(dice, [size - 59]),
          };
    const prevLogIndex = last;
    const entries = size === 0 ? [] : [entry(++last, 1, drawBytes(dice, [size - 111]))];
    return {
      ...common,
      type: 'AppendEntriesRequest',
      prevLogIndex,
      prevLogTerm: 1,
      entries,
      leaderCommit: 0,
      round: 0,
    };
  };
  const sizes = [
    0,
    0,
    0,
    200,
    200,
    40_000,
    262_144,
    262_145,
    options.messageBytesMax,
    options.messageBytesMax + 1,
  ];
  const sent: Message[] = [];
  for (const size of dice.list(0, 10, () => dice.pick(sizes))) {
    const message = draw(size);
    a.send('s2', 0, message);
    if (size <= options.messageBytesMax) sent.push(message);
    if (dice.oneIn(4)) await node.sleep(0.25);
  }
  await node.sleep(50);
  const byTerm = b.messages.toSorted((first, second) => first.term - second.term);
  same('messages within the limit arrive', byTerm, sent);
  same('only votes overtake entries', inRequiredOrder(b.messages), inRequiredOrder(sent));
  // A cut connection delivers nothing, not even its end. The peer responds to what it gets.
  b.messages$.subscribe(() => b.send('s1', 0, vote('s2')));
  await node.sleep(600);
  const [sockets, cutPorts] = [
    [...node.sockets.sockets],
    dice.subset(0, 2, ['s1', 's2']).map(portOf),
  ];
  for (const socket of sockets) socket.isCut = cutPorts.includes(socket.port);
  for (let beats = 0; beats < 9; beats++) {
    a.messages.length = 0;
    a.send('s2', 0, { type: 'TimeoutNowRequest', from: 's1', term, atMs: 0 });
    await node.sleep(90);
  }
  same('a silent link is redialed', [a.messages.length, node.sockets.sockets.size], [1, 4]);
  if (cutPorts.length === 0)
    holds(
      'a healthy link stays',
      sockets.every((it) => !it.destroyed),
    );
  b.notices.length = b.messages.length = 0;
  a.send('s2', 0, vote('s1'));
  await closeAll([a]);
  await node.sleep(5);
  const rule = 'a peer gets the last message, and the end';
  holds(rule, b.messages.length === 1 && b.notices.includes('ended'));
  await closeAll([b]);
});

/** Clients, and programs that speak no handshake, connect to a server with tiny limits. */
export const playListener = onVirtualNode(async (node, dice) => {
  const [strangersMax, connectionsMax] = [dice.between(1, 3), dice.between(1, 2)];
  const clientToken = dice.pick([undefined, 'secret', 'x'.repeat(1_024)]);
  const invalid = dice.pick<TcpOptions>([
    { clientToken: '' },
    { clientToken: 'x'.repeat(1_025) },
    { listen: 'no port' },
    { tls: { ca: '' } },
  ]);
  holds('invalid options are refused', !!(await open(tcpTransport(invalid), 's1')));
  const server = tcpTransport({
    strangersMax,
    clientToken,
    handshakeMs: 45,
    client: { connectionsMax },
  });
  await open(server, 's1');
  server.clients$.subscribe((it) => it.answer({ type: 'threw', message: '' }));
  const clients: Pick<Transport, 'close'>[] = [];
  let strangers: number[] = [];
  const arrive = (): void => {
    if (strangers.length === strangersMax) strangers.shift();
  };
  const steps = drawSteps(dice, 12, {
    leave: () => clients.pop()?.close(ignore),
    connectStranger(
      bytes = dice.pick([
        [],
        [],
        [1, 0],
        [1, 0, 0, 0, 0],
        [1, 0, 0, 1, 0],
        [1, 16, 0, 0],
        [0, 0, 0, 3],
      ]),
    ) {
      arrive();
      net
        .connect({ host: '127.0.0.1', port: portOf('s1'), lookup })
        .on('error', ignore)
        .resume()
        .write(Uint8Array.from(bytes));
      if (bytes.length < 4) strangers.push(node.clock.monotonicMs());
    },
    connectClient(
      token = dice.pick([clientToken, clientToken, 'outdated', undefined]),
      cluster = dice.pick(['c', 'c', 'd']),
    ) {
      arrive();
      const client = tcpClientPort({ cluster, token, servers: [addressOf('s1')] });
      const isAdmitted =
        cluster === 'c' && (clientToken ?? token) === token && clients.length < connectionsMax;
      if (isAdmitted) clients.push(client);
      client.request(requestOf({}), ({ type }) => {
        node.checkEqual(
          'Broken Rule',
          'the admission of a client',
          type,
          isAdmitted ? 'threw' : 'notDone',
        );
        if (!isAdmitted) client.close();
      });
    },
  });
  for (const step of steps) {
    step();
    await node.sleep(10);
    strangers = strangers.filter((atMs) => node.clock.monotonicMs() < atMs + 45);
    const actual = node.sockets.sockets.size;
    same('connections are bounded', actual, 2 * (clients.length + strangers.length));
  }
  await closeAll([...clients, server]);
  await node.sleep(5);
});
