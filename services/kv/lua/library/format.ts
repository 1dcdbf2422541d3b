/** `string.format`, with the conversions and flags of C's `printf`. */
import { fail } from '../callStack.js';
import { charge, StringBuilder } from '../meter.js';
import { formatFloat, toInt64, toUint64 } from '../numbers.js';
import type { Value } from '../values.js';
import { failOnArgument, numberAt, stringAt, untilZero } from './builtin.js';

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

const directivePattern = /([-+ #0]*)(\d{0,2})(?:\.(\d{0,2}))?([^]?)/y;
const quotedEscapes: Readonly<Record<string, string>> = { '\r': '\\r', '\0': '\\000' };

export function format(args: Value[]): string {
  const template = stringAt(args, 0);
  const output = new StringBuilder();
  for (let offset = 0, index = 0; ;) {
    const percent = template.indexOf('%', offset);
    output.add(template.slice(offset, percent < 0 ? undefined : percent));
    if (percent < 0) return output.build();
    if (template[percent + 1] === '%') {
      output.add('%');
      offset = percent + 2;
      continue;
    }
    if (++index >= args.length) failOnArgument(index, 'no value');
    directivePattern.lastIndex = percent + 1;
    const [all, flags = '', width, precision, conversion = ''] = directivePattern.exec(template)!;
    charge(50 + all.length);
    if (flags.length > 5) fail('invalid format (repeated flags)');
    if (/\d/u.test(conversion)) fail('invalid format (width or precision too long)');
    const digits = precision === undefined ? undefined : Number(precision);
    output.add(
      convert({ flags, width: Number(width), precision: digits, conversion }, args, index),
    );
    offset = percent + 1 + all.length;
  }
}

function convert(directive: Directive, args: readonly Value[], index: number): string {
  const { conversion, precision } = directive;
  switch (conversion) {
    case 'c':
      return untilZero(pad(directive, String.fromCharCode(numberAt(args, index) & 255)));
    case 'd':
    case 'i':
      return formatInteger(directive, BigInt(toInt64(numberAt(args, index))));
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return formatInteger(directive, toUint64(numberAt(args, index)));
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return formatDouble(directive, numberAt(args, index));
    case 'q': {
      const text = stringAt(args, index);
      charge(8 * text.length);
      const escaped = text.replaceAll(/["\\\n\r\0]/gu, (c) => quotedEscapes[c] ?? `\\${c}`);
      return `"${escaped}"`;
    }
    case 's': {
      const text = stringAt(args, index);
      if (precision === undefined && text.length >= 100) return text;
      return pad(directive, untilZero(text.slice(0, precision)));
    }
    default:
      return fail(`invalid option '%${untilZero(conversion)}' to 'format'`);
  }
}

function pad({ flags, width }: Directive, text: string, prefix = '', mayUseZeros = false): string {
  if (flags.includes('-')) return (prefix + text).padEnd(width);
  if (mayUseZeros && flags.includes('0')) return prefix + text.padStart(width - prefix.length, '0');
  return (prefix + text).padStart(width);
}

function signOf({ flags }: Directive, isNegative: boolean): string {
  if (isNegative) return '-';
  return ['+', ' '].find((flag) => flags.includes(flag)) ?? '';
}

function formatInteger(directive: Directive, value: bigint): string {
  const { conversion, precision, flags } = directive;
  const radix = { o: 8, x: 16, X: 16 }[conversion] ?? 10;
  let digits = precision === 0 && value === 0n ? '' : (value < 0n ? -value : value).toString(radix);
  digits = digits.padStart(precision ?? 0, '0');
  let prefix = 'di'.includes(conversion) ? signOf(directive, value < 0n) : '';
  if (flags.includes('#') && radix === 8 && !digits.startsWith('0')) digits = `0${digits}`;
  if (flags.includes('#') && radix === 16 && value !== 0n) prefix = '0x';
  const text = pad(directive, digits, prefix, precision === undefined);
  return conversion === 'X' ? text.toUpperCase() : text;
}

function formatDouble(directive: Directive, value: number): string {
  const { conversion, precision = 6, flags } = directive;
  const style = conversion.toLowerCase() as 'e' | 'f' | 'g';
  const signed = formatFloat(value, style, precision, flags.includes('#'));
  const isNegative = signed.startsWith('-');
  const digits = signed.slice(isNegative ? 1 : 0);
  const text = pad(directive, digits, signOf(directive, isNegative), Number.isFinite(value));
  return style === conversion ? text : text.toUpperCase();
}
