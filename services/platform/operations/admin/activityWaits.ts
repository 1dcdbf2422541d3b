/** The words in which the command line and the console say why an attempt has not begun. */
import type { ActivityWait } from './actorAdmin.js';

/** Each text continues "waits for". */
export const waitTexts: Readonly<Record<ActivityWait, string>> = {
  turn:
    "its turn on the leader, within the activity's concurrency and the memory limit; " +
    'if running attempts hang, give them a timeoutMs',
  worker: 'a worker; start one, or see why those that run are silent',
  code: "a worker that has this activity in the active version; start one with the leader's code",
  slot: 'a free slot on a worker; add workers, or give activities that hang a timeoutMs',
  isolation: 'a worker on which to try it apart, because it has lost several processes',
  acceptance: 'a worker to accept it',
  rate: "the activity's rate limit, or the end of a pause that an error's retryAfterMs has set",
};
