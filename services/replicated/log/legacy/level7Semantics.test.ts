import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { TroubledOrders } from '../../testSupport/troubledOrders.fixture.js';

const a = { machine: 'order', key: 'a' };

async function pausedIn(type: string) {
  const orders = new TroubledOrders();
  orders.send('a', type);
  await orders.admin.pause(a);
  return orders;
}

const tell = (orders: TroubledOrders, event: object) =>
  orders.send('b', 'tell', { to: 'a', event });

describe('below feature level 8, a paused instance', () => {
  it('fires no timer and rejects events, also after a restore', async () => {
    const orders = (await pausedIn('reserve')).restarted();
    orders.tick(5_000);
    expect(orders.log.instances.dueMs()).toBeUndefined();
    expect(() => orders.send('a', 'confirm')).toThrow('order/a is paused');
    await orders.admin.resume(a);
    orders.tick(5_001);
    expect(await orders.describe('a')).toMatchObject({ value: 'expired', condition: 'normal' });
  });

  it('aborts its activity, ignores the outcome, and runs it again when resumed', async () => {
    const orders = await pausedIn('pay');
    const [first] = orders.attempts;
    expect(first!.call.signal.aborted).toBe(true);
    const { token } = first!.call;
    orders.log.apply({ duty: 'settle', number: 1, token });
    expect((await orders.describe('a')).activities).toMatchObject([{ phase: 'suspended' }]);
    await orders.admin.resume(a);
    expect(orders.attempts[1]!.call).toMatchObject({ id: first!.call.id, attempt: 2 });
    orders.attempts[1]!.done({ output: undefined });
    orders.log.commit();
    expect((await orders.describe('a')).value).toBe('confirmed');
  });

  it.each([
    [999, 'confirmed'],
    [1_000, 'expired'],
  ])('takes a message of %i ms and its timer in the order of their times', async (ms, value) => {
    let orders = await pausedIn('reserve');
    orders.tick(ms);
    tell(orders, { type: 'confirm' });
    orders = orders.restarted();
    const message = { from: { key: 'b' }, event: { type: 'confirm' }, sinceMs: ms };
    expect(await orders.describe('a')).toMatchObject({ value: 'reserved', messages: [message] });
    orders.tick(9_000);
    expect((await orders.admin.resume(a)).instances).toMatchObject([{ outcome: 'done', value }]);
  });

  it('leaves messages in the outbox once its inbox is full, and loses none', slow, async () => {
    const orders = await pausedIn('other');
    const texts = Array.from({ length: 14 }, (_, n) => n);
    for (const text of texts) {
      const event = { type: 'note', text, padding: 'x'.repeat(100_000) };
      orders.log.apply({ machine: 'order', key: 'b', event: { type: 'tell', to: 'a', event } });
    }
    expect(orders.log.instances.instanceStatistics(0).outbox.count).toBe(3);
    expect((await orders.describe('a')).messages).toHaveLength(14);
    expect((await orders.describe('b')).messages).toHaveLength(3);
    await orders.admin.resume(a);
    expect(await orders.describe('a')).toMatchObject({ context: { notes: texts }, messages: [] });
  });

  it('spreads an expensive inbox over several entries', async () => {
    const orders = new TroubledOrders();
    orders.send('a', 'note', { text: 'x'.repeat(300_000) });
    await orders.admin.pause(a);
    for (let text = 0; text < 10; text++) tell(orders, { type: 'note', text });
    const { index } = orders.log;
    for (let n = 0; n < 10 && (await orders.describe('a')).condition === 'paused'; n++)
      await orders.admin.resume(a);
    expect(orders.log.index - index).toBeGreaterThan(2);
    const { context, condition } = await orders.describe('a');
    const notes = [expect.any(String), 0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
    expect([context, condition]).toEqual([{ notes }, 'normal']);
  });

  it('returns its messages if it is forgotten, or ends before it takes them', async () => {
    for (const operation of ['forget', 'resume'] as const) {
      const orders = await pausedIn('other');
      for (const type of ['close', 'note']) tell(orders, { type });
      await orders.admin[operation](a);
      expect((await orders.describe('b')).context).toEqual({ notes: ['returned: final'] });
    }
  });

  it('keeps an event from an action until it is resumed', async () => {
    const orders = await pausedIn('other');
    orders.log.apply({ duty: 'relay', address: 'order/a', delivery: { event: { type: 'close' } } });
    expect((await orders.describe('a')).value).toBe('open');
    await orders.admin.resume(a);
    orders.tick(1);
    expect((await orders.describe('a')).value).toBe('closed');
  });
});

it('an empty context filter is refused, as it would match every instance', async () => {
  const where = { machine: 'order', context: {} };
  await expect(new TroubledOrders().admin.pause({ where })).rejects.toThrow('must not be empty');
});
