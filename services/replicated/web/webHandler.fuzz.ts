/**
 * Sends raw requests of several users to a web handler with tiny limits: reads, events with ids,
 * long polls, slow transfers, and requests with one defect.
 *
 * A model of the instances, the access rules and the open requests predicts each status and body,
 * and the moment at which each poll returns.
 */

import { RaftError } from '../../../actors/raftError.js';
import { type ReadOptions } from '../../../actors/server.js';
import { filledArray } from '../../../machines/basics/arrays.js';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../testSupport/runs/programChecks.js';
import {
  type HttpExchange,
  type ResponseHeaders,
  type WebRequest,
} from '../../platform/operations/http/httpExchange.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import { forbidsCreation } from '../model/state/instanceCommand.js';
import { replicate } from '../replicate.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { tallyChart } from '../testSupport/tallyMachine.fixture.js';
import { type Cursor } from './protocol.js';
import { HttpEndpoint } from './server/httpEndpoint.js';
import { createEndpoint } from './webHandler.js';

export interface RawRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly text?: string;
  /** The transfer that lasts until the connection is dropped. */
  readonly stalls?: 'body' | 'response';
}

/** A request in memory. It has a `status` once the handler has responded. */
export class MemoryExchange implements HttpExchange {
  readonly method: string;
  readonly request: WebRequest;
  status: number | undefined;
  headers: ResponseHeaders = {};
  text = '';
  readonly #raw: RawRequest;
  readonly #listeners: (() => void)[] = [];

  constructor(raw: RawRequest) {
    const headers: RawRequest['headers'] = { 'content-type': 'application/json', ...raw.headers };
    [this.#raw, this.method] = [raw, raw.method ?? 'POST'];
    this.request = { header: (name) => headers[name], raw };
  }

  async readBody(bytesMax: number): Promise<string | undefined> {
    if (this.#raw.stalls === 'body') await new Promise((_, reject) => this.onDisconnect(reject));
    return this.#raw.text!.length > bytesMax ? undefined : this.#raw.text;
  }

  async respond(status: number, headers: ResponseHeaders, body: Uint8Array): Promise<void> {
    [this.status, this.headers, this.text] = [status, headers, new TextDecoder().decode(body)];
    if (this.#raw.stalls === 'response')
      await new Promise<void>((resolve) => this.onDisconnect(resolve));
  }

  onDisconnect(listener: () => void): void {
    this.#listeners.push(listener);
  }

  disconnect(): void {
    for (const listener of this.#listeners.splice(0)) listener();
  }
}

const friend = 'https://friend.test';
const cursorsOf = (keys: string): object[] => keys.split('').map((key) => ({ machine: 'm', key }));
const poll = { op: 'poll', waitMs: 0, cursors: cursorsOf('a') };

/** By their status, changes of a valid request, and of its body. */
const defects: readonly (readonly [status: number, raw: RawRequest, fields?: object])[] = [
  [403, { headers: { user: '0', origin: 'https://other.test' } }],
  [403, { headers: {} }],
  [500, { headers: { user: '3' } }],
  [200, { method: 'OPTIONS', headers: { origin: friend } }],
  [405, { method: 'GET' }],
  [415, { headers: { 'content-type': 'text/plain' } }],
  [413, { headers: { 'content-length': '5001' } }],
  [413, { text: ' '.repeat(5_001) }],
  [413, {}, { ...poll, cursors: cursorsOf('abc') }],
  [403, {}, { start: { input: 'forbidden' } }],
  ...['{', '[]', 'null'].map((text) => [400, { text }] as const),
  ...[
    ...['op', 'machine', 'key', 'id', 'events', 'version', 'timeoutMs', 'start'].flatMap((name) => [
      { [name]: '' },
      { [name]: -1 },
    ]),
    ...[[], [1], cursorsOf('aa'), [{ machine: 'm', key: 'a', after: -1 }]].map((cursors) => ({
      ...poll,
      cursors,
    })),
    ...[0, 65].map((count) => ({ events: filledArray(count, { type: 'add' }) })),
    { id: 'x'.repeat(129) },
    { machine: 'x' },
    { start: { input: { $odd: 1 } } },
  ].map((fields) => [400, {}, fields] as const),
];

/** The forms of a user. Different numbers give different users. */
const userForms: readonly ((n: number) => unknown)[] = [
  (n) => n,
  BigInt,
  (n) => ({ id: `${n}${'x'.repeat(300)}` }),
  (n) => ({ id: { tenant: [n] } }),
  (n) => Uint8Array.of(n),
  (n) => ({ toString: () => `${n}` }),
];

const eventOutcomes: Readonly<Record<string, unknown>> = {
  add: true,
  other: false,
  bad: 'RAFT_APPLY_THREW',
  close: 'RAFT_FORBIDDEN',
  'xstate.stop': 'RAFT_BAD_REQUEST',
};

/** The reason for which the cluster rejects a whole request, and the code that the client gets. */
const outages = [
  [undefined, 'RAFT_TIMEOUT'],
  ['paused', 'RAFT_OVERLOADED'],
  ['threw', 'RAFT_APPLY_THREW'],
  ['unknownMachine', 'RAFT_HANDLER_THREW'],
] as const;

/** User 2 may not read an instance while it has an odd number of items. */
const mayRead = (user: number, count = 0): boolean => user !== 2 || count % 2 === 0;

interface OpenPoll {
  readonly exchange: MemoryExchange;
  readonly user: number;
  readonly endMs: number;
  readonly cursors: readonly Cursor[];
}

class WebUsers {
  readonly #dice: Dice;
  readonly #group: InstantGroup;
  readonly #endpoint: HttpEndpoint;
  readonly #polls = new Set<OpenPoll>();
  /** For each instance, its number of items after each change, as a local observer sees it. */
  readonly #changes = new Map<string, { version: number; count: number }[]>();
  readonly #counts = new Map<string, number>();
  readonly #typesById = new Map<string, readonly string[]>();
  readonly #explains: boolean;
  /** The error of all requests that need the leader. */
  #outage: RaftError | undefined;

  constructor(dice: Dice) {
    const machines = replicate({ m: tallyChart }, { create: { m: true } });
    [this.#dice, this.#group, this.#explains] = [dice, new InstantGroup(machines), dice.oneIn(2)];
    const users = [...[0, 1, 2].map(dice.pick(userForms)), { id: { check } }];
    for (const key of 'ab') {
      this.#group.send(key, 'other');
      this.#changes.set(key, []);
      this.#group.instances.observe('m', key, ({ version, state }) =>
        this.#changes.get(key)!.push({ version, count: Object(state!.context).items.length }),
      );
    }
    const { connection } = this.#group;
    const viaLeader = (method: 'execute' | 'query') => (request: never, options?: ReadOptions) =>
      this.#outage && options?.consistency !== 'local'
        ? Promise.reject(this.#outage)
        : connection[method](request, options);
    const faulty = { ...connection, execute: viaLeader('execute'), query: viaLeader('query') };
    this.#endpoint = createEndpoint(machines, faulty, {
      origins: [friend],
      limits: {
        requestsMax: 4,
        requestsPerUserMax: 2,
        actorsMax: 2,
        requestBytesMax: 5_000,
        bufferedBytesMax: 3_000,
        transferMs: 1,
      },
      identify: (request) => users[Number(request.header('user'))],
      authorize: async ({ user, key, action, event, input, find }) =>
        action === 'read'
          ? user !== users[2] || mayRead(2, (await find())?.context.items.length)
          : action === 'start'
            ? input !== 'forbidden' && !key.startsWith('unstartable')
            : event.type !== 'close',
      view: ({ key, snapshot }) => ({
        context: key === 'large' ? 'x'.repeat(3_000) : snapshot.context.items.length,
      }),
      explain: () => (this.#explains ? 'explained' : undefined),
      onError: () => {},
    });
  }

  async #post(user: number, body: object, raw: RawRequest = {}): Promise<MemoryExchange> {
    const headers = {
      user: `${user}`,
      'content-length': '5000',
      origin: this.#dice.pick([friend, undefined]),
    };
    const exchange = new MemoryExchange({
      headers,
      text: JSON.stringify({ machine: 'm', ...body }),
      ...raw,
    });
    void this.#endpoint.serve(exchange);
    await this.#group.clock.pass();
    check(
      !/secret|items|added/u.test(exchange.text),
      'a response reveals hidden data:',
      exchange.text,
    );
    if (exchange.status !== undefined)
      checkEqual(
        'whether the origin is allowed',
        'access-control-allow-origin' in exchange.headers,
        exchange.request.header('origin') === friend,
      );
    return exchange;
  }

  async step(): Promise<void> {
    const [dice, polls] = [this.#dice, [...this.#polls]];
    const [user, key] = [dice.pick([0, 1, 2, 2]), dice.pick(['a', 'b'])];
    if (polls.length === 4 || polls.filter((it) => it.user === user).length === 2) {
      checkEqual(
        'the status beyond a limit',
        (await this.#post(user, { op: 'read', key })).status,
        503,
      );
      polls[0]!.exchange.disconnect();
      this.#polls.delete(polls[0]!);
    } else
      await this[
        dice.pick(['read', 'send', 'send', 'poll', 'poll', 'poll', 'create', 'err', 'cut', 'stall'])
      ](user, key);
    await this.#group.clock.pass(dice.pick([0, 0, 0, 100, 11_000]));
    for (const it of this.#polls) this.#comparePoll(it);
    for (const [name, changes] of this.#changes)
      checkEqual(
        `the number of applied events of ${name}`,
        changes.at(-1)!.count,
        this.#counts.get(name) ?? 0,
      );
  }

  async read(user: number, key: string): Promise<void> {
    const [{ status, text }, count] = [
      await this.#post(user, { op: 'read', key }),
      this.#counts.get(key) ?? 0,
    ];
    const state = { status: 'active', value: 'open', tags: ['open'], context: count };
    checkEqual(
      'a read',
      [status, JSON.parse(text).state],
      mayRead(user, count) ? [200, state] : [403, undefined],
    );
  }

  async send(user: number, key: string): Promise<void> {
    const [dice, id] = [this.#dice, this.#dice.pick(['1', 'x'.repeat(128)])];
    const earlier = this.#typesById.get(`${user}${key}${id}`);
    const types = earlier ?? dice.subset(1, 5, Object.keys(eventOutcomes));
    const count = (this.#counts.get(key) ?? 0) + Number(!earlier && types.includes('add'));
    this.#typesById.set(`${user}${key}${id}`, types);
    this.#counts.set(key, count);
    const options = {
      omitsState: dice.oneIn(3),
      start: dice.pick([undefined, false, {}]),
      version: dice.pick([undefined, 0, 1]),
    };
    const { text } = await this.#post(user, {
      op: 'send',
      key,
      id,
      events: types.map((type) => ({ type, n: 7 })),
      ...options,
    });
    const { outcomes, state, created } = JSON.parse(text);
    checkEqual(
      'the outcomes',
      outcomes?.map((it: any) => it.handled ?? it.error.code),
      types.map((it) => eventOutcomes[it]),
    );
    const isProposed = options.start || types.some((it) => ['add', 'other', 'bad'].includes(it));
    checkEqual(
      'the state after events',
      [state?.context, created],
      [isProposed && !options.omitsState && mayRead(user, count) ? count : undefined, false],
    );
    if (!types.includes('bad')) return;
    const { reason, message } = outcomes[types.indexOf('bad')].error;
    checkEqual(
      'what a rejection tells',
      [reason === 'threw', message === 'explained'],
      [this.#explains || mayRead(user, count), this.#explains],
    );
  }

  /** An event creates an instance only if its user may start it. */
  async create(user: number): Promise<void> {
    const [dice, { store }] = [this.#dice, this.#group];
    const mayStart = dice.oneIn(2);
    const key = `${mayStart ? 'new' : 'unstartable'}${store.revision}`;
    const start = dice.pick([undefined, 'strict', false, 'strictExisting'] as const);
    const flags = { start, strict: dice.oneIn(2), isBrief: dice.oneIn(2) };
    const events = [{ type: 'add', n: 7 }];
    const { text } = await this.#post(user, { op: 'send', key, id: 'first', events, ...flags });
    checkEqual(
      'the result of a first event',
      [JSON.parse(text).outcomes[0].handled, this.#group.stateOf(key)?.context.items],
      mayStart && !forbidsCreation(start) ? [true, [7]] : [undefined, undefined],
    );
  }

  async poll(user: number): Promise<void> {
    const [dice, { store, clock }] = [this.#dice, this.#group];
    const cursors = dice.subset(1, 2, [...this.#changes]).map(([key, changes]) => {
      const after = dice.oneIn(4)
        ? dice.pick([undefined, ...changes])?.version
        : dice.between(changes.at(-1)!.version, store.revision + 1);
      return { machine: 'm', key, after };
    });
    const waitMs = dice.pick([0, 100, 60_000, 60_000]);
    const exchange = await this.#post(user, { op: 'poll', waitMs, cursors });
    const denied = cursors.findIndex(({ key }) => !mayRead(user, this.#counts.get(key)));
    if (denied >= 0)
      checkEqual(
        'a forbidden poll',
        JSON.parse(exchange.text).results[denied].error?.code,
        'RAFT_FORBIDDEN',
      );
    else
      this.#polls.add({
        exchange,
        user,
        cursors,
        endMs: clock.monotonicMs() + Math.min(waitMs, 25_000),
      });
  }

  #comparePoll(open: OpenPoll): void {
    const { exchange, user, cursors, endMs } = open;
    const unseen = cursors.map(({ key, after }) =>
      this.#changes
        .get(key)!
        .filter((it, n, all) => (after === undefined ? n === all.length - 1 : it.version > after)),
    );
    const isDue = unseen.flat().length > 0 || this.#group.clock.monotonicMs() >= endMs;
    checkEqual('the status of a poll', exchange.status, isDue ? 200 : undefined);
    if (!isDue) return;
    this.#polls.delete(open);
    for (const [n, { error, changes, after }] of JSON.parse(exchange.text).results.entries()) {
      const counts = unseen[n]!.filter(
        ({ version }, at) => at === 0 || error || version <= after,
      ).map(({ count }) => count);
      checkEqual(
        'the changes in a poll',
        error?.code ?? changes.map((it: any) => it.state.context),
        counts.every((it) => mayRead(user, it)) ? counts : 'RAFT_FORBIDDEN',
      );
    }
  }

  async err(user: number, key: string): Promise<void> {
    for (const [status, raw, fields] of this.#dice.subset(1, 4, defects)) {
      const exchange = await this.#post(
        user,
        { op: 'send', key, id: 'new', events: [{ type: 'add' }], ...fields },
        raw,
      );
      checkEqual(
        `the status for ${JSON.stringify([raw, fields]).slice(0, 200)}`,
        exchange.status,
        status,
      );
    }
  }

  /** Without its leader, a server fails all requests, also idle polls, so that clients move on. */
  async cut(_: number, key: string): Promise<void> {
    if (this.#polls.size > 0) return;
    const [reason, code] = this.#dice.pick(outages);
    this.#outage = reason
      ? decodeRejection({ error: 'secret', reason })
      : new RaftError(code, 'unknown', 'secret');
    const { text } = await this.#post(0, { op: 'send', key, id: 'cut', events: [{ type: 'add' }] });
    checkEqual(`the code for ${reason}`, JSON.parse(text).error?.code, code);
    const cursors = [
      { machine: 'm', key, after: this.#dice.pick([undefined, this.#group.store.revision]) },
    ];
    const exchange = await this.#post(0, { op: 'poll', waitMs: 1_000, cursors });
    await this.#group.clock.pass(1_000);
    check('error' in JSON.parse(exchange.text).results[0], 'a poll stays at a stale server');
    this.#outage = undefined;
  }

  /** A client that reads nothing fills the buffer, until its transfer times out. */
  async stall(user: number): Promise<void> {
    if (this.#polls.size > 0) return;
    const [read, stalls] = [{ op: 'read', key: 'large' }, this.#dice.pick(['body', 'response'])];
    this.#group.send('large', 'other');
    const exchanges = [await this.#post(user, read, { stalls }), await this.#post(user, read)];
    await this.#group.clock.pass(1);
    exchanges.push(await this.#post(user, read));
    checkEqual(
      `the statuses around a slow ${stalls}`,
      exchanges.map(({ status }) => status),
      stalls === 'body' ? [503, 200, 200] : [200, 503, 200],
    );
  }

  async close(): Promise<void> {
    this.#endpoint.close();
    const exchanges = [
      await this.#post(0, poll),
      ...[...this.#polls].map(({ exchange }) => exchange),
    ];
    check(
      exchanges.every(({ text }) => text.includes('RAFT_STOPPED')),
      'a request outlasts its handler',
    );
    checkEqual('the watches of a closed handler', this.#group.watchCount, 0);
  }
}

export async function playWebRequests(dice: Dice): Promise<void> {
  const users = new WebUsers(dice);
  for (let count = dice.between(5, 25); count > 0; count--) await users.step();
  await users.close();
}
