/** Generates random chunks from a grammar. Most of them run, and some raise errors. */
import { serverRandom } from '../../../sim/random.js';

export function seededRandom(seed: number): () => number {
  const random = serverRandom(seed, 0);
  return () => random.integer(2 ** 30, 'program') / 2 ** 30;
}

/** In a production, `<name>` stands for a production of that name. The first one is a leaf. */
const grammar: Readonly<Record<string, readonly string[]>> = {
  program: [
    'local a, b, c, t = <number>, <number>, <string>, {1, 2, x = 3} <block> <result>',
    'return <library>',
    'return <library>',
  ],
  result: ['return a, b, c, t, <any>'],
  block: ['<statement>', '<statement> <block>', '<statement>\n<statement>\n<block>'],
  statement: [
    'a = <number>',
    'c = c .. <string>',
    'a, b = b, <number>',
    'local b = <number>',
    't[<key>] = <any>',
    'table.insert(t, <number>)',
    'if <condition> then <block> elseif <condition> then <block> else <block> end',
    'for i = <small>, <small> do b = b + i <block> if <condition> then break end end',
    'for _, v in ipairs({<any>, <any>}) do t.v = v <block> end',
    'do local n = 0 repeat n = n + 1 <block> until n > 2 or <condition> end',
    'do local function f(b, ...) <block> return <any>, ... end t.r = {f(<number>, 1)} end',
    't.ok, t.error = pcall(function() <block> return <any> + <any> end)',
  ],
  any: ['<number>', '<string>', '<condition>', '(<condition> and <any> or <any>)', '{<number>}'],
  key: ["'x'", "'y'", '1', '2', '-1', '0.5'],
  small: ['0', '1', '2', '3', '-1', '-2', '5'],
  literal: [
    '<small>',
    '0.1',
    '2.5',
    '255',
    '1e15',
    '123456789.125',
    '1e-7',
    '4294967296',
    '<real>',
  ],
  number: [
    '<literal>',
    'a',
    'b',
    '(<number> + <number>)',
    '<number> * <literal>',
    '(<number> - <number>)',
    '<number> / 4',
    '(<number>) % 7',
    '#(<string>)',
    'math.floor(<number>)',
  ],
  string: [
    "'<text>'",
    'c',
    '(<string> .. <literal> )',
    'tostring(<number>)',
    'type(<any>)',
    'string.sub(<string>, <small>, <small>)',
  ],
  condition: [
    'true',
    'nil',
    '(<number> < <number>)',
    '(<any> == <any>)',
    '(not <any>)',
    '(<number> >= <number>)',
    '(<condition> or <condition>)',
  ],
  text: ['<character>', '<character><text>', '<character><character><text>', ''],
  character: ['a', 'a', 'b', 'B', '1', ' ', '(', ')', '.', '-', ']', '%', '\\0', '\\200'],
  pattern: [
    '<item>',
    '<item><pattern>',
    '<item><repeat><pattern>',
    '(<pattern>)<pattern>',
    '^<pattern>',
    '<item><repeat>$',
  ],
  item: [
    '<character>',
    '.',
    '%a',
    '%d',
    '%S',
    '%w',
    '%p',
    '%z',
    '[<text>]',
    '[^a-b]',
    '[%a-]',
    '%b()',
    '%f[%w]',
    '%1',
    '()',
  ],
  repeat: ['*', '+', '-', '?'],
  directive: ['%<flag><flag><width><precision>'],
  flag: ['', '', '-', '+', ' ', '#', '0'],
  width: ['', '', '3', '12'],
  precision: ['', '.0', '.1', '.3', '.14', '.20'],
  conversion: ['d', 'e', 'E', 'f', 'f', 'g', 'G', 'x', 'X', 'o', 'u', 's'],
  json: [
    '<literal>',
    '"<escape><escape>"',
    '[<json>,<json>]',
    '{"a":<json>, "b" :<json>}',
    'null',
    'true',
    '[]',
    '<json><junk>',
    '<junk><json>',
  ],
  escape: ['a', '\\\\n', '\\\\u00e9', '\\\\ud83d\\\\ude00', '\\\\ud83d', '\\\\x', '\\200'],
  junk: [' ', ',', ']', '}', '"', '-', '+', '0', 'e', 'inf', ':', '[', '{'],
  data: [
    '<literal>',
    "'<text>'",
    '{<data>, <data>}',
    '{k = <data>}',
    '{}',
    'false',
    '(0 - <literal>)',
  ],
  bytes: ['<byte>', '<byte><bytes>', '<byte><byte><bytes>'],
  byte: [
    '\\0',
    '\\1',
    '\\129',
    '\\146',
    '\\161',
    '\\192',
    '\\196',
    '\\205',
    '\\209',
    '\\217',
    '\\220',
    '\\255',
  ],
  layout: ['b', 'B', 'h', 'H', 'i3', 'I', 'l', 'd', 'f', '><layout>', '!4<layout>', 'x<layout>'],
  unary: ['exp', 'sin', 'cos', 'tan', 'atan', 'tanh', 'floor', 'frexp', 'modf'],
  bitwise: ['band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror', 'tohex'],
  library: [
    "string.find('<text><text>', '<pattern>', <small>)",
    "string.match('<text><text>', '<pattern>')",
    "string.gsub('<text><text>', '<pattern>', '<%1%0<character>>')",
    "string.format('<directive><conversion>', <literal>)",
    "string.format('<directive><conversion>', <real>)",
    "tonumber('<junk><literal>'), tonumber('<literal><junk>'), tonumber('<text>', 16)",
    "cjson.decode('<json>')",
    'cjson.encode(<data>), cmsgpack.pack(<data>), cmsgpack.unpack(cmsgpack.pack(<data>))',
    "cmsgpack.unpack('<bytes>')",
    "struct.pack('<layout> <layout>', <literal>, <literal>)",
    "struct.unpack('<layout> <layout>', '<bytes><bytes>')",
    'bit.<bitwise>(<literal>, <small>), bit.<bitwise>(<real>, 7)',
    // A C library may be wrong in the last bit, so only ten digits are compared.
    "('%.10g %.10g'):format(math.<unary>(<real>), math.abs(<real>) ^ (<small> / 3))",
    "('%.10g %.10g'):format(math.log(math.abs(<real>)), math.atan2(<real>, <literal>))",
    "('%.10g %.10g'):format(math.asin(math.sin(<real>) / 2), math.acos(<small> / 5))",
    "('%.10g %.10g'):format(math.sinh(<literal>), math.cosh(<real>))",
  ],
};

export function randomChunk(random: () => number): string {
  const expand = (name: string, depth: number): string => {
    if (name === 'real')
      return `${(random() * 20 - 10).toFixed(random() * 17)}e${Math.floor(random() * 12) - 6}`;
    const productions = grammar[name]!;
    const production = productions[depth > 7 ? 0 : Math.floor(random() * productions.length)]!;
    return production.replaceAll(/<([a-z]+)>/gu, (_, inner: string) => expand(inner, depth + 1));
  };
  return expand('program', 0);
}

const fragments = [
  ...'( ) [ ] { } = == ~ , ; : . .. ... - -- # " \' \\ [[ ]] [=[ 0x 1e \n \r \x01 \xff'.split(' '),
  ...'end do then else until function local return break for in not'
    .split(' ')
    .map((word) => ` ${word} `),
];

/** Deletes or inserts a little text at a few positions. */
export function mutate(source: string, random: () => number): string {
  const below = (count: number): number => Math.floor(random() * count);
  let text = source;
  for (let edits = 1 + below(3); edits > 0; edits--) {
    const position = below(text.length);
    const inserted = below(3) === 0 ? '' : fragments[below(fragments.length)];
    text = text.slice(0, position) + inserted + text.slice(position + below(4));
  }
  return text;
}
