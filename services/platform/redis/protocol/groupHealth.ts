/**
 * Encodes the health query. A group's leader answers it locally
 * (`../../host/group/healthQuery.ts`).
 */
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { DestinationReport } from '../../sharding/shards/moves/destinations.js';
import { CommandReader, encodeCommand, reservedOpcodes } from './commandEncoding.js';
import { bulkText, type Reply, replyType } from './reply.js';

export interface GroupHealth extends DestinationReport {
  /** The servers that have not answered the leader for some seconds. */
  readonly silentServers?: readonly ServerId[];
  /** The feature level that the group uses. Release 0.8.0 sends 0 while it is unknown. */
  readonly featureLevel?: number;
  /** What the group's service reports about itself; see `GroupStore.health`. */
  readonly service?: unknown;
}

/** Encodes the query. `source` is the group, if any, that wants to move slots to the recipient. */
export function encodeHealthQuery(source = ''): Uint8Array {
  return encodeCommand(reservedOpcodes.health, 0, encoder.encode(source));
}

export function sourceOfHealthQuery(query: Uint8Array): string {
  return decoder.decode(new CommandReader(query).field());
}

export function encodeHealth(health: GroupHealth): Reply {
  return bulkText(JSON.stringify(health));
}

/** Decodes the response. It is empty if the leader has returned an error. */
export function decodeHealth(reply: Reply): GroupHealth {
  if (reply[0] !== replyType.bulk) return {};
  return JSON.parse(decoder.decode(reply.subarray(1))) as GroupHealth;
}
