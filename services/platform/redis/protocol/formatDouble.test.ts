import { expect, it } from 'vitest';
import { formatDouble } from './formatDouble.js';

it.each([
  [1.5, '1.5'],
  [-0, '-0'],
  [0.1, '0.10000000000000001'],
  [0.000_25, '0.00025000000000000001'],
  [2 ** -20, '9.5367431640625e-07'],
  [1e16, '10000000000000000'],
  [-1e17, '-1e+17'],
  [1 + 2 ** -17, '1.0000076293945312'],
  [Number.MIN_VALUE, '4.9406564584124654e-324'],
  [Number.NEGATIVE_INFINITY, '-inf'],
])('formats %d as C does with 17 digits', (value, text) => {
  expect(formatDouble(value)).toBe(text);
});
