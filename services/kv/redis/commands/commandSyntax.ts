/**
 * The argument syntax of each command, and the translation of that syntax for COMMAND DOCS.
 * redis-cli uses COMMAND DOCS to show hints.
 *
 * Notation: lower-case words are placeholders and upper-case words are literals. `[]` marks an
 * optional part, `{}` a group, `|` alternatives, and `...` repetition.
 */
import {
  array,
  bulkText,
  mapReply,
  type Reply,
  setReply,
  statusReply,
} from '../../protocol/reply.js';

const expiryOptions =
  'EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds';
const expiryConditions = '[NX|XX|GT|LT]';
const flushModes = '[ASYNC|SYNC]';

/** Syntax by command name. Commands that are not listed take no arguments. */
const commandSyntax: Readonly<Record<string, string>> = {
  set: `key value [NX|XX] [GET] [${expiryOptions}|KEEPTTL]`,
  get: 'key',
  append: 'key value',
  strlen: 'key',
  mget: 'key...',
  mset: '{key value}...',
  msetnx: '{key value}...',
  setnx: 'key value',
  setex: 'key seconds value',
  psetex: 'key milliseconds value',
  getset: 'key value',
  getdel: 'key',
  getex: `key [${expiryOptions}|PERSIST]`,
  getrange: 'key start end',
  substr: 'key start end',
  setrange: 'key offset value',
  incr: 'key',
  decr: 'key',
  incrby: 'key increment',
  decrby: 'key decrement',
  incrbyfloat: 'key amount',
  del: 'key...',
  unlink: 'key...',
  exists: 'key...',
  touch: 'key...',
  type: 'key',
  expire: `key seconds ${expiryConditions}`,
  pexpire: `key milliseconds ${expiryConditions}`,
  expireat: `key unix-time-seconds ${expiryConditions}`,
  pexpireat: `key unix-time-milliseconds ${expiryConditions}`,
  persist: 'key',
  ttl: 'key',
  pttl: 'key',
  expiretime: 'key',
  pexpiretime: 'key',
  rename: 'key newkey',
  renamenx: 'key newkey',
  copy: 'source destination [DB destination-db] [REPLACE]',
  scan: 'cursor [MATCH pattern] [COUNT count] [TYPE type]',
  keys: 'pattern',
  flushall: flushModes,
  flushdb: flushModes,
  watch: 'key...',
  hello: '[protover] [AUTH username password] [SETNAME clientname]',
  auth: '[username] password',
  select: 'index',
  'client|list': '[TYPE type] [ID client-id...]',
  'client|setname': 'connection-name',
  'client|setinfo': 'LIB-NAME libname|LIB-VER libver',
  'client|kill': 'ip:port|ID client-id|TYPE type|ADDR ip:port|LADDR ip:port|SKIPME yes/no',
  'client|reply': 'ON|OFF|SKIP',
  'client|no-evict': 'ON|OFF',
  'client|no-touch': 'ON|OFF',
  ping: '[message]',
  echo: 'message',
  info: '[section...]',
  'config|get': 'parameter...',
  'config|set': '{parameter value}...',
  'function|flush': flushModes,
  debug: 'word...',
  'command|docs': '[command-name...]',
  'command|info': '[command-name...]',
  'command|list': '[FILTERBY filter]',
  'command|getkeys': 'command [arg...]',
  'cluster|keyslot': 'key',
  'cluster|countkeysinslot': 'slot',
  'cluster|getkeysinslot': 'slot count',
  'cluster|replicas': 'node-id',
  'cluster|count-failure-reports': 'node-id',
  'raftchart|status': '[group]',
  'raftchart|snapshot': '[group]',
  'raftchart|members': '[group]',
  'raftchart|transfer': '[server] [group]',
  'raftchart|change': 'change [group]',
  'raftchart|plan': 'event',
  'raftchart|preview': 'event',
};

/**
 * The Redis argument type of each placeholder in the syntax. A placeholder that is not listed here
 * or in `integerPlaceholders` is a string.
 */
const placeholderTypes: Readonly<Record<string, string>> = {
  key: 'key',
  newkey: 'key',
  source: 'key',
  destination: 'key',
  pattern: 'pattern',
  amount: 'double',
  'unix-time-seconds': 'unix-time',
  'unix-time-milliseconds': 'unix-time',
};
const integerPlaceholders = new Set(
  'seconds milliseconds start end offset increment decrement cursor count index slot'.split(' '),
);
for (const name of ['destination-db', 'protover', 'client-id']) integerPlaceholders.add(name);

/** Matches a word, a bar, an ellipsis or a bracket. */
const tokenPattern = /[[\]{}|]|\.{3}|[^\s[\]{}|.]+/gu;

/** An argument, or a group of arguments. */
export interface ArgumentSpec {
  readonly name: string;
  /** A Redis argument type, such as `key`, `integer`, `pure-token`, `oneof` or `block`. */
  readonly type: string;
  /**
   * The literal keyword that precedes the argument. For a `pure-token`, the keyword is the whole
   * argument.
   */
  readonly token?: string;
  readonly parts?: readonly ArgumentSpec[];
  readonly isOptional?: boolean;
  readonly isMultiple?: boolean;
}

/** Returns the parsed arguments of a command. */
export function commandArguments(name: string): readonly ArgumentSpec[] {
  return new SyntaxReader(commandSyntax[name]?.match(tokenPattern) ?? []).parseAlternatives();
}

/** Formats arguments for COMMAND DOCS. */
export function documentedArguments(specs: readonly ArgumentSpec[]): Reply {
  return array(
    specs.map((spec) => {
      const flags = [spec.isOptional && 'optional', spec.isMultiple && 'multiple'].filter(Boolean);
      const fields: [string, Reply][] = [
        ['name', bulkText(spec.name)],
        ['type', bulkText(spec.type)],
      ];
      if (spec.token !== undefined) fields.push(['token', bulkText(spec.token)]);
      if (flags.length > 0)
        fields.push(['flags', setReply(flags.map((flag) => statusReply(String(flag))))]);
      if (spec.parts !== undefined) fields.push(['arguments', documentedArguments(spec.parts)]);
      return mapReply(fields);
    }),
  );
}

class SyntaxReader {
  readonly #tokens: string[];

  constructor(tokens: readonly string[]) {
    this.#tokens = [...tokens];
  }

  /** Parses up to the end or a closing bracket. Alternatives become one `oneof` argument. */
  parseAlternatives(): ArgumentSpec[] {
    const branches: ArgumentSpec[][] = [[]];
    for (let word = this.#tokens.shift(); word !== undefined; word = this.#tokens.shift()) {
      const branch = branches.at(-1)!;
      if (word === ']' || word === '}') break;
      if (word === '|') branches.push([]);
      else if (word === '...') branch.push({ ...branch.pop()!, isMultiple: true });
      else branch.push(this.parseArgument(word));
    }
    if (branches.length === 1) return branches[0]!;
    return [{ name: 'choice', type: 'oneof', parts: branches.map(asOneArgument) }];
  }

  parseArgument(word: string): ArgumentSpec {
    if (word === '{') return asOneArgument(this.parseAlternatives());
    if (word === '[') return { ...asOneArgument(this.parseAlternatives()), isOptional: true };
    if (word !== word.toUpperCase()) return placeholder(word);
    const [nextToken = ''] = this.#tokens;
    if (/^[a-z]/u.test(nextToken)) return { ...placeholder(this.#tokens.shift()!), token: word };
    return { name: word.toLowerCase(), type: 'pure-token', token: word };
  }
}

const placeholder = (name: string): ArgumentSpec => ({
  name,
  type: placeholderTypes[name] ?? (integerPlaceholders.has(name) ? 'integer' : 'string'),
});

const asOneArgument = (specs: readonly ArgumentSpec[]): ArgumentSpec =>
  specs.length === 1 ? specs[0]! : { name: 'group', type: 'block', parts: specs };
