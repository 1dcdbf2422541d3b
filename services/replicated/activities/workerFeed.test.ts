import { expect, it, vi } from 'vitest';
import { InstanceStore } from '../state/instanceStore.js';
import { WorkerFeed } from './workerFeed.js';

it('a lagging server reports a claim as ended only once it has caught up', () => {
  const [store, respond] = [new InstanceStore(), vi.fn()];
  const feed = new WorkerFeed(() => store);
  feed.watch({ claimsOf: 'w', after: 1, known: [[7, 1, 0]] }, respond);
  expect(respond).not.toHaveBeenCalled();
  store.reserveVersion();
  feed.reconcile();
  expect(respond.mock.calls).toMatchObject([[{ ended: [7] }]]);
});
