/**
 * Splits a store command with keys in several groups into one part per group, and merges their
 * replies. The parts run as one transaction.
 */
import { array, integer, ok, type Reply, replyType } from '../redis/reply.js';
import { keySlot } from '../store/keySlot.js';
import { CommandReader, encodeCommand, operation } from '../store/kvCommand.js';
import { latin1 } from '../store/latin1.js';
import { FieldReader } from '../store/pieces.js';
import { slotsOf } from '../store/slots.js';
import { TransactionEncoder, type WatchedKey } from '../store/transactionBytes.js';

/** Returns the group that owns a slot. */
export type GroupOf = (slot: number) => string;

export interface SplitCommand {
  /** For each group, the commands that it runs in sequence. */
  readonly parts: ReadonlyMap<string, readonly Uint8Array[]>;
  /** Whether the reply is known in advance, independent of the groups' replies. */
  readonly isAnswered: boolean;
  /** Merges the groups' replies into the client's reply. */
  readonly join: (replies: ReadonlyMap<string, readonly Reply[]>) => Reply;
}

/** A single command split into one command per group. */
interface Shares {
  readonly commands: ReadonlyMap<string, Uint8Array>;
  join(replies: ReadonlyMap<string, Reply>): Reply;
}

/** Returns undefined if the command cannot be split. */
export function splitCommand(command: Uint8Array, groupOf: GroupOf): SplitCommand | undefined {
  if (command[0] === operation.transaction) return splitTransaction(command, groupOf);
  const shares = sharesOf(command, groupOf);
  if (shares === undefined) return undefined;
  return {
    parts: new Map([...shares.commands].map(([group, own]) => [group, [own]])),
    isAnswered: command[0] === operation.setAll,
    join: (replies) =>
      shares.join(new Map([...replies].map(([group, [reply]]) => [group, reply!]))),
  };
}

/** Number of arguments per key, for the opcodes that can be split. */
const argumentsByKey: Readonly<Record<number, number>> = {
  [operation.remove]: 1,
  [operation.exists]: 1,
  [operation.getAll]: 1,
  [operation.versions]: 1,
  [operation.setAll]: 2,
  [operation.setAllIfAbsent]: 2,
};

/** Splits a command other than EXEC. Returns undefined if it cannot be split. */
function sharesOf(command: Uint8Array, groupOf: GroupOf): Shares | undefined {
  const slots = slotsOf(command);
  if (slots === 'all' || slots.length === 0) return undefined;
  const groups = new Set(slots.map(groupOf));
  if (groups.size === 1) {
    const [group] = groups as Set<string> & Iterable<string>;
    return { commands: new Map([[group!, command]]), join: (replies) => replies.get(group!)! };
  }
  const reader = new CommandReader(command);
  const { opcode: code, flags } = reader;
  const step = argumentsByKey[code];
  if (step === undefined) return undefined;
  const pieces = new Map<string, Uint8Array[]>();
  /** The group of each key, in argument order. */
  const order: string[] = [];
  while (reader.hasMore) {
    const key = reader.field();
    const group = groupOf(keySlot(key));
    order.push(group);
    const own = pieces.get(group) ?? [];
    pieces.set(group, own);
    own.push(key);
    if (step === 2) own.push(reader.field());
  }
  const commands = new Map<string, Uint8Array>();
  for (const [group, own] of pieces) {
    // A single value is fetched with GET, which avoids copying it into an array.
    const ownCode = code === operation.getAll && own.length === 1 ? operation.get : code;
    commands.set(group, encodeCommand(ownCode, flags, ...own));
  }
  return { commands, join: (replies) => joined(code, order, replies) };
}

function joined(
  code: number,
  order: readonly string[],
  replies: ReadonlyMap<string, Reply>,
): Reply {
  const failed = [...replies.values()].find(([type]) => type === replyType.error);
  if (failed !== undefined) return failed;
  if (code === operation.setAll) return ok;
  if (code === operation.setAllIfAbsent) return integer(1);
  if (code === operation.remove || code === operation.exists) {
    return integer([...replies.values()].reduce((sum, reply) => sum + numberOf(reply), 0));
  }
  const readers = new Map<string, FieldReader>();
  return array(
    order.map((group) => {
      const reply = replies.get(group)!;
      if (reply[0] !== replyType.array) return reply;
      const reader = readers.get(group) ?? new FieldReader(reply, 1);
      readers.set(group, reader);
      return reader.field();
    }),
  );
}

const numberOf = (reply: Reply) => Number(latin1(reply, 1, reply.length));

/** One group's part of an EXEC. */
class Share {
  readonly watched: WatchedKey[] = [];
  readonly commands = new TransactionEncoder();

  /** Watched keys get their own command, so that they are checked before anything runs. */
  encode(): readonly Uint8Array[] {
    const checks = new TransactionEncoder().encode(this.watched).command;
    const runs = this.commands.encode([]).command;
    return this.watched.length === 0 ? [runs] : [checks, runs];
  }
}

function splitTransaction(command: Uint8Array, groupOf: GroupOf): SplitCommand | undefined {
  const byGroup = new Map<string, Share>();
  const shareOf = (group: string) => {
    const share = byGroup.get(group) ?? new Share();
    byGroup.set(group, share);
    return share;
  };
  const reader = new CommandReader(command);
  for (let left = reader.varint(); left > 0; left--) {
    const key = reader.field();
    shareOf(groupOf(keySlot(key))).watched.push({ key, version: reader.varint() });
  }
  const all: Shares[] = [];
  while (reader.hasMore) {
    const one = reader.field();
    const shares = sharesOf(one, groupOf);
    // MSETNX may fail while the rest of the EXEC succeeds, so its groups would need their own vote.
    const isAlone =
      one[0] === operation.setAllIfAbsent && shares !== undefined && shares.commands.size > 1;
    if (shares === undefined || isAlone) return undefined;
    all.push(shares);
    for (const [group, own] of shares.commands) shareOf(group).commands.add(own);
  }
  return {
    parts: new Map([...byGroup].map(([group, share]) => [group, share.encode()])),
    isAnswered: false,
    join: (replies) => joinedTransaction(all, replies),
  };
}

/** Builds the reply to EXEC by merging, for each command, the replies of its groups. */
function joinedTransaction(
  all: readonly Shares[],
  replies: ReadonlyMap<string, readonly Reply[]>,
): Reply {
  const readers = new Map<string, FieldReader>();
  for (const [group, own] of replies) {
    const reply = own.at(-1)!;
    // A reply other than an array means that the EXEC did not run.
    if (reply[0] !== replyType.array) return reply;
    readers.set(group, new FieldReader(reply, 1));
  }
  const next = (group: string) => readers.get(group)!.field();
  return array(
    all.map((shares) =>
      shares.join(new Map([...shares.commands.keys()].map((group) => [group, next(group)]))),
    ),
  );
}
