/**
 * Size and record limits of a WAL segment.
 *
 * The smallest allowed segment holds its header and one batch. That batch has space for the longest
 * vote record, and for a checkpoint of a dozen servers with ids of ordinary length. A spare segment
 * therefore keeps term and vote writable on a full disk. To rotate segments even more often, lower
 * the record limit. That is slow, but useful for testing rotation.
 */

/** Capacity of a segment. */
export interface WalLimits {
  readonly segmentBytes: number;
  readonly segmentRecordsMax: number;
}

const segmentBytesMin = 2048;
/** Maximum segment size: a segment is read into one buffer, and offsets are stored as 32 bits. */
const segmentBytesMax = 2 ** 31;
const segmentBytesDefault = 16 * 1024 * 1024;

/** Applies the defaults to `options`. Throws a RangeError for invalid limits. */
export function walLimits(options: Partial<WalLimits>): WalLimits {
  const { segmentBytes = segmentBytesDefault } = options;
  const { segmentRecordsMax = Number.POSITIVE_INFINITY } = options;
  const isValidSize = Number.isSafeInteger(segmentBytes) && segmentBytes >= segmentBytesMin;
  if (!isValidSize)
    throw new RangeError(`segmentBytes: ${segmentBytes} is not ${segmentBytesMin} or more`);
  if (segmentBytes > segmentBytesMax)
    throw new RangeError(`segmentBytes: ${segmentBytes} is more than ${segmentBytesMax} (2 GiB)`);
  const isValidCount = Number.isSafeInteger(segmentRecordsMax) && segmentRecordsMax >= 1;
  if (!isValidCount && segmentRecordsMax !== Number.POSITIVE_INFINITY)
    throw new RangeError(`segmentRecordsMax: ${segmentRecordsMax} is not 1 or more`);
  return { segmentBytes, segmentRecordsMax };
}
