/** Formats a double as Redis 7.2 and later do: the shortest digits that read back exactly. */

export function formatDouble(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  if (Number.isInteger(value) && Math.abs(value) <= 2 ** 62) return BigInt(value).toString();
  const [mantissa = '', exponentText] = Math.abs(value).toExponential().split('e');
  const digits = mantissa.replace('.', '');
  const exponent = Number(exponentText);
  /** The number of zeros after the digits. Negative: the number of decimal places. */
  const scale = exponent + 1 - digits.length;
  const sign = value < 0 ? '-' : '';
  if (scale >= 0 && scale < 8) return sign + digits + '0'.repeat(scale);
  if (scale >= 0 || (scale <= -7 && Math.abs(exponent) >= 4)) return value.toExponential();
  if (exponent < 0) return `${sign}0.${'0'.repeat(-exponent - 1)}${digits}`;
  return `${sign}${digits.slice(0, exponent + 1)}.${digits.slice(exponent + 1)}`;
}
