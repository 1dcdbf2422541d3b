/** Formats a double as Redis 7.0 does, with C's `%.17g`. */

const digitCount = 17;

export function formatDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : String(value);
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  const [mantissa = '', exponentText] = roundHalfToEven(Math.abs(value)).split('e');
  const digits = mantissa.replace('.', '').replace(/0+$/u, '');
  const exponent = Number(exponentText);
  const sign = value < 0 ? '-' : '';
  if (exponent < -4 || exponent >= digitCount) {
    const suffix = `e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
    return sign + withPoint(digits, 1) + suffix;
  }
  if (exponent < 0) return `${sign}0.${'0'.repeat(-exponent - 1)}${digits}`;
  return sign + withPoint(digits.padEnd(exponent + 1, '0'), exponent + 1);
}

/** Like `toExponential`, but rounds an exact tie to even instead of up. */
function roundHalfToEven(value: number): string {
  const isTie = /[02468]5e/u.test(value.toExponential(digitCount));
  const tie = isTie ? /^(.{18})50+(e.*)$/u.exec(value.toExponential(100)) : null;
  return tie === null ? value.toExponential(digitCount - 1) : tie[1]! + tie[2]!;
}

const withPoint = (digits: string, position: number): string =>
  digits.length > position ? `${digits.slice(0, position)}.${digits.slice(position)}` : digits;
