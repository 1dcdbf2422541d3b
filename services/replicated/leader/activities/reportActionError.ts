/** The default of `onActionError`, which prints a line. */

import { printError, printThrown } from '../../../../actors/basics/warnings.js';
import { cancellation } from '../../step/messages/links.js';
import type { UndeliveredEvent } from '../../step/messages/sendToInstance.js';

/** Prints the error of a plain function action with its stack, or a line about a message. */
export function reportActionError(error: unknown, address: string): void {
  const { message, undelivered } = Object(error) as Error & { undelivered?: UndeliveredEvent };
  if (undelivered?.type !== '@undelivered') printThrown(`an action of ${address} threw`, error);
  // Below feature level 10, a late output returns with the cancellation, which is no error.
  else if (undelivered.event.type !== cancellation.type) printError(message);
}
