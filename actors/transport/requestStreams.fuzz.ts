/**
 * Request streams in memory and on virtual TCP, with tiny limits, slow readers and
 * servers that fail. Each request arrives at most once, unchanged and in order, and gets one
 * response.
 */

import { isCommandKind } from '../../machines/state/entry.js';
import { overloadRefusal } from '../../machines/state/outcome.js';
import { holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  drawBytes,
  drawSteps,
  ignore,
  requestOf,
  sumOf,
  takeAny,
} from '../../properties/evidence/searches/components/draws.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { VirtualNode } from '../../testSupport/virtualNode/nodeVirtualNode.js';
import { floorLevel } from '../capabilities.js';
import { encodeReport, type MembersReport } from '../membersFormat.js';
import { omittedResultAt } from './forwardFormat.js';
import { memoryNetwork } from './memoryTransport.js';
import { TcpClient } from './tcp/nodeTcpClient.js';
import { tcpClientPort } from './tcp/nodeTcpClientPort.js';
import { tcpTransport } from './tcp/nodeTcpTransport.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  Transport,
  TransportOptions,
} from './transport.js';
import { withCancellation } from './watchCancellation.js';

export function onVirtualNode(program: (node: VirtualNode, dice: Dice) => Promise<void>) {
  return async (dice: Dice): Promise<void> => {
    const node = new VirtualNode(dice.between(0, 2 ** 30));
    const violation = await node.run(() => program(node, dice));
    if (violation !== undefined) throw new Error(violation);
  };
}

export const portOf = (id: string): number => 7_100 + Number(id.slice(1));
export const addressOf = (id: string): string => `127.0.0.1:${portOf(id)}`;
export const addressesOf = (ids: readonly string[]): Record<string, string> =>
  Object.fromEntries(ids.map((id) => [id, addressOf(id)]));

export function open(
  transport: Transport,
  serverId: string,
  options?: Partial<TransportOptions>,
  onOpen = ignore,
): Promise<Error | undefined> {
  return new Promise((resolve) =>
    transport.open(
      {
        clusterId: 'c',
        serverId,
        storeId: serverId,
        servers: addressesOf([serverId]),
        knownStores: {},
        ...options,
      },
      (error) => {
        onOpen();
        resolve(error);
      },
    ),
  );
}

export const closeAll = (parts: readonly Pick<Transport, 'close'>[]): Promise<unknown> =>
  Promise.all(parts.map((it) => new Promise<void>((resolve) => it.close(resolve))));

interface Call {
  readonly request: ForwardRequest;
  readonly responses: ForwardAnswer[];
  /** The response or its type, once one is due. */
  expected?: ForwardAnswer | string | undefined;
  arrival?: Forwarded;
  cancel?: () => void;
  /** How many calls of its `whenGone` listener are outstanding. */
  goneCount: number;
}

export const playStreams = onVirtualNode(async (node, dice) => {
  const mode = dice.pick(['client', 'client', 'forward', 'forward', 'memory']);
  const [isTcp, network] = [mode !== 'memory', memoryNetwork(node.clock)];
  const countMax = isTcp ? dice.between(1, 4) : Infinity;
  const messageBytesMax = isTcp ? dice.pick([1_000, 100_000]) : Infinity;
  const limitsOf = (max: number) => ({
    messageBytesMax,
    watchesMax: max,
    forward: { requestsMax: max },
    client: { requestsMax: max },
  });
  const [near, far] = dice.subset(2, 2, [countMax, 99]).map(limitsOf);
  const [server, peer] = isTcp
    ? [tcpTransport(far), tcpTransport(near)]
    : [network.transport('s1'), network.transport('s2')];
  const servers = addressesOf(mode === 'client' ? ['s1'] : ['s1', 's2']);
  await open(server, 's1', { servers, featureLevel: () => floorLevel });
  if (mode !== 'client') await open(peer, 's2', { servers });
  const connect = () =>
    mode === 'client'
      ? tcpClientPort({
          messageBytesMax,
          watchesMax: near!.watchesMax,
          ...near!.client,
          cluster: 'c',
          servers: [servers['s1']!],
        })
      : peer.forward('s1', 3);
  const [calls, arrivals]: [Call[], Forwarded[]] = [[], []];
  const subscription = server[mode === 'client' ? 'clients$' : 'forwarded$'].subscribe((it) =>
    it.kind === 'members' ? it.answer({ type: 'threw', message: '' }) : arrivals.push(it),
  );
  let [stream, isLatched, isClosed] = [connect(), false, false];
  const pending = () => calls.filter((it) => it.expected === undefined);
  const expect = (call: Call, response: ForwardAnswer | string): void => {
    call.expected = response;
    isLatched ||= response === 'notDone' && mode !== 'client' && isCommandKind(call.request.kind);
  };
  const send = (
    kind = dice.pick(['command', 'command', 'level5Command', 'query', 'watch', 'watch']),
  ): void => {
    const isOversized = kind === 'query' && isTcp && dice.oneIn(5);
    const bytes = drawBytes(
      dice,
      isOversized
        ? [messageBytesMax]
        : messageBytesMax > 1_000 && dice.oneIn(6)
          ? [65_536]
          : [0, 9, 500],
    );
    const fields = isCommandKind(kind)
      ? {
          sessionId: dice.between(0, 1),
          sequence: calls.length,
          timeoutMs: dice.pick([undefined, 0, 9]),
        }
      : kind === 'watch'
        ? { sequence: dice.between(0, 1) }
        : { answerBytesMax: dice.pick([undefined, 5]) };
    const call: Call = {
      request: requestOf({ kind, bytes, ...fields }),
      responses: [],
      goneCount: 0,
    };
    const isFull =
      pending().filter((it) => (it.request.kind === 'watch') === (kind === 'watch')).length >=
      countMax;
    if (
      isClosed ||
      isFull ||
      isOversized ||
      subscription.closed ||
      (isLatched && isCommandKind(kind))
    )
      expect(call, 'notDone');
    calls.push(call);
    stream.request(
      withCancellation(call.request, (cancel) => (call.cancel = cancel)),
      (it) => call.responses.push(it),
    );
    same('a response is asynchronous', call.responses, []);
    if (call.expected === undefined && dice.oneIn(2)) send();
  };
  const end = (): void => {
    for (const call of pending()) [call.expected, call.goneCount] = ['unknown', 1];
    if (mode === 'memory' && dice.oneIn(2)) network.cut('s1', 's2');
    else stream.close();
    isClosed = true;
  };
  const steps = drawSteps(dice, 16, {
    send,
    respond(call = takeAny(dice, pending()), bytes = drawBytes(dice, [0, 1_000])) {
      if (call === undefined) return send();
      const response = dice.pick<ForwardAnswer>([
        { type: 'done', index: 1, bytes },
        omittedResultAt(2),
        overloadRefusal,
        { type: 'threw', message: 'é' },
        { type: dice.pick(['expired', 'unknown']), reason: '' },
      ]);
      const isRejected = dice.oneIn(5);
      const isOversized = response.type === 'done' && response.bytes.length >= messageBytesMax;
      expect(call, isRejected ? 'notDone' : isOversized ? 'unknown' : response);
      dice.list(1, 2, () =>
        call.arrival!.answer(isRejected ? { type: 'notDone', reason: '' } : response),
      );
      call.arrival!.whenGone(() => call.goneCount--);
    },
    cancel(
      call = takeAny(
        dice,
        calls.filter((it) => it.request.kind === 'watch'),
      ),
    ) {
      call?.cancel?.();
      if (call && !call.expected && isTcp) [call.expected, call.goneCount] = ['threw', 1];
    },
    reconnect() {
      if (dice.oneIn(9)) return subscription.unsubscribe();
      if (!isClosed) return dice.oneIn(3) && end();
      [stream, isLatched, isClosed] = [connect(), false, false];
      return mode === 'client' && warmUp();
    },
  });
  /** A client's own request for the members counts towards the server's limit, so it goes first. */
  const warmUp = async (): Promise<void> => {
    stream.request(requestOf({ kind: 'members' }), ignore);
    await node.sleep(9);
  };
  for (const step of [mode === 'client' ? warmUp : send, ...steps, end]) {
    await Promise.resolve(step());
    await node.sleep(50);
    const fresh = pending().filter((it) => !it.arrival);
    const fieldsOf = (it: ForwardRequest) => [
      it.kind,
      it.bytes,
      it.sessionId,
      it.sequence,
      it.firstUnacknowledged,
      it.answerBytesMax,
      it.timeoutMs,
    ];
    const rule = `requests arrive unchanged and in order (${mode})`;
    same(
      rule,
      arrivals.map(fieldsOf),
      fresh.map(({ request }) => fieldsOf(request)),
    );
    for (const call of fresh) {
      call.arrival = arrivals.shift()!;
      same('a request names its term', call.arrival.term, mode === 'client' ? undefined : 3);
      call.arrival.whenGone(() => call.goneCount--);
    }
    for (const { responses, expected, goneCount } of calls)
      same(
        `a request gets one response (${mode})`,
        [responses.map((it) => (typeof expected === 'string' ? it.type : it)), goneCount],
        [expected ? [expected] : [], 0],
      );
  }
  await closeAll([server, peer]);
});

/** A client sends more than a server may hold, and for a while reads nothing. */
export const playBackpressure = onVirtualNode(async (node, dice) => {
  const queueBytesMax = dice.pick([1_000, 20_000]);
  const [bytes, result] = [
    drawBytes(dice, [500, 1_000, 10_000]),
    drawBytes(dice, [9, 2_000, 40_000]),
  ];
  const server = tcpTransport({ client: { queueBytesMax } });
  await open(server, 's1');
  const client = tcpClientPort({ cluster: 'c', servers: [addressOf('s1')] });
  const [arrivals, responses]: [Forwarded[], ForwardAnswer[]] = [[], []];
  server.clients$.subscribe((it) => it.kind === 'query' && arrivals.push(it));
  const count = dice.between(3, 12);
  for (let sent = 0; sent < count; sent++) {
    client.request(requestOf({ kind: 'query', bytes }), (it) => responses.push(it));
    await node.sleep(5);
  }
  const expected = Math.min(count, Math.floor(queueBytesMax / bytes.length) + 1);
  same('a server reads up to its limit', arrivals.length, expected);
  const [near, far] = node.sockets.sockets;
  const response = { type: 'done', index: 1, bytes: result } as const;
  for (let round = 0; round < 2 * count + 4; round++) {
    near!.isCut = round < count && !dice.oneIn(4);
    near!.receiveSoon();
    for (const it of arrivals.splice(0)) it.whenWritable!(() => it.answer(response));
    await node.sleep(9);
    const rule = 'unread responses are bounded';
    holds(rule, far!.writableLength <= queueBytesMax + result.length + 30);
  }
  same(
    'a slow client gets every response',
    responses,
    dice.list(count, count, () => response),
  );
  await closeAll([client, server]);
});

/** Servers change their health. A client that knows only one of them must find a healthy one. */
export const playFailover = onVirtualNode(async (node, dice) => {
  const addresses = addressesOf(['s1', 's2', 's3']);
  const [ids, health, seen] = [
    Object.keys(addresses),
    new Map<string, string>(),
    [] as Forwarded[],
  ];
  const members = ids.map((id) => ({ address: addresses[id], role: 'voter' }));
  const done = {
    type: 'done',
    index: 1,
    bytes: encodeReport({ members } as unknown as MembersReport),
  } as const;
  let unknowingCount = dice.between(0, 1);
  const servers = ids.map((id) => {
    const server = tcpTransport();
    server.clients$.subscribe((it) => {
      const state = health.get(id);
      if (it.kind === 'members' && it.sequence === 0 && state !== 'silent')
        it.answer(unknowingCount-- > 0 ? { ...done, bytes: new Uint8Array() } : done);
      if (it.kind !== 'command') return;
      seen.push(it);
      if (state === undefined) it.answer(it.sessionId === 2 ? overloadRefusal : done);
      if (state === 'notDone' || state === 'unknown') it.answer({ type: state, reason: '' });
      if (state === 'reset')
        for (const socket of node.sockets.sockets) if (socket.port === portOf(id)) socket.destroy();
    });
    return server;
  });
  await Promise.all(servers.map((it, n) => open(it, ids[n]!)));
  const [silenceMs, watchHoldMs] = [dice.pick([400, 4_000]), 2_000];
  const client = new TcpClient({
    cluster: 'c',
    servers: [addresses['s1']!],
    silenceMs,
    watchHoldMs,
    stayMs: 100,
    reconnectMaxMs: 40,
  });
  const calls: string[][] = [];
  const send = async (fields: Partial<ForwardRequest>, waitMs: number): Promise<string[]> => {
    const types: string[] = [];
    client.beforeRetry();
    client.request(
      requestOf({ sessionId: 1, sequence: calls.push(types), ...fields }),
      ({ type }) => types.push(type),
    );
    await node.sleep(waitMs);
    return types;
  };
  await send({}, 1_100);
  for (let round = 0; round < 3; round++) {
    health.clear();
    for (const id of dice.subset(1, 2, ids))
      health.set(id, dice.pick(['notDone', 'unknown', 'silent', 'reset']));
    const triesMax = silenceMs > 400 && [...health.values()].includes('silent') ? 8 : 3;
    for (let tries = 1; (await send({}, 500))[0] !== 'done'; tries++)
      holds('a client finds a healthy server', tries < triesMax, health);
    const actual = [node.sockets.sockets.size, calls.flat().length];
    same('a client leaves the other servers', actual, [2, calls.length]);
    const { link } = seen.at(-1)!;
    await send({ sessionId: 2 }, dice.pick([9, 5_000]));
    await send({}, dice.pick([9, 300]));
    holds('a client stays with a server that responds', !!link && seen.at(-1)!.link === link);
    if (dice.oneIn(2)) continue;
    const watch = await send({ kind: 'watch', sessionId: 0 }, silenceMs + watchHoldMs - 1);
    same('a watch may be silent for longer', watch, []);
    await node.sleep(2);
    same('a silent watch ends', watch, ['unknown']);
  }
  for (const id of ids) health.set(id, dice.pick(['silent', 'reset']));
  for (const ms of dice.list(0, 3, () => dice.pick([2, 1_600]))) await send({}, ms);
  await closeAll([client]);
  same('each request ends once', calls.flat().length, calls.length);
  same('no request is sent twice', new Set(seen.map((it) => it.sequence)).size, seen.length);
  await closeAll(servers);
});

/** A client without a server queues requests up to its limits, and ends them when it redials. */
export const playOffline = onVirtualNode(async (node, dice) => {
  const limits = { requestsMax: 2, watchesMax: 2, queueBytesMax: 3 };
  const client = tcpClientPort({ ...limits, cluster: 'c', servers: [addressOf('s1')] });
  client.request(requestOf({}), ignore);
  for (const isLast of [false, false, true]) {
    await node.sleep(1);
    const [queued, types]: [ForwardRequest[], string[]] = [[], []];
    const expected = dice.list(1, 8, () => {
      const request = requestOf({
        kind: dice.pick(['level5Command', 'watch']),
        bytes: drawBytes(dice, [1, 2]),
      });
      const hasRoom = queued.filter(({ kind }) => kind === request.kind).length < 2;
      if (hasRoom && sumOf(queued, (it) => it.bytes.length) <= 3) queued.push(request);
      client.request(request, ({ type }) => types.push(type));
      return 'notDone';
    });
    await node.sleep(1);
    same('the queue is bounded', expected.length - types.length, queued.length);
    if (isLast) client.close();
    await node.until('Progress', 'the queue empties', () => types.length >= expected.length, 5);
    same('an unsent request is not done', types, expected);
  }
});
