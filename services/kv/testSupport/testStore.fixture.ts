/** A store that tests drive with commands as a client would type them. */

import { firstQueryOpcode } from '../../platform/redis/protocol/commandEncoding.js';
import { hasArity } from '../../platform/redis/protocol/commandInfo.js';
import type { Caller, Encoded } from '../../platform/redis/protocol/encodedCommand.js';
import { wrongArity } from '../../platform/redis/protocol/errors.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import { Arguments } from '../store/commands/arguments.js';
import { storeCommandsByName } from '../store/commands/commandTable.js';
import { shardableKvStateMachine } from '../store/kvStore.js';

/** Aggregates are flat arrays, doubles are their text, and an error starts with `-`. */
export type PlainReply = string | number | boolean | null | PlainReply[];

export class TestStore {
  readonly machine: ReturnType<typeof shardableKvStateMachine>;
  /** The log time of the next entry, in ms. */
  nowMs = 1_000_000;
  index = 0;
  #seed = 0;
  caller: Caller = {
    nowMs: () => this.nowMs,
    random: () => (++this.#seed * 0.618_033_988_75) % 1,
    ownSlots: () => undefined,
    aclRules: () => undefined,
    isMemoryFull: () => false,
  };

  /** For `longWorkMin`, see `shardableKvStateMachine`. */
  constructor(longWorkMin?: number) {
    this.machine = shardableKvStateMachine(1, longWorkMin);
  }

  /** Runs a command, given as words or as one line that is split at spaces. */
  run(command: string | readonly string[]): PlainReply {
    return plainReply(this.reply(command));
  }

  reply(command: string | readonly string[]): Reply {
    const encoded = this.encode(command);
    if (encoded instanceof Uint8Array) return this.submit(encoded);
    return 'reply' in encoded
      ? encoded.reply
      : encoded.transformReply(this.submit(encoded.command));
  }

  encode(command: string | readonly string[]): Encoded {
    const words = typeof command === 'string' ? command.split(' ') : command;
    const [name, subcommand] = words.slice(0, 2).map((word) => word.toLowerCase());
    const record =
      storeCommandsByName.get(name!) ?? storeCommandsByName.get(`${name}|${subcommand}`);
    if (record === undefined) throw new Error(`The table has no command '${name}'.`);
    if (!hasArity(record, words.length)) return { reply: wrongArity(record.name) };
    return record.encode(Arguments.fromWords(words), this.caller);
  }

  /** Applies an encoded write, or evaluates an encoded read. */
  submit(command: Uint8Array): Reply {
    this.machine.tick(this.nowMs);
    if (command[0]! >= firstQueryOpcode) return this.machine.query(command);
    const entry = { index: ++this.index, term: 1, at: this.nowMs, random: () => 0 };
    return this.machine.apply(command, entry);
  }
}

export function plainReply(reply: Reply): PlainReply {
  switch (reply[0]) {
    case replyType.nil:
    case replyType.nilArray:
      return null;
    case replyType.integer:
      return Number(latin1(reply, 1));
    case replyType.boolean:
      return latin1(reply, 1) === 't';
    case replyType.error:
      return latin1(reply);
    case replyType.array:
    case replyType.set:
    case replyType.map:
    case replyType.pairs:
    case replyType.nestedMap:
    case replyType.push: {
      const elements: PlainReply[] = [];
      for (const reader = new FieldReader(reply, 1); reader.hasMore;)
        elements.push(plainReply(reader.field()));
      return elements;
    }
    default:
      return latin1(reply, 1);
  }
}
