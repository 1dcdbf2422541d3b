import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../testSupport/eventually.js';

/** Like `eventually`, for attempts that cost processor time in several processes. */
export function poll<T>(attempt: () => Promise<T>): Promise<T> {
  return eventually(() =>
    attempt().catch(async (error) => {
      await sleep(250);
      throw error;
    }),
  );
}
