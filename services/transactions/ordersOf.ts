/** Maps coordinator states to protocol commands, and responses to events. */
import type { SnapshotFrom } from 'xstate';
import type { TransactionEvent, transactionMachine } from './transaction.js';
import type {
  ParticipantResponse,
  TransactionCommand,
  TransactionRecord,
} from './transactionOrder.js';

/** Protocol commands, each with its destination group. */
export type AddressedCommands<C, R> = readonly (readonly [
  group: string,
  order: TransactionCommand<C, R>,
])[];

/** The participants other than the first and the last. */
export function middleParticipants<C>({ parts }: TransactionRecord<C>): readonly string[] {
  return parts.slice(1, -1).map(({ group }) => group);
}

/** The commands that a coordinator sends in this state. `floor` is the latest low watermark. */
export function commandsToSend<C, R>(
  { value, context }: Pick<SnapshotFrom<typeof transactionMachine>, 'value' | 'context'>,
  { transaction, life, parts }: TransactionRecord<C>,
  floor: number,
): AddressedCommands<C, R> {
  const from = parts[0]!.group;
  const identity = { from, transaction, life, floor };
  const isDone = context.isCommitted === true;
  switch (value) {
    case 'holding': {
      const [group] = context.toPrepare;
      const { commands } = parts.find((part) => part.group === group)!;
      return [[group!, { order: 'hold', ...identity, commands }]];
    }
    case 'deciding': {
      const { group, commands } = parts.at(-1)!;
      const isReady = !context.mustAbort;
      // An abort needs no commands.
      return [
        [group, { order: 'decide', ...identity, commands: isReady ? commands : [], isReady }],
      ];
    }
    case 'ending':
      return context.toResolve.map((group) => [group, { order: 'end', ...identity, isDone }]);
    case 'closing':
      return [[from, { order: 'close', transaction, isDone }]];
    default:
      return [];
  }
}

/** Maps a participant's response to an event of the coordinator's statechart. */
export function eventForResponse(
  group: string,
  response: ParticipantResponse<unknown>,
): TransactionEvent {
  switch (response.verdict) {
    case 'decided':
      return { type: 'decided', isDone: response.isDone };
    case 'ended':
      return { type: 'ended', group };
    case 'held':
    case 'refused':
    case 'busy':
    case 'closed':
    case 'over':
      return { type: response.verdict };
    default:
      return { type: 'lost' };
  }
}
