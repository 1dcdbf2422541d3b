/**
 * OBJECT and MEMORY USAGE, which describe how a key is stored. Scripts can call them, so their
 * replies depend only on the replicated state, and not on the buffers of one server.
 */
import { syntaxError } from '../../../platform/redis/protocol/errors.js';
import { bulkText, integer, nil, type Reply } from '../../../platform/redis/protocol/reply.js';
import {
  outOfLineBytesMin,
  recordHeaderSize,
  type StoredValue,
  valueSize,
  valueType,
} from '../record.js';
import type { Arguments } from './arguments.js';
import { integerAt } from './collections/parsing.js';
import {
  type CommandDefinition,
  constantWork,
  defineCommand,
  oneReply,
  type StoreCommand,
} from './command.js';

/** The encoding names that Redis reports for large collections. This store uses B-trees for all. */
const treeEncodings: ReadonlyMap<number, string> = new Map([
  [valueType.hash, 'hashtable'],
  [valueType.set, 'hashtable'],
  [valueType.list, 'quicklist'],
  [valueType.sortedSet, 'skiplist'],
]);

/** Returns the name of the Redis encoding that is most similar to how the value is stored. */
function encodingOf({ isString, type, tree, start, end }: StoredValue): string {
  if (isString) return end - start < outOfLineBytesMin ? 'embstr' : 'raw';
  if (type === valueType.stream) return 'stream';
  return tree === undefined ? 'listpack' : treeEncodings.get(type)!;
}

function runOnStoredValue(
  describe: (item: StoredValue, args: Arguments) => Reply,
): CommandDefinition['run'] {
  return (args, { keyspace }) => {
    const item = keyspace.get(args.span(2));
    return item === undefined ? nil : describe(item, args);
  };
}

const memoryUsage = runOnStoredValue((item, args) => {
  const headerBytes = recordHeaderSize(args.span(2), item.version, item.expiresAt);
  return integer(headerBytes + valueSize(item) + (item.tree?.contentBytes ?? 0));
});

const objectDefaults = {
  arity: 3,
  flags: 'readonly',
  group: 'generic',
  keys: [2, 2, 1],
  reply: 'short',
  work: constantWork,
  syntax: 'key',
} as const satisfies Partial<CommandDefinition>;

export const objectCommands: readonly StoreCommand[] = [
  defineCommand({
    ...objectDefaults,
    name: 'object|encoding',
    opcode: 143,
    summary: "Returns Redis's name for the form that is closest to how a value is stored.",
    run: runOnStoredValue((item) => bulkText(encodingOf(item))),
  }),
  defineCommand({
    ...objectDefaults,
    name: 'object|refcount',
    opcode: 144,
    summary: 'Returns 1 for a key that exists, since each key counts as the owner of its value.',
    run: runOnStoredValue(() => oneReply),
  }),
  defineCommand({
    ...objectDefaults,
    name: 'memory|usage',
    opcode: 145,
    arity: -3,
    group: 'server',
    syntax: 'key [SAMPLES count]',
    summary: 'Returns the stored bytes of a key and its value, without spare capacity.',
    run(args, context) {
      for (let index = 3; index < args.count; index += 2) {
        const hasCount = args.keyword(index) === 'samples' && index + 1 < args.count;
        if (!hasCount || integerAt(args, index + 1) < 0) return syntaxError;
      }
      return memoryUsage(args, context);
    },
  }),
];
