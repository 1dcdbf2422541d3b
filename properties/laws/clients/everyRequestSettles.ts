/** Checks that every request completes once the cluster recovers, unless its server is paused. */
import type { Law } from '../../../sim/law.js';

export const everyRequestSettles: Law = {
  name: 'Every Request Settles',
  sentence: 'Every request gets a result or the outcome unknown within a bounded time.',
  watch() {
    const sometimes = { 'every request got an outcome': 0 };
    return {
      sometimes,
      stillWaiting(operations) {
        const [first] = operations;
        if (first === undefined) {
          sometimes['every request got an outcome']++;
          return undefined;
        }
        const { client, called } = first;
        return `${operations.length} pending, the first from client ${client} since ${called} ms`;
      },
    };
  },
};
