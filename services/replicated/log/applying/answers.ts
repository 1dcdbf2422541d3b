/** Makes the messages that answer an ask; see `messages/questions.ts`. */
import { type Packed, pack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { addressOf, type Message } from '../../model/state/instance.js';
import { createMessage } from '../../model/state/outbox.js';
import type { Catalog } from '../../model/state/storedCharts.js';
import { publicAddressOf } from '../../step/machineVersions.js';
import type { LinkOutcome } from '../../step/messages/links.js';

/** What the receiver has made of an ask: the reply of its step, or why it has taken no step. */
export type Answer =
  { readonly replyJson: string | undefined } | { readonly reason: string; readonly error?: string };

/** Returns the outcome that ends the link of an ask. */
export function answerTo(ask: Message, answer: Answer, catalog: Catalog): Message {
  const { from, to, event, link, release, senders } = ask;
  const route = senders && { senders };
  const messageOf = (outcome: LinkOutcome): Message => ({
    ...createMessage(to, from, outcome as unknown as Packed),
    link: { kind: 'outcome', id: link!.id },
  });
  if ('replyJson' in answer) {
    const { replyJson } = answer;
    const output: Packed =
      replyJson === undefined ? pack(undefined, 'reply') : JSON.parse(replyJson);
    return { ...messageOf({ type: `xstate.done.actor.${to}`, output }), isAwaited: true, ...route };
  }
  const { reason, error: detail } = answer;
  const { machine, key } = publicAddressOf(catalog, to);
  // The error is replicated state, so a new text needs a new feature level.
  const problem = `${addressOf(machine, key)} rejected an ask: ${reason}`;
  const message = detail === undefined ? problem : `${problem} (${detail})`;
  const fields = { name: 'Error', message, code: 'ASK_REJECTED', reason, machine, key };
  return messageOf({
    type: `xstate.error.actor.${to}`,
    error: { $error: pack(fields, 'error', withErrors) },
    onRetry: { from, to, event, link: link!, ...(release !== undefined && { release }), ...route },
  });
}
