/**
 * Dead letters: the messages that their receivers did not apply, and their senders did not take
 * back.
 *
 * They belong to an address, because a receiver may not exist yet, or may have expired. They stay
 * until an operator delivers or discards them, or forgets their instance. This part also counts
 * every message that is dropped.
 */
import type { DropReason } from '../../../../actors/failedActors.js';
import type { Packed } from '../../model/packing/pack.js';
import type { Message } from '../../model/state/outbox.js';
import type { EntryContext } from './entryContext.js';

export class DeadLetters {
  readonly #context: EntryContext;

  constructor(context: EntryContext) {
    this.#context = context;
  }

  /** Appends a dead letter. One that was delivered again in vain keeps the time of its arrival. */
  add(message: Message, error: string): void {
    const { store, logTimeMs, observer } = this.#context;
    store.outbox.park({ atMs: logTimeMs, ...message, error, isDeadLetter: true }, logTimeMs);
    observer?.onDeadLetter(message.to, JSON.parse(message.event) as Packed, error);
  }

  /** Call it when an instance is removed. `isFinal` says whether it had ended. */
  onRemoval(address: string, cause: 'expired' | 'forgotten', _isFinal: boolean): void {
    if (cause === 'forgotten') this.drop(address, 'discarded');
  }

  /** Drops the oldest `count` dead letters of an address, by default all. */
  drop(address: string, reason: 'expired' | 'discarded', count?: number): void {
    const letters = this.#context.store.outbox.deadLetters.take(address, count);
    if (letters.length > 0)
      this.countDropped(address, JSON.parse(letters[0]!.event) as Packed, reason, letters.length);
  }

  countDropped(receiver: string, event: Packed, reason: DropReason, count = 1): void {
    const { store, observer } = this.#context;
    const before = store.droppedMessages;
    store.droppedMessages = { ...before, [reason]: (before?.[reason] ?? 0) + count };
    observer?.onDropped(receiver, event, reason, count);
  }
}
