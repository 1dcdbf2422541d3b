/**
 * Sorts lines by UTF-16 code units. Keys are partitioned by range, so the output files are sorted
 * when concatenated.
 */
import type { MapReduceApp } from '../job/app.js';

/** The number of ASCII codes. Lines that start with other characters go to the last partition. */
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
  streamsValues: true,
  *reduce(_, values) {
    for (const times of values) for (let index = 0; index < times; index++) yield '';
  },
};

export default sort;
