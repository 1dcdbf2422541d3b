/** Maps coordinator states to protocol commands, and responses to events. */
import type { SnapshotFrom } from 'xstate';
import type { TransactionEvent, transactionMachine } from './transaction.js';
import type { OpenTransaction, TransactionAnswer, TransactionOrder } from './transactionOrder.js';

/** Protocol commands, each with its destination group. */
export type Asked<C, R> = readonly (readonly [group: string, order: TransactionOrder<C, R>])[];

/** The participants other than the first and the last. */
export function between<C>({ parts }: OpenTransaction<C>): readonly string[] {
  return parts.slice(1, -1).map(({ group }) => group);
}

/** The commands that a coordinator sends in this state. `floor` is the latest low watermark. */
export function ordersOf<C, R>(
  { value, context }: Pick<SnapshotFrom<typeof transactionMachine>, 'value' | 'context'>,
  { transaction, life, parts }: OpenTransaction<C>,
  floor: number,
): Asked<C, R> {
  const from = parts[0]!.group;
  const known = { from, transaction, life, floor };
  const isDone = context.isDone === true;
  switch (value) {
    case 'holding': {
      const [group] = context.toHold;
      const { commands } = parts.find((part) => part.group === group)!;
      return [[group!, { order: 'hold', ...known, commands }]];
    }
    case 'deciding': {
      const { group, commands } = parts.at(-1)!;
      const isReady = !context.isRefused;
      // An abort needs no commands.
      return [[group, { order: 'decide', ...known, commands: isReady ? commands : [], isReady }]];
    }
    case 'ending':
      return context.toEnd.map((group) => [group, { order: 'end', ...known, isDone }]);
    case 'closing':
      return [[from, { order: 'close', transaction, isDone }]];
    default:
      return [];
  }
}

/** Maps a participant's response to an event of the coordinator's statechart. */
export function eventOf(group: string, answer: TransactionAnswer<unknown>): TransactionEvent {
  switch (answer.verdict) {
    case 'decided':
      return { type: 'decided', isDone: answer.isDone };
    case 'ended':
      return { type: 'ended', group };
    case 'held':
    case 'refused':
    case 'busy':
    case 'closed':
    case 'over':
      return { type: answer.verdict };
    default:
      return { type: 'lost' };
  }
}
