import { describe, expect, it, vi } from 'vitest';
import { RaftError } from '../../../actors/raftError.js';
import { slow } from '../../../testSupport/sampling.js';
import { clipEvent } from '../reads/listing/instanceSummary.js';
import { TroubledOrders } from '../testSupport/troubledOrders.fixture.js';
import { actorAdmin } from './createActorAdmin.js';

const machine = 'order';

/** Order `a` is open, `b` paused, `c` retrying, `d` and `e` have failed, and `f` is final. */
async function createOrders() {
  const orders = new TroubledOrders();
  const types = { a: 'other', b: 'other', c: 'pay', d: 'delay', e: 'delay', f: 'close' };
  for (const [key, type] of Object.entries(types)) orders.send(key, type);
  await orders.admin.pause({ machine, key: 'b' });
  orders.failLastAttempt();
  orders.tick(5);
  return orders;
}

const keysOf = ({ instances }: { readonly instances: readonly { readonly key: string }[] }) =>
  instances.map(({ key }) => key).join('');

describe('machines', () => {
  it('counts the instances by state and condition, also after a restore', async () => {
    const [order, offer] = (await (await createOrders()).restarted().admin.machines()).machines;
    expect(order).toMatchObject({
      total: 6,
      byState: { open: 2, paying: 1, 'paying.card': 1, late: 2, closed: 1 },
      byCondition: { failed: 2, retrying: 1, paused: 1, normal: 2 },
    });
    expect(order!.troubledByState).toEqual({ late: 2, paying: 1, 'paying.card': 1 });
    expect(offer).toMatchObject({ total: 0, chart: { states: [{ path: 'idle' }] } });
  });
});

describe('list', () => {
  it('has failed and retrying instances first, with pages of any length', async () => {
    const { admin } = await createOrders();
    for (const limit of [1, 2, 3, 6]) {
      const pages: string[] = [];
      let cursor: string | undefined;
      do {
        const page = await admin.list({ limit, cursor });
        pages.push(keysOf(page));
        ({ cursor } = page);
      } while (cursor !== undefined);
      expect([pages.join(''), pages.length]).toEqual(['decbaf', 6 / limit]);
    }
  });

  it('filters, and names the errors', async () => {
    const { admin } = await createOrders();
    expect(keysOf(await admin.list({ machine, state: 'open' }))).toBe('ba');
    expect(keysOf(await admin.list({ status: 'done' }))).toBe('f');
    expect((await admin.list({ condition: 'failed', prefix: 'e' })).instances).toMatchObject([
      { key: 'e', status: 'error', value: 'late', error: 'the order has no plan' },
    ]);
    expect((await admin.list({ state: 'paying.card' })).instances).toMatchObject([
      { key: 'c', condition: 'retrying', error: 'the card was declined' },
    ]);
  });
});

describe('describe', () => {
  it('shows children, and an activity with its attempt, last error and next retry', async () => {
    const orders = await createOrders();
    const { children, activities } = await orders.describe('c');
    expect(children).toEqual([
      { path: 'packer', source: 'packer', status: 'active', value: 'idle', context: { boxes: 1 } },
    ]);
    const lastError = { name: 'Error', message: 'the card was declined', code: 'DECLINED' };
    const charge = { source: 'charge', input: 7, phase: 'backoff', attempt: 1, failures: 1 };
    expect(activities).toMatchObject([{ ...charge, lastError, nextRetryAtMs: 60_000 }]);
    expect(activities[0]!.lastError!.stack).toContain('declineCard');
    expect((await orders.restarted().describe('c')).activities[0]!.lastError).toEqual(lastError);
  });

  it('shows timers, and where a failed instance threw', async () => {
    const orders = await createOrders();
    orders.send('a', 'reserve');
    expect((await orders.describe('a')).timers).toEqual([
      { dueAtMs: 1_005, event: { type: 'xstate.after.1000.order.reserved' } },
    ]);
    expect((await orders.describe('d')).failure).toEqual({
      name: 'TypeError',
      message: 'the order has no plan',
      stack: expect.stringContaining('computeLateFee'),
      event: { type: 'xstate.after.1.order.late' },
    });
    expect(await orders.describe('missing')).toBeNull();
  });

  it('has the stack again after a restore, once a retry has failed', async () => {
    const orders = (await createOrders()).restarted();
    expect((await orders.describe('d')).failure!.stack).toBeUndefined();
    await orders.admin.retry({ machine, key: 'd' });
    expect((await orders.describe('d')).failure!.stack).toContain('computeLateFee');
  });

  it('shows a returned message that waits for a failed instance', async () => {
    const orders = await createOrders();
    orders.send('a', 'tell', { to: 'b', event: { type: 'crash' } });
    orders.send('a', 'delay');
    orders.tick(10);
    await orders.admin.resume({ machine, key: 'b' });
    expect((await orders.describe('a')).messages).toMatchObject([
      { event: { type: '@undelivered', key: 'b', reason: 'threw' } },
    ]);
  });
});

describe('a repair', () => {
  it('starts the next attempt at once, under the same id', async () => {
    const { admin, attempts } = await createOrders();
    await admin.retry({ machine, key: 'c' });
    expect(attempts.map(({ call }) => call.attempt)).toEqual([1, 2]);
    expect(attempts[1]!.call.id).toBe(attempts[0]!.call.id);
  });

  it('reports an outcome for each instance to which it applies', async () => {
    const { admin } = await createOrders();
    expect((await admin.retry({ where: { machine } })).instances).toMatchObject([
      { key: 'c', outcome: 'done' },
      { key: 'd', outcome: 'rejected', reason: 'the order has no plan' },
      { key: 'e', outcome: 'rejected' },
    ]);
    expect((await admin.retry({ machine, key: 'a' })).instances).toMatchObject([
      { outcome: 'skipped', reason: 'it has not failed and is not retrying' },
    ]);
  });

  it('selects the same instances in a dry run, which appends nothing to the log', async () => {
    for (const operation of ['send', 'retry', 'pause', 'resume', 'forget'] as const) {
      const { admin, log } = await createOrders();
      const fields = { ...(operation === 'send' && { event: { type: 'other' } }) } as never;
      const run = (request: object) => admin[operation]({ ...request, ...(fields as {}) } as never);
      const { index } = log;
      const plan = await run({ where: { machine }, dryRun: true });
      const singles = await Promise.all(
        'abcdef'.split('').map((key) => run({ machine, key, dryRun: true })),
      );
      expect(log.index).toBe(index);
      const planned = singles
        .flatMap((it) => it.instances)
        .filter((it) => it.outcome === 'planned');
      expect(planned).toEqual(plan.instances);
      expect(keysOf(await run({ where: { machine } }))).toBe(keysOf(plan));
      expect(keysOf(plan)).not.toBe('');
    }
  });

  it('skips an instance that stops matching before its command is applied', async () => {
    const orders = await createOrders();
    orders.beforeCommand = () => orders.send('a', 'reserve');
    const { instances } = await orders.admin.forget({ where: { machine, state: 'open' } });
    expect(instances).toMatchObject([
      { key: 'a', outcome: 'skipped', value: 'reserved' },
      { key: 'b', outcome: 'done' },
    ]);
    expect(keysOf(await orders.admin.list())).toBe('decaf');
  });

  it('sends an event with an id once, and creates only an instance that it names', async () => {
    const orders = await createOrders();
    const note = { event: { type: 'note', text: 'hello' }, id: 'greeting' };
    await orders.admin.send({ machine, key: 'g', ...note });
    const { instances } = await orders.admin.send({ where: { machine, state: 'open' }, ...note });
    expect(instances.map(({ key, outcome }) => `${key} ${outcome}`)).toEqual([
      'a done',
      'g skipped',
    ]);
    expect((await orders.describe('g')).context).toEqual({ notes: ['hello'] });
  });

  it('continues at its cursor, and gives up if the cluster does not respond', slow, async () => {
    const orders = new TroubledOrders();
    for (let key = 1_000; key < 1_200; key++) orders.send(String(key), 'other');
    const where = { machine };
    const first = await orders.admin.pause({ where, limit: 150 });
    const second = await orders.admin.pause({ where, limit: 150, cursor: first.cursor });
    expect([first, second].map(({ instances }) => instances.length)).toEqual([150, 50]);
    expect(second.cursor).toBeUndefined();
    orders.beforeCommand = () => {
      throw new RaftError('RAFT_TIMEOUT', 'unknown', 'no leader');
    };
    const { instances, isAborted } = await orders.admin.resume({ where });
    expect([instances.length, instances[0]!.outcome, isAborted]).toEqual([64, 'unknown', true]);
  });
});

describe('a request', () => {
  it('names a renamed machine as its code does', async () => {
    const orders = new TroubledOrders({ storedAs: { order: 'purchase' } });
    const instance = { machine, key: 'a' };
    const sent = await orders.admin.send({ ...instance, event: { type: 'pay' } });
    orders.failLastAttempt();
    const paused = await orders.admin.pause({ where: { machine } });
    const listed = await orders.admin.list({ machine });
    for (const { instances } of [sent, paused, listed]) expect(instances).toMatchObject([instance]);
    expect([await orders.describe('a'), ...orders.warnings]).toMatchObject([instance, instance]);
    expect(await orders.history('a')).toHaveLength(4);
    expect((await orders.admin.machines()).machines[0]).toMatchObject({ name: machine, total: 1 });
  });

  it.each([
    ['forget', { where: { machine, stat: 'open' } }, 'has no option "stat"'],
    ['forget', { where: { machine, prefix: '' } }, 'must not be empty'],
    ['forget', { where: { machine, state: {} } }, 'must not be empty'],
    ['forget', { where: {} }, 'must name a machine'],
    ['forget', { where: { machine }, key: 'a' }, 'has no option "key"'],
    ['forget', { machine, key: 'a', dryrun: true }, 'has no option "dryrun"'],
    ['forget', { machine }, 'a key must be'],
    ['pause', null, 'expected an object'],
    ['send', { machine, key: 'a' }, 'an event must be'],
    ['send', { machine, key: 'a', event: { type: 'xstate.stop' } }, 'is reserved'],
    ['list', { condition: 'stuck' }, 'condition: stuck'],
    ['list', { cursor: 'order/a' }, 'cursor must come'],
    ['list', { limit: 1_001 }, 'limit: 1001'],
    ['describe', { machine: 'lamp', key: 'a' }, 'there is no machine lamp'],
  ] as const)('is invalid: %s %j', async (operation, request, message) => {
    const result = new TroubledOrders().admin[operation](request as never);
    await expect(result).rejects.toThrow(message);
    await expect(result).rejects.toBeInstanceOf(RangeError);
  });
});

it('a dump continues with the next group', async () => {
  const groups = ['a', 'b'].map((key) => {
    const orders = new TroubledOrders();
    orders.send(key, 'other');
    return orders.connection;
  });
  const admin = actorAdmin({ ...groups[0]!, connections: () => groups });
  const first = await admin.dump();
  const second = await admin.dump({ cursor: first.cursor! });
  expect([first.lines, second.lines, second.cursor]).toEqual([
    [expect.stringContaining('order/a')],
    [expect.stringContaining('order/b')],
    undefined,
  ]);
});

it('a start that times out has an unknown outcome', async () => {
  const execute = () => Promise.reject(new RaftError('RAFT_TIMEOUT', 'unknown', 'late'));
  const admin = actorAdmin({ ...new TroubledOrders().connection, execute });
  expect((await admin.start({ machine, key: 'a' })).instances).toMatchObject([
    { outcome: 'unknown' },
  ]);
});

it('a dry run plans only events for a missing instance, and bad options do nothing', async () => {
  const { admin } = await createOrders();
  const missing = { machine, key: 'z', dryRun: true };
  expect([
    await admin.send({ ...missing, event: { type: 'pay' } }),
    await admin.forget(missing),
  ]).toMatchObject(['planned', 'skipped'].map((outcome) => ({ instances: [{ outcome }] })));
  await expect(admin.forget({ machine, key: 'a', dryRun: '' as never })).rejects.toThrow('dryRun');
  for (const method of ['dump', 'list'] as const)
    await expect(admin[method]({ cursor: '7:0' })).rejects.toThrow('cursor');
  for (const method of ['dump', 'list', 'start', 'forget'] as const)
    await expect(admin[method]({ dryrun: true, machine, key: 'a' } as never)).rejects.toThrow(
      'dryrun',
    );
  await expect(admin.forget({ where: { machine, statee: 'late' } } as never)).rejects.toThrow(
    'statee',
  );
  await expect(admin.forget({ where: { machine }, limit: 0 })).rejects.toThrow('limit');
  expect((await admin.list()).instances).toHaveLength(6);
});

it('an event is sent only with a valid id and cursor', async () => {
  const { admin } = await createOrders();
  const request = { where: { machine }, event: { type: 'pay' } };
  for (const id of ['', 1, 'x'.repeat(10_000)])
    await expect(admin.send({ ...request, id } as never)).rejects.toThrow('an id must be');
  await expect(admin.send({ ...request, cursor: 1 } as never)).rejects.toThrow('previous page');
});

it('an operator sees an event whole up to the limit, and beyond it only its type', () => {
  const event = { type: 'pay', items: [1, null, { name: 'x' }] };
  const { length } = JSON.stringify(event);
  expect([length, length - 1, 3].map((max) => clipEvent(event, max))).toEqual([
    event,
    { type: 'pay' },
    { type: 'pay' },
  ]);
});

describe('over a connection', () => {
  const [a, event] = [{ machine, key: 'a' }, { type: 'other' }];

  /** `edit` changes the responses to queries. */
  function adminWith(edit: (response: any, request: any) => unknown, fields: object = {}) {
    const orders = new TroubledOrders();
    orders.send('a', 'other');
    const query = async (request: never) => edit(await orders.connection.query(request), request);
    return actorAdmin({ ...orders.connection, query, ...fields });
  }

  it('workers are listed by their ids', async () => {
    const inspected = ['b', 'c', 'a'].map((id) => ({ id, running: 0 }));
    const admin = adminWith((it, { inspect }) => (inspect === 'workers' ? { inspected } : it));
    expect((await admin.machines()).workers!.map(({ id }) => id)).toEqual(['a', 'b', 'c']);
  });

  it('a dump continues at the page that its group has named', async () => {
    const admin = adminWith((_, { page }) => ({ inspected: { lines: [page], cursor: '7' } }));
    expect((await admin.dump({ cursor: (await admin.dump()).cursor! })).lines).toEqual([7]);
  });

  it('an event carries the active version, and an id of up to 256 characters', async () => {
    const [execute, id] = [vi.fn(), 'x'.repeat(256)];
    await adminWith(Object, { execute }).send({ ...a, event, id });
    expect(execute.mock.lastCall![0]).toMatchObject({ release: 1, id });
  });

  it.each([
    ['RAFT_TOO_LARGE', 'tooLarge', 'notDone'],
    ['RAFT_APPLY_THREW', 'paused', 'rejected'],
  ] as const)('an event that fails with %s as %s is %s', async (code, reason, outcome) => {
    const error = Object.assign(new RaftError(code, 'notDone', 'no'), { reason });
    const admin = adminWith(Object, { execute: () => Promise.reject(error) });
    expect((await admin.send({ ...a, event })).instances).toMatchObject([{ outcome }]);
  });
});
