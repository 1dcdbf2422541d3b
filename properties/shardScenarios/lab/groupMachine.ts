/** The state machine of a lab group: the production key-value store, sharded. */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import { shardableKvStateMachine } from '../../../services/kv/store/kvStore.js';
import { slotCodec } from '../../../services/kv/store/slots.js';
import { sharded } from '../../../services/shards/sharded.js';
import type { GroupLinks } from '../../../sim/groups/ways.js';

/** Creates the state machine for one server process. The first group initially owns all shards. */
export function groupMachine(
  group: string,
  isFirst: boolean,
  link: ReturnType<GroupLinks['connect']>,
): StateMachine<Uint8Array, Uint8Array, Uint8Array, Uint8Array> {
  // The link returns a synchronous promise, which otherwise behaves like a native one.
  const execute = link as unknown as (group: string, command: Uint8Array) => Promise<unknown>;
  const options = { group, isFirst, codec: slotCodec, neighbours: { execute } };
  return sharded(shardableKvStateMachine(), options);
}
