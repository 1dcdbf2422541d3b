/**
 * The machines of the workload `defaults`, which have no options, and the ledger outside the
 * cluster. Each call carries a unique `ref`. An instance that takes the call appends the ref to its
 * context, and runs an activity that books it in the ledger.
 */
import { assign, createMachine, spawnChild } from 'xstate';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  activity,
  type InstanceCall,
} from '../../../../../../services/replicated/step/activity.js';

interface Entry {
  readonly key: string;
  /** The number of calls that the instance had taken before. */
  readonly position: number;
  readonly ref: string;
}

type Attempt = Pick<InstanceCall, 'id' | 'attempt' | 'token'>;

/** Like a payment provider, it recognizes a repeated attempt by the id of its activity. */
export class Ledger {
  readonly #entries = new Map<string, Entry>();
  readonly #attempts: (Entry & Attempt)[] = [];

  book({ id, attempt, token }: Attempt, entry: Entry): void {
    this.#entries.set(id, entry);
    this.#attempts.push({ ...entry, id, attempt, token });
  }

  /** Returns the fencing tokens of an order, whose activities run one after another, in turn. */
  tokensOf(key: string): readonly number[] {
    return this.#attempts
      .filter((it) => it.key === key)
      .sort((a, b) => a.position - b.position || a.attempt - b.attempt)
      .map(({ token }) => token);
  }

  entriesOf(key: string): readonly Entry[] {
    const entries = [...this.#entries.values()].filter((it) => it.key === key);
    return entries.sort((a, b) => a.position - b.position);
  }
}

/** The states of an order, by the number of calls that it has taken. */
export const orderStates: readonly (readonly string[])[] = [
  [],
  ['placing', 'placed'],
  ['confirming', 'confirmed'],
  ['paying', 'paid'],
];

/** An `order` is a workflow that takes `confirm` and then `pay`. A `wallet` takes any `deposit`. */
export function shopMachines(ledger: Ledger, respond: () => Promise<void>): Replicated<any> {
  const book = activity<void, Entry>(async (call) => {
    ledger.book(call, call.input);
    await respond();
  });
  const note = assign(({ context, event }: any) => ({ refs: [...context.refs, event.ref] }));
  const input = ({ context: { key, refs } }: any): Entry => ({
    key,
    position: refs.length - 1,
    ref: refs.at(-1),
  });
  const booking = (onDone: string) => ({ invoke: { src: 'book', input, onDone } });
  const order = {
    context: ({ input: { key, ref } }: any) => ({ key, refs: [ref] }),
    initial: 'placing',
    states: {
      placing: booking('placed'),
      placed: { on: { confirm: { target: 'confirming', actions: note } } },
      confirming: booking('confirmed'),
      confirmed: { on: { pay: { target: 'paying', actions: note } } },
      paying: booking('paid'),
      paid: { type: 'final' },
    },
  };
  const wallet = {
    context: ({ input: { key } }: any) => ({ key, refs: [] }),
    initial: 'open',
    states: { open: { on: { deposit: { actions: [note, spawnChild('book', { input })] } } } },
  };
  const machineOf = (chart: object) => createMachine(chart as never, { actors: { book } } as never);
  return replicate({ order: machineOf(order), wallet: machineOf(wallet) });
}
