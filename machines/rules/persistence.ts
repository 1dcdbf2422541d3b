/**
 * Builds write and send effects. Each write has a number. Each send effect names the write that
 * must be durable before the message leaves (Figure 2: "updated on stable storage before responding
 * to RPCs").
 */
import type { EventOf, RuleResult, ServerContext } from '../state/context.js';
import type { Persist, Send } from '../state/effects.js';
import type { Entry, ServerId } from '../state/entry.js';
import type { LogBase } from '../state/log.js';
import type { Message } from '../state/messages.js';

export function persistVote(
  context: ServerContext,
  currentTerm: number,
  votedFor: ServerId | undefined,
): Persist {
  return {
    type: 'persist',
    number: context.writeNumber + 1,
    currentTerm,
    votedFor,
    isVote: true,
    entries: [],
    lastIndex: context.log.lastIndex,
  };
}

/** Builds the effect that saves entries, overwriting the stored log from their first index. */
export function persistEntries(context: ServerContext, entries: readonly Entry[]): Persist {
  return {
    type: 'persist',
    number: context.writeNumber + 1,
    currentTerm: context.currentTerm,
    votedFor: context.votedFor,
    isVote: false,
    entries,
    lastIndex: entries[entries.length - 1]!.index,
  };
}

/** Builds the effect that resets the stored log to start after a snapshot's last entry (§7). */
export function persistBase(context: ServerContext, base: LogBase): Persist {
  return {
    type: 'persist',
    number: context.writeNumber + 1,
    currentTerm: context.currentTerm,
    votedFor: context.votedFor,
    isVote: false,
    base,
    entries: [],
    lastIndex: base.index,
  };
}

/** Advances `savedIndex` when a write completes, unless the log was truncated after that write. */
export function savedIndexPatch(
  context: ServerContext,
  event: EventOf<'persisted'>,
): RuleResult['patch'] {
  const { savedIndex, savedSince } = context;
  const advances = event.number >= savedSince && event.lastIndex > savedIndex;
  return advances ? { savedIndex: event.lastIndex } : {};
}

export function noteSaved(context: ServerContext, event: EventOf<'persisted'>): RuleResult {
  return { patch: savedIndexPatch(context, event), effects: [] };
}

/** Builds the effect that sends a message once the current term and vote are durable. */
export function send(context: ServerContext, to: ServerId, message: Message): Send {
  return { type: 'send', to, message, awaits: context.voteNumber };
}

/** Builds the effect that sends a message once the write with the number `awaits` is durable. */
export function sendAfterWrite(to: ServerId, message: Message, awaits: number): Send {
  return { type: 'send', to, message, awaits };
}
