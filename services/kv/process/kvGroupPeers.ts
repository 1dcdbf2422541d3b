/** Implements the requests between groups (`GroupPeers`) for the key-value store. */
import type { ShardVerdict } from '../../sharding/shards/controlCommands.js';
import type { GroupPeers } from '../../sharding/shards/identity/groupPeers.js';
import type { ShardStatus } from '../../sharding/shards/shardStatus.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { slotCodec } from '../store/slots.js';

export function kvGroupPeers(
  connectionTo: (group: string) => Pick<CommandPort, 'execute' | 'query'>,
): GroupPeers {
  const transactionCodec = slotCodec.transactions!;
  const resultOf = (outcome: PortOutcome) =>
    outcome.type === 'done' ? slotCodec.readAnswer(outcome.value) : undefined;
  return {
    status: (group, done) =>
      connectionTo(group).query(slotCodec.statusQuery, (outcome) =>
        done(resultOf(outcome) as ShardStatus | undefined),
      ),
    control: (group, command, done) =>
      connectionTo(group).execute(slotCodec.order(command), (outcome) =>
        done(resultOf(outcome) as ShardVerdict | undefined),
      ),
    endTransaction: (group, command, done) =>
      connectionTo(group).execute(transactionCodec.order(command), (outcome) =>
        done(outcome.type === 'done' ? transactionCodec.readAnswer(outcome.value) : undefined),
      ),
  };
}
