/** The opcodes and flags of the store's commands. None may be reused: old logs contain them. */
import { transactionOpcodes } from '../../platform/redis/protocol/commandEncoding.js';

/**
 * The opcodes of the commands that the front end parses. Each comment lists the fields. Opcodes
 * from 128 on are read-only. All other opcodes are defined in `commands/commandTable.ts`.
 */
export const operation = {
  set: 1, //               key, value, optionally an expiry in ms
  append: 2, //            key, value
  remove: 3, //            keys
  increment: 4, //         key, amount
  setAll: 5, //            key, value, key, value, ...
  expire: 6, //            key, ms
  persist: 7, //           key
  getAndRemove: 8, //      key
  clear: 9,
  transaction: transactionOpcodes.exec, // see `TransactionEncoder`
  setAllIfAbsent: 11, //   key, value, key, value, ...
  incrementDecimal: 12, // key, amount
  setRange: 13, //         key, offset, value
  rename: 14, //           key, new name
  copy: 15, //             source key, destination key
  getAndExpire: 16, //     key, optionally an expiry in ms; flags of `set`
  clearSlots: 17, //       slot ranges: first, last, first, last, ...
  batch: 18, //            commands that share one log entry
  trackCreations: 19, //   no fields; needs feature level 4
  requireLevel5: 23, //    no fields; does nothing; earlier releases have logged it
  get: 128, //             key
  length: 129, //          key
  exists: 130, //          keys
  getAll: 131, //          keys
  expiry: 132, //          key, the caller's wall clock in ms
  type: 133, //            key
  count: 134,
  versions: transactionOpcodes.watch, // keys
  getRange: 136, //        key, first, last
  scan: 137, //            cursor, count, pattern, optionally the last slot to scan
  keys: 138, //            pattern, optionally slot ranges
  randomKey: 139, //       a number below 2^32, optionally slot ranges
  countSlots: 140, //      slot ranges
  slotSizes: 141, //       slot ranges
} as const;

/** Whether an opcode is that of a transaction or batch, whose fields are commands. */
export const isContainer = (opcode: number | undefined): boolean =>
  opcode === operation.transaction || opcode === operation.batch;

/** Flags of `set`. */
export const setFlag = {
  ifAbsent: 1,
  ifPresent: 2,
  returnOld: 4,
  keepExpiry: 8,
  /** The expiry is absolute, in ms since 1970. */
  expiresAt: 16,
  /** The expiry is relative to log time. */
  expiresIn: 32,
  /** Reply with 1 or 0, as SETNX does. */
  integerReply: 64,
} as const;

/**
 * Flag of `scan`: slot ranges follow the pattern. Only the multi-group router accepts this form; a
 * single group scans one contiguous range of its slots.
 */
export const scanFlag = { ranges: 1 } as const;

/** The types that SCAN can filter by. Flag bits 1 and up hold the index + 1, or 0 for any type. */
const scannedTypes = ['string', 'hash', 'list', 'set', 'zset', 'stream'];

/** Returns the flags of a `scan` for a type's name, or 0 if there is no such type. */
export const scanTypeFlags = (name: string): number => (scannedTypes.indexOf(name) + 1) << 1;
export const scannedTypeOf = (flags: number): string | undefined => scannedTypes[(flags >> 1) - 1];

/** Flag of `get` when it reads one key of an MGET: a value of another type yields nil. */
export const getFlag = { nilIfWrongType: 1 } as const;

/** Flag of `versions`: return whether the WATCH could go through the log, not the versions. */
export const versionsFlag = { outlook: 1 } as const;

/** Flags of `expire`. */
export const expireFlag = {
  ifNoExpiry: 1,
  ifHasExpiry: 2,
  ifLater: 4,
  ifEarlier: 8,
  relative: 16,
} as const;

/** Flag of the operation `rename`: do not overwrite an existing key. */
export const renameFlag = { ifAbsent: 1 } as const;
export const copyFlag = { replace: 1 } as const;

/** Flags of `expiry`. */
export const expiryFlag = {
  seconds: 1,
  /** Return the expiry time instead of the remaining time. */
  absolute: 2,
} as const;
