/** Verifies what was read at the end through one server after another. */
import type { SentTag } from './history.js';
import { verifyTags } from './verifyTags.js';

/** All values, as read through one server. */
export interface Reading {
  /** Names the server and the leader at the time. */
  readonly source: string;
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Returns a line for each guarantee that a reading violates. A later reading may only extend an
 * earlier one, which happens when an append with unknown outcome commits late.
 */
export function verifyReadings(
  sent: readonly SentTag[],
  readings: readonly Reading[],
): readonly string[] {
  let lastReading: Reading | undefined;
  return readings.flatMap((reading) => {
    const previous = lastReading;
    lastReading = reading;
    const isSame = previous !== undefined && differingKeys(previous, reading, equals).length === 0;
    if (isSame) return [];
    const violations = verifyTags(sent, reading.values).map(
      ({ line }) => `${reading.source}: ${line}`,
    );
    const keys = previous === undefined ? [] : differingKeys(previous, reading, isPrefix);
    if (keys.length === 0) return violations;
    return [
      ...violations,
      `${reading.source}: differs from the previous ` +
        `reading (${previous!.source}): ${keys.join(', ')}`,
    ];
  });
}

type ValuePredicate = (before: string, after: string) => boolean;

const equals: ValuePredicate = (before, after) => before === after;
const isPrefix: ValuePredicate = (before, after) => after.startsWith(before);

function differingKeys(before: Reading, after: Reading, compare: ValuePredicate): string[] {
  const keys = new Set([...before.values.keys(), ...after.values.keys()]);
  const valueOf = ({ values }: Reading, key: string) => values.get(key) ?? '';
  return [...keys].filter((key) => !compare(valueOf(before, key), valueOf(after, key)));
}
