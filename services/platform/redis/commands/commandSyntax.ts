/**
 * Converts a command's syntax string to the format of COMMAND DOCS, which redis-cli uses for hints.
 *
 * Notation: lower-case words are placeholders and upper-case words are literals. `[]` marks an
 * optional part, `{}` a group, `|` alternatives, and `...` repetition.
 */
import { array, bulkText, mapReply, type Reply, setReply, statusReply } from '../protocol/reply.js';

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

export function commandArguments(syntax: string): readonly ArgumentSpec[] {
  return new SyntaxReader(syntax.match(tokenPattern) ?? []).parseAlternatives();
}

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
