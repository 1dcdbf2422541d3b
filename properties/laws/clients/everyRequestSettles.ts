/**
 * Checks that every request ends as done, not done or unknown once the cluster makes progress. Only
 * a client whose own server is paused may keep waiting.
 */
import type { Law } from '../../../sim/law.js';

export const everyRequestSettles: Law = {
  name: 'Every Request Settles',
  sentence: 'Every request gets a result or the outcome unknown within a bounded time.',
  watch() {
    const sometimes = { 'every request was settled': 0 };
    return {
      sometimes,
      stillWaiting(operations) {
        const [first] = operations;
        if (first === undefined) {
          sometimes['every request was settled']++;
          return undefined;
        }
        const { client, called } = first;
        return `${operations.length} pending, the first from client ${client} since ${called} ms`;
      },
    };
  },
};
