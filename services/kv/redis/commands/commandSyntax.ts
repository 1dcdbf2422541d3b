/**
 * The argument syntax of each command, and its translation for COMMAND DOCS, which redis-cli uses
 * for hints.
 *
 * Notation: lower-case words are placeholders and upper-case words are literals. `[]` marks an
 * optional part, `{}` a group, `|` alternatives, and `...` repetition.
 */
import { array, bulkText, map, type Reply, setOf, status } from '../reply.js';

const until = 'EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds';
const when = '[NX|XX|GT|LT]';
const flush = '[ASYNC|SYNC]';

/** Syntax by command name. Commands that are not listed take no arguments. */
const commandSyntax: Readonly<Record<string, string>> = {
  set: `key value [NX|XX] [GET] [${until}|KEEPTTL]`,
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
  getex: `key [${until}|PERSIST]`,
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
  expire: `key seconds ${when}`,
  pexpire: `key milliseconds ${when}`,
  expireat: `key unix-time-seconds ${when}`,
  pexpireat: `key unix-time-milliseconds ${when}`,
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
  flushall: flush,
  flushdb: flush,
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
  'function|flush': flush,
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
};

/**
 * Redis argument types by placeholder. Others are strings, unless listed in `integerPlaceholders`.
 */
const types: Readonly<Record<string, string>> = {
  key: 'key',
  newkey: 'key',
  source: 'key',
  destination: 'key',
  pattern: 'pattern',
  amount: 'double',
  'unix-time-seconds': 'unix-time',
  'unix-time-milliseconds': 'unix-time',
};
const integers = new Set(
  'seconds milliseconds start end offset increment decrement cursor count index slot'.split(' '),
);
for (const name of ['destination-db', 'protover', 'client-id']) integers.add(name);

/** Matches a word, a bar, an ellipsis or a bracket. */
const token = /[[\]{}|]|\.{3}|[^\s[\]{}|.]+/gu;

/** An argument, or a group of arguments. */
export interface Argument {
  readonly name: string;
  /** A Redis argument type, such as `key`, `integer`, `pure-token`, `oneof` or `block`. */
  readonly type: string;
  /** The literal that precedes the argument or, for a `pure-token`, constitutes it. */
  readonly token?: string;
  readonly parts?: readonly Argument[];
  readonly isOptional?: boolean;
  readonly isMultiple?: boolean;
}

/** Returns the parsed arguments of a command. */
export function commandArguments(name: string): readonly Argument[] {
  return new SyntaxReader(commandSyntax[name]?.match(token) ?? []).alternatives();
}

/** Formats arguments for COMMAND DOCS. */
export function documentedArguments(all: readonly Argument[]): Reply {
  return array(
    all.map((one) => {
      const flags = [one.isOptional && 'optional', one.isMultiple && 'multiple'].filter(Boolean);
      const fields: [string, Reply][] = [
        ['name', bulkText(one.name)],
        ['type', bulkText(one.type)],
      ];
      if (one.token !== undefined) fields.push(['token', bulkText(one.token)]);
      if (flags.length > 0)
        fields.push(['flags', setOf(flags.map((flag) => status(String(flag))))]);
      if (one.parts !== undefined) fields.push(['arguments', documentedArguments(one.parts)]);
      return map(fields);
    }),
  );
}

class SyntaxReader {
  readonly #tokens: string[];

  constructor(tokens: readonly string[]) {
    this.#tokens = [...tokens];
  }

  /** Parses up to the end or a closing bracket. Alternatives become one `oneof` argument. */
  alternatives(): Argument[] {
    const branches: Argument[][] = [[]];
    for (let next = this.#tokens.shift(); next !== undefined; next = this.#tokens.shift()) {
      const branch = branches.at(-1)!;
      if (next === ']' || next === '}') break;
      if (next === '|') branches.push([]);
      else if (next === '...') branch.push({ ...branch.pop()!, isMultiple: true });
      else branch.push(this.#argument(next));
    }
    if (branches.length === 1) return branches[0]!;
    return [{ name: 'choice', type: 'oneof', parts: branches.map(single) }];
  }

  #argument(next: string): Argument {
    if (next === '{') return single(this.alternatives());
    if (next === '[') return { ...single(this.alternatives()), isOptional: true };
    if (next !== next.toUpperCase()) return named(next);
    const [following = ''] = this.#tokens;
    if (/^[a-z]/u.test(following)) return { ...named(this.#tokens.shift()!), token: next };
    return { name: next.toLowerCase(), type: 'pure-token', token: next };
  }
}

const named = (name: string): Argument => ({
  name,
  type: types[name] ?? (integers.has(name) ? 'integer' : 'string'),
});

const single = (all: readonly Argument[]): Argument =>
  all.length === 1 ? all[0]! : { name: 'group', type: 'block', parts: all };
