/** The health query. The leader answers it from local knowledge (`../server/healthQuery.ts`). */
import type { ServerId } from '../../../machines/entry.js';
import type { DestinationReport } from '../../shards/moves/destinations.js';
import { bulkText, type Reply, replyType } from '../protocol/reply.js';
import { CommandReader, encodeCommand, reservedOpcodes } from './kvCommand.js';

export interface GroupHealth extends DestinationReport {
  /** The servers that have not answered the leader for some seconds. */
  readonly silentServers?: readonly ServerId[];
  /** False if a server of the group is known to run a release without collections. */
  readonly storesCollections?: boolean;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** `source` names the group that wants to move slots to the queried one, if any. */
export function encodeHealthQuery(source = ''): Uint8Array {
  return encodeCommand(reservedOpcodes.health, 0, encoder.encode(source));
}

export function sourceOfHealthQuery(query: Uint8Array): string {
  return decoder.decode(new CommandReader(query).field());
}

export function encodeHealth(health: GroupHealth): Reply {
  return bulkText(JSON.stringify(health));
}

/** The leader of an earlier release replies with an error, which yields no fields. */
export function decodeHealth(reply: Reply): GroupHealth {
  if (reply[0] !== replyType.bulk) return {};
  return JSON.parse(decoder.decode(reply.subarray(1))) as GroupHealth;
}
