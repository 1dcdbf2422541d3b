/** The state machine of `serverSearch.ts`: the list of the ids of all applied commands. */
import { jsonCodec, type StateMachine } from '../../../../actors/applying/stateMachine.js';

export interface LedgerCommand {
  readonly id: number;
  /** Whether the state machine throws after it has recorded the id. */
  readonly throws?: boolean;
  readonly padding?: string;
}

/**
 * A command returns its position in the list, and a query the list. A watch names the length that
 * its caller has seen. A negative query throws.
 */
export type Ledger = StateMachine<LedgerCommand, number, number, readonly number[]>;

/** `onApply` runs in the middle of each entry. `onLead` returns the hook's cleanup. */
export function ledger(onApply: () => void, onLead: NonNullable<Ledger['lead']>): Ledger {
  let ids: readonly number[] = [];
  const watches = new Set<() => void>();
  const update = (next: readonly number[]): void => {
    ids = next;
    for (const notify of watches) notify();
  };
  const query = (length: number): readonly number[] => {
    if (length < 0) throw new Error('negative');
    return ids;
  };
  return {
    apply({ id, throws }) {
      onApply();
      update([...ids, id]);
      if (throws === true) throw new Error(`command ${id}`);
      return ids.length - 1;
    },
    query,
    watch(length, answer) {
      const notify = () => ids.length > length && watches.delete(notify) && answer(ids);
      if (query(length).length > length) answer(ids);
      else watches.add(notify);
      return () => void watches.delete(notify);
    },
    lead: onLead,
    snapshot: () => [jsonCodec.encode(ids)],
    restore: (chunks) =>
      update(jsonCodec.decode(Uint8Array.from([...chunks].flatMap((part) => [...part]))) as []),
  };
}
