/**
 * Every message that a server receives was sent to it with the same content. Messages may be
 * delayed, duplicated or lost, but not altered (§5.1). All of Figure 2 assumes this.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerEvent } from '../../../machines/context.js';
import type { Entry, ServerId } from '../../../machines/entry.js';
import type { Message } from '../../../machines/messages.js';
import type { Law, Watch } from '../../../sim/law.js';

export const faithfulMessages: Law = {
  name: 'Faithful Messages',
  sentence: 'A message arrives with the content that it was sent with.',
  watch: () => new FaithfulMessagesWatch(),
};

class FaithfulMessagesWatch implements Watch {
  readonly sometimes = { 'a message arrived as it was sent': 0 };
  /** All messages sent so far, as text. */
  readonly #sent = new Set<string>();

  step(server: ServerId, { event, effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type !== 'send' && effect.type !== 'sendChunk') continue;
      this.#sent.add(messageText(effect.message, effect.to));
    }
    if (event === undefined || !isMessage(event)) return undefined;
    const text = messageText(event, server);
    if (!this.#sent.has(text)) {
      return `${event.from} has not sent ${server} this ${event.type}: ${text}`;
    }
    this.sometimes['a message arrived as it was sent']++;
    return undefined;
  }
}

function isMessage(event: ServerEvent): event is Message {
  return 'from' in event;
}

/** Formats a message without its payload bytes, which Log Matching and Snapshots Agree check. */
function messageText(message: Message, to: ServerId): string {
  const { from, type, term } = message;
  return `${from} ${to} ${type} ${term} ${fieldsText(message)}`;
}

function fieldsText(m: Message): string {
  switch (m.type) {
    case 'PreVoteRequest':
      return `${m.lastLogIndex} ${m.lastLogTerm}`;
    case 'PreVoteResponse':
      return `${m.forTerm} ${m.voteGranted}`;
    case 'RequestVoteRequest':
      return `${m.lastLogIndex} ${m.lastLogTerm} ${m.isTransfer}`;
    case 'RequestVoteResponse':
      return `${m.voteGranted}`;
    case 'AppendEntriesRequest':
      return (
        `${m.prevLogIndex} ${m.prevLogTerm} ${m.leaderCommit} ${m.round} ${m.sentMs}` +
        m.entries.map(entryText).join('')
      );
    case 'AppendEntriesResponse':
      return (
        `${m.success} ${m.matchIndex} ${m.conflictTerm} ${m.conflictIndex} ${m.round} ` +
        `${m.sentMs} ${m.configurationIndex}`
      );
    case 'InstallSnapshotRequest':
      return `${m.base.index} ${m.base.term} ${m.offset} ${m.sentMs}`;
    case 'InstallSnapshotResponse':
      return `${m.baseIndex} ${m.offset} ${m.isInstalled} ${m.sentMs}`;
    default:
      return '';
  }
}

function entryText({ index, term, kind, stampMs, sessionId, sequence, bytes }: Entry): string {
  return `, ${index} ${term} ${kind} ${stampMs} ${sessionId} ${sequence} ${bytes.length}`;
}
