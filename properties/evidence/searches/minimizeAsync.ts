/** `minimize` for runs that await promises. */
import type { Violation } from '../../../sim/law.js';
import type { Schedule } from '../../../sim/schedule.js';
import { minimize } from '../../search/minimize.js';

const suspension = new Error('a candidate must be played');

/** `minimize` is deterministic and cheap, so it starts again after each run, with all results. */
export async function minimizeAsync<C>(
  failing: Schedule<C>,
  findViolation: (schedule: Schedule<C>) => Promise<Violation | undefined>,
  playsMax: number,
): Promise<Schedule<C>> {
  const results: (Violation | undefined)[] = [];
  for (;;) {
    let [position, next] = [0, failing];
    const recall = (candidate: Schedule<C>): Violation | undefined => {
      if (position < results.length) return results[position++];
      next = candidate;
      throw suspension;
    };
    try {
      return minimize(failing, recall, playsMax);
    } catch (error) {
      if (error !== suspension) throw error;
    }
    results.push(await findViolation(next));
  }
}
