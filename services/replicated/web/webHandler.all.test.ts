/** Tests what clients may do and see, in virtual time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RaftError } from '../../../actors/raftError.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { boundMembers } from '../../platform/sharding/shardable/delegateMembers.js';
import { type JournalOptions, machines, openRules, write } from '../testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';
import { parseRequest } from './parseRequest.js';
import { createWebHandler } from './webHandler.js';

async function setUp(options: JournalOptions) {
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const web = new VirtualWeb([cluster], { ...options, clock: cluster.clock });
  const stored = machines.actor(cluster, 'journal', 'k');
  await cluster.settled(machines.actor(cluster, 'journal', 'other').start());
  const lines = async () => (await cluster.settled(stored.find()))?.context.lines;
  return { cluster, web, stored, lines, logic: web.client().actor('journal', 'k') };
}

const forbidden = { code: 'RAFT_FORBIDDEN', outcome: 'notDone' };
const identify: JournalOptions['identify'] = (request) => request.header('user');
const as = (user: string) => ({ headers: { user } });

class ObjectId {
  readonly #hex: string;

  constructor(hex: string) {
    this.#hex = hex;
  }

  toString(): string {
    return this.#hex;
  }
}

describe('the id of a user', () => {
  it.each<[string, (name: string) => unknown]>([
    ['a bigint', (name) => ({ id: BigInt(name) })],
    ['an object with toString', (name) => ({ id: new ObjectId(name) })],
    ['plain data', (name) => ({ id: { tenant: 'a', name } })],
    ['bytes that are no text', (name) => ({ id: Buffer.of(0x80 + Number(name)) })],
    ['a long string', (name) => name + 'x'.repeat(200)],
    ['the user itself, as a bigint', BigInt],
    ['the user itself, as an object', (name) => new ObjectId(name)],
  ])('separates event ids if it is %s', async (_, userOf) => {
    const options: JournalOptions = { identify: (request) => userOf(request.header('user')!) };
    const { cluster, web, lines } = await setUp({ ...openRules, ...options });
    for (const user of ['0', '1', '0']) {
      const logic = web.client(as(user)).actor('journal', 'k');
      await cluster.settled(logic.execute(write(user), { id: 'click' }));
    }
    expect(await lines()).toEqual(['0', '1']);
  });

  it('is refused if it cannot be told from others', async () => {
    const { cluster, web } = await setUp({ ...openRules, identify: () => ({ id: new WeakMap() }) });
    const { status } = await cluster.settled(
      web.post({ op: 'read', machine: 'journal', key: 'k' }),
    );
    expect([status, String(web.errors[0])]).toEqual([500, expect.stringContaining('unusable id')]);
  });
});

describe('access', () => {
  it.each([
    ['is missing', {}],
    ['returns something other than true', { authorize: () => 'yes' as never }],
    ['is not reached by an unknown user', { ...openRules, identify }],
  ])('is refused if authorize %s', async (_, options) => {
    const { cluster, logic, lines } = await setUp(options);
    await expect(cluster.settled(logic.read())).rejects.toMatchObject(forbidden);
    await expect(cluster.settled(logic.start())).rejects.toMatchObject(forbidden);
    await expect(cluster.settled(logic.execute(write('a')))).rejects.toMatchObject(forbidden);
    const { errors } = observe(logic);
    expect(await cluster.eventually(() => errors[0])).toMatchObject(forbidden);
    expect(await lines()).toBeUndefined();
  });

  it('is decided for each event of a burst', async () => {
    const authorize: JournalOptions['authorize'] = ({ event }) => event?.type !== 'close';
    const { cluster, logic, lines } = await setUp({ ...openRules, authorize });
    const { actor, emitted } = observe(logic);
    for (const event of [write('a'), { type: 'close' } as const, write('b')]) actor.send(event);
    await cluster.eventually(() => emitted.length === 3);
    expect(await lines()).toEqual(['a', 'b']);
    const rejected = emitted.filter(({ type }) => type === '@rejected');
    expect(rejected).toMatchObject([{ event: { type: 'close' }, error: forbidden }]);
  });

  it('can depend on the state, and an actor with input then starts its instance', async () => {
    const authorize: JournalOptions['authorize'] = async ({ action, user, input, find }) =>
      user === (action === 'start' ? input.owner : (await find())?.context.owner);
    const { cluster, web } = await setUp({ ...openRules, identify, authorize });
    const ann = observe(web.client(as('ann')).actor('journal', 'k'), { owner: 'ann' });
    ann.actor.send(write('a'));
    await cluster.eventually(() => ann.actor.getSnapshot().context.lines?.length === 1);
    expect(ann.emitted).toEqual([{ type: 'written', line: 'a' }]);
    const bob = observe(web.client(as('bob')).actor('journal', 'k'), { owner: 'bob' });
    expect(await cluster.eventually(() => bob.errors[0])).toMatchObject(forbidden);
    expect(bob.actor.getSnapshot().context).toEqual({});
  });

  it('that depends on the state does not extend to an earlier instance of the key', async () => {
    const authorize: JournalOptions['authorize'] = async ({ find }) =>
      (await find())?.context.owner !== 'ann';
    const { cluster, web, stored } = await setUp({ ...openRules, authorize });
    await cluster.settled(stored.start({ input: { owner: 'ann' } }));
    await cluster.settled(stored.execute(write('confidential')));
    await cluster.settled(stored.forget());
    await cluster.advance(500);
    const cursors = [{ machine: 'journal', key: 'k', after: 0 }];
    const { body } = await cluster.settled(web.post({ op: 'poll', waitMs: 0, cursors }));
    expect(body).toMatchObject({ results: [{ error: forbidden }] });
  });

  it('ends before the next change when it is revoked during a poll', async () => {
    let isAllowed = true;
    const { cluster, web, logic, stored } = await setUp({
      ...openRules,
      authorize: () => isAllowed,
    });
    const { errors } = observe(logic);
    await cluster.advance(500);
    isAllowed = false;
    await cluster.settled(stored.execute(write('confidential')));
    expect(await cluster.eventually(() => errors[0])).toMatchObject(forbidden);
    expect(web.responses.join()).not.toContain('confidential');
  });

  it('to send does not include access to read', async () => {
    const authorize: JournalOptions['authorize'] = ({ action }) => action !== 'read';
    const { cluster, web, logic } = await setUp({ ...openRules, authorize });
    const { snapshot, handled } = await cluster.settled(logic.execute(write('confidential')));
    expect([snapshot.exists, handled]).toEqual([undefined, true]);
    expect(web.responses.join()).not.toMatch(/confidential|open/u);
  });

  it('keeps the ids of users and of server code apart', async () => {
    const { cluster, web, stored, lines } = await setUp({ ...openRules, identify });
    for (const user of ['ann', 'bob', 'ann']) {
      const logic = web.client(as(user)).actor('journal', 'k');
      await cluster.settled(logic.execute(write(user), { id: '1' }));
    }
    await cluster.settled(stored.execute(write('server'), { id: '1' }));
    expect(await lines()).toEqual(['ann', 'bob', 'server']);
  });
});

describe('a client sees', () => {
  it.each(['close', 'break'] as const)('nothing that is not granted, up to %s', async (type) => {
    const { cluster, web, logic } = await setUp({ authorize: () => true });
    const { actor, emitted } = observe(logic);
    await cluster.settled(logic.execute(write('secret line')));
    await cluster.settled(logic.execute({ type: 'spawn' }));
    await expect(cluster.settled(logic.execute({ type: 'throw' }))).rejects.toMatchObject({
      code: 'RAFT_APPLY_THREW',
      message: 'journal/k rejected the event',
    });
    actor.send({ type });
    await cluster.eventually(() => actor.getSnapshot().status !== 'active');
    await expect(cluster.settled(logic.execute(write('late')))).rejects.toThrow('rejected');
    const { status, context } = await cluster.settled(logic.read());
    expect([status, context, emitted]).toEqual([type === 'close' ? 'done' : 'error', {}, []]);
    expect(web.responses.join()).not.toContain('secret');
  });

  it('only the id of a child in the context', async () => {
    const view: JournalOptions['view'] = ({ snapshot }) => ({ context: [snapshot.context.child] });
    const { cluster, logic } = await setUp({ ...openRules, view });
    const { snapshot } = await cluster.settled(logic.execute({ type: 'spawn' }));
    expect(snapshot.context).toEqual([{ id: 'vault' }]);
  });

  it('what view, emitted and explain return', async () => {
    const { cluster, logic } = await setUp({
      ...openRules,
      view: ({ snapshot }) => ({ context: { at: new Date(5) }, output: snapshot.output }),
      explain: ({ message }) => message.toUpperCase(),
    });
    const { actor, emitted } = observe(logic);
    for (const type of ['write', 'throw', 'close'] as const)
      actor.send({ type, line: 'a' } as never);
    await cluster.eventually(() => actor.getSnapshot().status === 'done');
    expect(actor.getSnapshot()).toMatchObject({
      context: { at: new Date(5) },
      output: 'secret output',
    });
    expect(emitted).toContainEqual({ type: 'written', line: 'a' });
    expect(emitted.find(({ error }) => error)?.['error'].message).toContain('SECRET OF AN ERROR');
  });

  it.each<JournalOptions>([
    { authorize: () => Promise.reject(new Error('secret')) },
    { view: ({ snapshot }) => snapshot.context as never },
    { view: (async () => ({ context: {} })) as never },
  ])('no error of the app, which goes to onError', async (options) => {
    const { cluster, web, logic, stored } = await setUp({ ...openRules, ...options });
    await cluster.settled(stored.start());
    const reading = cluster.settled(logic.read({ timeoutMs: 200 }));
    await expect(reading).rejects.toThrow('the handler threw an error');
    expect(web.errors[0]).toBeInstanceOf(Error);
    expect(web.responses.join()).not.toContain('secret');
  });
});

describe('the handler', () => {
  const address = { machine: 'journal', key: 'k' };
  const send = { op: 'send', ...address, id: 'x', events: [write('b')] };

  it('accepts no internal command', async () => {
    const { cluster, web, stored, lines } = await setUp(openRules);
    await cluster.settled(stored.execute(write('a')));
    for (const body of [{ ...address }, { op: 'forget', ...address }]) {
      expect((await cluster.settled(web.post({ ...body, duty: 'forget' }))).status).toBe(400);
    }
    await cluster.settled(web.post({ ...send, duty: 'forget', release: 9 }));
    expect(await lines()).toEqual(['a', 'b']);
  });

  it('accepts no internal or malformed event', async () => {
    const { cluster, web, lines } = await setUp(openRules);
    const types = ['xstate.after.86400000.(machine).open', 'xstate.done.actor.x', 'xstate.stop'];
    const events = [
      ...[...types, 'xstate.error.actor.x', '*', '@rejected', '', 7].map((type) => ({ type })),
      { $object: { type: 'xstate.init' } },
      { type: 'write', line: { $actor: 'x' } },
      { duty: 'forget' },
      null,
    ];
    const { body } = await cluster.settled(web.post({ ...send, events }));
    expect(body.outcomes).toMatchObject(
      events.map(() => ({ error: { code: 'RAFT_BAD_REQUEST' } })),
    );
    expect(await lines()).toBeUndefined();
  });

  it('names what is wrong with a request', async () => {
    const { cluster, web } = await setUp(openRules);
    const poll = { op: 'poll', waitMs: 0 };
    const cases: readonly (readonly [unknown, string])[] = [
      [null, 'the body must be an object'],
      [{ ...send, machine: 'constructor' }, 'there is no machine constructor'],
      [{ ...send, key: '' }, 'key must be a string'],
      [{ ...send, id: 'x'.repeat(129) }, 'id must be a string'],
      [{ ...send, events: Array.from({ length: 65 }, () => write('a')) }, 'events must be a list'],
      [{ ...poll, cursors: [{ ...address, after: -1 }] }, 'after must be an integer'],
      [{ ...poll, cursors: [address, address] }, 'distinct instances'],
    ];
    for (const [request, message] of cases) {
      const { status, body } = await cluster.settled(web.post(request));
      expect([status, body.error.message]).toEqual([400, expect.stringContaining(message)]);
    }
  });

  it('fails only the actors beyond actorsMax', async () => {
    const { cluster, web } = await setUp({ ...openRules, limits: { actorsMax: 2 } });
    const client = web.client();
    const all = ['a', 'b', 'c'].map((key) => observe(client.actor('journal', key)));
    await cluster.eventually(() => client.getStatus() === 'connected');
    expect(all.map(({ errors }) => errors)).toMatchObject([[], [], [{ code: 'RAFT_TOO_LARGE' }]]);
  });

  it('spreads many large states over several responses', async () => {
    const { cluster, web } = await setUp({ ...openRules, limits: { responseBytesMax: 2_000 } });
    const keys = Array.from({ length: 6 }, (_, index) => `k${index}`);
    const fill = (key: string) =>
      machines.actor(cluster, 'journal', key).execute(write('x'.repeat(1_500)));
    await cluster.settled(Promise.all(keys.map(fill)));
    const client = web.client();
    const all = keys.map((key) => observe(client.actor('journal', key)));
    await cluster.eventually(() => all.every(({ actor }) => actor.getSnapshot().exists));
    expect(web.responses.filter(({ length }) => length > 4_000)).toEqual([]);
  });

  it('rejects invalid options', async () => {
    const { cluster } = await setUp({});
    const create = (options: JournalOptions) => () => createWebHandler(machines, cluster, options);
    expect(create({ origins: ['*'] })).toThrow('origins: * is not an origin');
    expect(create({ origins: ['https://a.example/'] })).toThrow('is not an origin');
    expect(create({ limits: { requestsMax: 0 } })).toThrow('limits.requestsMax: 0');
  });
});

describe('an open poll', () => {
  it.each(['its actor stops', 'the handler closes'])('ends when %s', async (cause) => {
    const { cluster, web, logic } = await setUp(openRules);
    const { actor } = observe(logic);
    await cluster.advance(500);
    expect(web.openRequestCount).toBe(1);
    if (cause === 'its actor stops') actor.stop();
    else web.endpoints.get('a')!.close();
    await cluster.advance(100);
    expect(web.openRequestCount).toBe(0);
  });

  it.each(['requestsMax', 'requestsPerUserMax'])('counts against %s', async (limit) => {
    const { cluster, web, logic, lines } = await setUp({
      ...openRules,
      identify: () => 'ann',
      limits: { [limit]: 1 },
    });
    observe(logic);
    await cluster.advance(500);
    const { body } = await cluster.settled(web.post(sendOf([write('a')])));
    expect(body.error).toMatchObject({ code: 'RAFT_OVERLOADED', outcome: 'notDone' });
    expect(await lines()).toBeUndefined();
  });
});

const sendOf = (events: readonly object[]) => ({
  op: 'send',
  machine: 'journal',
  key: 'k',
  id: 'x',
  events,
});

describe('an event', () => {
  it('that is nested too deeply to be stored is refused alone', async () => {
    const { cluster, web, lines } = await setUp(openRules);
    const deep = JSON.parse('['.repeat(150) + ']'.repeat(150));
    const { body } = await cluster.settled(web.post(sendOf([write(deep), write('a')])));
    expect(body.outcomes).toMatchObject([
      { error: { code: 'RAFT_BAD_REQUEST' } },
      { handled: true },
    ]);
    expect(await lines()).toEqual(['a']);
  });

  it('has an unknown outcome if its id was used for other events', async () => {
    const { cluster, web, lines } = await setUp(openRules);
    await cluster.settled(web.post(sendOf([write('a')])));
    const { body } = await cluster.settled(web.post(sendOf([write('b'), write('c')])));
    const unknown = { error: { outcome: 'unknown' } };
    expect(body.outcomes).toMatchObject([unknown, unknown]);
    expect(await lines()).toEqual(['a']);
  });

  it('is reported as rejected if it cannot be encoded, or its request is refused', async () => {
    const { cluster, logic } = await setUp({ ...openRules, limits: { requestBytesMax: 500 } });
    const { actor, emitted } = observe(logic);
    const events = [write(Symbol('odd') as never), write('x'.repeat(500))];
    for (const event of events) actor.send(event);
    await cluster.advance(500);
    expect(emitted).toMatchObject(events.map((event) => ({ type: '@rejected', event })));
  });

  it('is not sent if its signal has aborted', async () => {
    const { cluster, web, logic } = await setUp(openRules);
    const signal = AbortSignal.abort(new Error('cancelled'));
    await expect(cluster.settled(logic.execute(write('a'), { signal }))).rejects.toThrow(
      'cancelled',
    );
    expect(web.requests).toEqual([]);
  });

  it('has an unknown outcome if its client closes before the response', async () => {
    const { cluster, web } = await setUp(openRules);
    const client = web.client();
    web.fateOf = () => 'silent';
    const executing = client.actor('journal', 'k').execute(write('a'));
    await cluster.advance(200);
    client.close();
    await expect(executing).rejects.toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' });
  });

  it('is not resent by a device that has slept for longer than ids are kept', async () => {
    const { cluster, web } = await setUp(openRules);
    const wallMs = () => cluster.clock.wallMs() + web.requests.length * 86_400_000;
    const client = web.client({ clock: { ...boundMembers(cluster.clock), wallMs } });
    web.fateOf = () => 'reset';
    const executing = cluster.settled(client.actor('journal', 'k').execute(write('a')));
    await expect(executing).rejects.toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' });
    expect(web.requests).toHaveLength(1);
  });
});

it('a client gets only the name and message of an error in a view', async () => {
  const error = Object.assign(new Error('no'), { pin: 'secret' });
  const { cluster, logic } = await setUp({ ...openRules, view: () => ({ context: { error } }) });
  const { snapshot } = await cluster.settled(logic.start());
  expect(snapshot.context).toEqual({ error: { name: 'Error', message: 'no' } });
});

it('a body that is not JSON is a bad request', () => {
  expect(() => parseRequest('{')).toThrow('the body is not JSON');
});

it.each([
  ['send', 'notDone', undefined],
  ['read', 'unknown', ['a']],
])('an error while a %s is authorized gives the outcome %s', async (failing, outcome, expected) => {
  const authorize: JournalOptions['authorize'] = ({ action }) =>
    action !== failing || Promise.reject(new RaftError('RAFT_TIMEOUT', 'notDone', 'late'));
  const { cluster, web, lines } = await setUp({ ...openRules, authorize });
  const { body } = await cluster.settled(web.post(sendOf([write('a')])));
  expect([body.error.outcome, await lines()]).toEqual([outcome, expected]);
});

it('a rejection that arrives as text is not passed on', async () => {
  const [message, code] = ['secret', 'RAFT_APPLY_THREW'];
  const { cluster, web } = await setUp(openRules);
  vi.spyOn(cluster, 'execute').mockRejectedValue(
    new RaftError('RAFT_APPLY_THREW', 'done', message),
  );
  const { body } = await cluster.settled(web.post(sendOf([write('a')])));
  expect(body.error).toMatchObject({ code, message: expect.not.stringContaining('secret') });
});

it('a poll reports the failure of its watch', async () => {
  const { cluster, web } = await setUp(openRules);
  vi.spyOn(cluster, 'watch').mockRejectedValue(new RaftError('RAFT_STOPPED', 'notDone', 'stopped'));
  observe(web.client().actor('journal', 'k'));
  await cluster.advance(500);
  expect(web.responses.join()).toContain('RAFT_STOPPED');
});

it('an async emitted() is reported, and shows no event', async () => {
  const { cluster, web, logic, stored } = await setUp({
    ...openRules,
    emitted: (async ({ event }: any) => event) as never,
  });
  const { emitted } = observe(logic);
  await cluster.advance(200);
  await cluster.settled(stored.execute(write('a')));
  await cluster.advance(200);
  expect([emitted, String(web.errors[0])]).toEqual([
    [],
    expect.stringContaining('must not be async'),
  ]);
});

it('an actor of a closed client fails', async () => {
  const { cluster, web } = await setUp(openRules);
  const client = web.client();
  client.close();
  const { errors } = observe(client.actor('journal', 'k'));
  expect(await cluster.eventually(() => errors[0])).toMatchObject({ code: 'RAFT_STOPPED' });
});

it('a finished call leaves no listener on its signal', async () => {
  const { cluster, logic } = await setUp(openRules);
  const { signal } = new AbortController();
  const [add, remove] = [
    vi.spyOn(signal, 'addEventListener'),
    vi.spyOn(signal, 'removeEventListener'),
  ];
  await cluster.settled(logic.read({ signal }));
  expect([add.mock.calls.length, remove.mock.calls.length]).toEqual([1, 1]);
});

it('a start whose input the machine rejects fails at once, with its explanation', async () => {
  const { cluster, web, logic, lines } = await setUp({ ...openRules, explain: () => 'bad input' });
  await expect(cluster.settled(logic.start({ input: null as never }))).rejects.toMatchObject({
    code: 'RAFT_APPLY_THREW',
    outcome: 'notDone',
    message: 'bad input',
  });
  expect([web.requests.length, web.errors, await lines()]).toEqual([1, [], undefined]);
});

it('a start under backpressure is retried', async () => {
  const { cluster, web, logic } = await setUp(openRules);
  const full = new RaftError(
    'RAFT_APPLY_THREW',
    'done',
    'the limit of 9 pending timers is reached',
  );
  vi.spyOn(cluster, 'execute').mockRejectedValueOnce(full);
  expect([(await cluster.settled(logic.start())).created, web.errors]).toEqual([true, []]);
  expect(web.responses[0]).toContain('RAFT_OVERLOADED');
});

it('a start is retried while the servers lack its machine', async () => {
  const { cluster, web, logic } = await setUp(openRules);
  const execute = cluster.execute.bind(cluster);
  vi.spyOn(cluster, 'execute').mockImplementationOnce((command) =>
    execute({ ...(command as object), machine: 'later' } as never),
  );
  expect((await cluster.settled(logic.start())).created).toBe(true);
  expect(web.errors.map(String)).toEqual([expect.stringContaining('there is no machine later')]);
});

it.each([600, 2_000, 9_000])(
  'an overloaded cluster refuses a call of %i ms in time',
  async (timeoutMs) => {
    const { cluster, logic } = await setUp(openRules);
    const refusal = new RaftError('RAFT_OVERLOADED', 'notDone', 'the leader is overloaded');
    vi.spyOn(cluster, 'execute').mockImplementation(
      (_command, options) =>
        new Promise((_, reject) => {
          cluster.clock.schedule(options?.timeoutMs ?? 5_000, () => reject(refusal));
        }),
    );
    await expect(cluster.settled(logic.execute(write('a'), { timeoutMs }))).rejects.toMatchObject({
      code: 'RAFT_TIMEOUT',
      outcome: 'notDone',
    });
  },
);
