/** The default of `onActionError`, which prints to the console. */
import { cancellation } from '../../step/messages/links.js';
import type { UndeliveredEvent } from '../../step/messages/sendToInstance.js';

interface Platform {
  readonly console: { error(...values: unknown[]): void };
}

/** Prints the error of a plain function action with its stack, or a line about a message. */
export function reportActionError(error: unknown, address: string): void {
  const { console } = globalThis as unknown as Platform;
  const { message, undelivered } = Object(error) as Error & { undelivered?: UndeliveredEvent };
  if (undelivered?.type !== '@undelivered') console.error(`An action of ${address} threw:`, error);
  // Below feature level 10, a late output returns with the cancellation, which is no error.
  else if (undelivered.event.type !== cancellation.type) console.error(message);
}
