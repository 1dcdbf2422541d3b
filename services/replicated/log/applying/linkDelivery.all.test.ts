import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../../actors/testSupport/nodeGarbage.fixture.js';
import type { Message } from '../../model/state/instance.js';
import { awaitingActorsOf } from './awaitingActors.js';
import { outcomeDelivery } from './linkDelivery.js';

it('delivers an outcome that does not keep the state of its parent in memory', () => {
  const [link, snapshot] = [{ address: 'child/k', id: 'l' }, { status: 'active' }];
  const actors = [{ number: 1, parent: 0, id: '0.order.shipping', src: 'child', link, snapshot }];
  const deliveries: unknown[] = [];
  const megabytes = retainedMegabytes(() => {
    for (let n = 0; n < 200; n++) {
      const text = JSON.stringify({ context: 'x'.repeat(200_000 + n), actors });
      const [actor] = awaitingActorsOf({ text }, { work: 0 });
      deliveries.push(outcomeDelivery({ event: '{"output":1}' } as Message, actor!));
    }
  });
  expect(deliveries).toHaveLength(200);
  expect(megabytes).toBeLessThan(5);
});
