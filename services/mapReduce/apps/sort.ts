/**
 * Sorts lines by UTF-16 code units. Lines are range-partitioned by their first character, so the
 * concatenated outputs are sorted too.
 */
import type { MapReduceApp } from '../job/app.js';

/**
 * The number of ASCII characters. Lines that start with an ASCII character are spread over the
 * partitions. All other lines go to the last partition.
 */
const asciiCount = 128;

export const sort: MapReduceApp<number> = {
  reads: 'lines',
  map(_, lines, emit) {
    for (const line of lines) emit(line, 1);
  },
  combine: (a, b) => a + b,
  partition(line, parts) {
    const first = line === '' ? 0 : Math.min(line.charCodeAt(0), asciiCount - 1);
    return Math.floor((first * parts) / asciiCount);
  },
  *reduce(_, values) {
    for (const times of values) for (let index = 0; index < times; index++) yield '';
  },
};

export default sort;
