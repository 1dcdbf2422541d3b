/**
 * Identity stamps. A request to a remote group is prefixed with checksums of the id and the epoch
 * that the sender's plan has for that group (`../shards/identity/groupIdentity.ts`). The group's
 * state machine checks the stamp in log order, so a request that reaches the wrong group has no
 * effect.
 *
 * Layout: opcode, CRC-32 of the id, CRC-32 of the epoch (both big-endian), then the request.
 */

import { crc32 } from '../../../../actors/wire/crc32.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import type { ShardConfiguration } from '../shards/shardConfiguration.js';
import { plannedIdOf } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';

/** The first byte of a stamped request to the key-value store, which uses it for nothing else. */
const storeOpcode = 123;
const stampBytes = 9;

/** The one-byte response to a request with a wrong stamp. No normal reply starts with this byte. */
const mismatchType = 2;

function stampOf(opcode: number, id: string, epoch = ''): Uint8Array {
  const stamp = new Uint8Array(stampBytes);
  const view = new DataView(stamp.buffer);
  view.setUint8(0, opcode);
  view.setUint32(1, crc32(encoder.encode(id)));
  view.setUint32(5, crc32(encoder.encode(epoch)));
  return stamp;
}

/** Returns the stamp for requests to a group. Undefined while the plan has no id for the group. */
export function stampFor(
  plan: ShardConfiguration,
  group: string,
  opcode = storeOpcode,
): Uint8Array | undefined {
  const id = plannedIdOf(plan, group);
  return id === undefined ? undefined : stampOf(opcode, id, plan.epoch);
}

export function withStamp(stamp: Uint8Array, request: Uint8Array): Uint8Array {
  const stamped = new Uint8Array(stampBytes + request.length);
  stamped.set(stamp);
  stamped.set(request, stampBytes);
  return stamped;
}

/** Returns the response to a request with a wrong stamp. */
export function stampMismatch(): Uint8Array {
  return Uint8Array.of(mismatchType);
}

/** Returns a request without its stamp, if it has one. The stamp is not checked. */
export function withoutStamp(request: Uint8Array, opcode = storeOpcode): Uint8Array {
  return request[0] === opcode ? request.subarray(stampBytes) : request;
}

export function isStampMismatch(result: Uint8Array): boolean {
  return result.length === 1 && result[0] === mismatchType;
}

/** Whether a disaster recovery has removed the log entries that confirm a group's id. */
function hasForgottenId(group: string, { recovery, plan }: ShardStatus): boolean {
  return recovery !== undefined && plannedIdOf(plan, group) === undefined;
}

/** Whether the group id in `status` matches the id that `plan` records for `group`. */
export function hasPlannedId(
  plan: ShardConfiguration,
  group: string,
  status: ShardStatus,
): boolean {
  const id = plannedIdOf(plan, group);
  return id === undefined || id === status.identity?.id || hasForgottenId(group, status);
}

/** Returns a request without its stamp, if it has one, or undefined if the stamp is wrong. */
export type RemoveStamp = (request: Uint8Array) => Uint8Array | undefined;

/** Returns the function with which a group's state machine checks and removes stamps. */
export function stampRemover(
  group: string,
  shardStatus: () => ShardStatus,
  opcode = storeOpcode,
): RemoveStamp {
  let ownIdentity: { readonly id: string; readonly epoch?: string | undefined } | undefined;
  let ownStamp: Uint8Array = new Uint8Array(0);
  const hasOwnStamp = (request: Uint8Array): boolean => {
    const status = shardStatus();
    if (hasForgottenId(group, status)) return true;
    const [id, epoch] = [status.identity?.id, status.plan.epoch];
    if (id === undefined) return false;
    if (ownIdentity?.id !== id || ownIdentity.epoch !== epoch)
      [ownIdentity, ownStamp] = [{ id, epoch }, stampOf(opcode, id, epoch)];
    return ownStamp.every((byte, offset) => byte === request[offset]);
  };
  return (request) => {
    if (request[0] !== opcode) return request;
    return hasOwnStamp(request) ? request.subarray(stampBytes) : undefined;
  };
}
