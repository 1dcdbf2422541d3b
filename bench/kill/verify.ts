/**
 * Checks the final values against the history of appends, by the rules of
 * docs/3-reference/guarantees.md.
 */
import type { SentTag } from './history.js';
import type { Outage } from './rounds.js';

export interface Violation {
  readonly guarantee: string;
  readonly line: string;
}

interface TagOccurrence {
  readonly tag: string;
  readonly key: string;
  /** The offset of the tag's end in the value. */
  readonly end: number;
}

/** Checks the appended strings (tags) in the final values, and returns the violated guarantees. */
export function verifyTags(
  sent: readonly SentTag[],
  values: ReadonlyMap<string, string>,
): readonly Violation[] {
  const appendsByTag = new Map(sent.map((append) => [append.tag, append]));
  const occurrencesByKey = [...values].map(([key, value]) => occurrencesIn(key, value));
  const occurrences = occurrencesByKey.flat();
  const seenTags = new Set(occurrences.map(({ tag }) => tag));
  const appendOf = (occurrence: TagOccurrence): SentTag | undefined => {
    const append = appendsByTag.get(occurrence.tag);
    return append?.key === occurrence.key ? append : undefined;
  };
  const examples = {
    'acknowledged tags are present': sent
      .filter(({ tag, outcome }) => outcome.type === 'done' && !seenTags.has(tag))
      .map(
        ({ tag, key, settledMs: ms }) => `${tag} in ${key}, acknowledged at ${formatSeconds(ms)}`,
      ),
    'applied once': duplicatesIn(occurrences).map(({ tag, key }) => `${tag} in ${key}, again`),
    'rejected appends are absent': occurrences
      .filter((occurrence) => appendOf(occurrence)?.outcome.type === 'notDone')
      .map(({ tag, key }) => `${tag} in ${key}`),
    'only sent tags are present': occurrences
      .filter((occurrence) => appendOf(occurrence) === undefined)
      .map(({ tag, key }) => `${JSON.stringify(tag)} in ${key}, never sent there`),
    'the returned length matches': occurrences.flatMap((occurrence) =>
      checkReturnedLength(occurrence, appendOf(occurrence)),
    ),
    'real-time order': occurrencesByKey.flatMap((keyOccurrences) =>
      checkRealTimeOrder(keyOccurrences.flatMap((occurrence) => appendOf(occurrence) ?? [])),
    ),
  };
  return Object.entries(examples).flatMap(([guarantee, cases]) =>
    cases.length === 0 ? [] : [{ guarantee, line: violationLine(guarantee, cases) }],
  );
}

function occurrencesIn(key: string, value: string): TagOccurrence[] {
  let end = 0;
  return (value.match(/[^;]*;|[^;]+$/gu) ?? []).map((tag) => {
    end += tag.length;
    return { tag, key, end };
  });
}

/** Returns every occurrence of a tag except its first. */
function duplicatesIn(occurrences: readonly TagOccurrence[]): TagOccurrence[] {
  const seenTags = new Set<string>();
  return occurrences.filter(({ tag }) => {
    const isDuplicate = seenTags.has(tag);
    seenTags.add(tag);
    return isDuplicate;
  });
}

/** Checks that a tag ends at the offset that its APPEND returned as the value's new length. */
function checkReturnedLength({ end }: TagOccurrence, sent: SentTag | undefined): string[] {
  if (sent?.outcome.type !== 'done') return [];
  const { length = end } = sent.outcome;
  return length === end
    ? []
    : [`${sent.tag} in ${sent.key}, returned ${length} but ends at ${end}`];
}

/**
 * Checks real-time order: if one tag was acknowledged before a second tag was sent, the first must
 * precede the second in the value. `appendsInValue` lists the tags of one value in order.
 */
function checkRealTimeOrder(appendsInValue: readonly SentTag[]): string[] {
  let earliestAcknowledged: SentTag | undefined;
  const examples: string[] = [];
  for (const append of appendsInValue.toReversed()) {
    if (earliestAcknowledged !== undefined && earliestAcknowledged.settledMs < append.sentMs) {
      const sent = formatSeconds(append.sentMs);
      const settledTimeText = formatSeconds(earliestAcknowledged.settledMs);
      examples.push(
        `${append.tag} in ${append.key}, sent at ${sent}, ` +
          `before ${earliestAcknowledged.tag}, settled at ${settledTimeText}`,
      );
    }
    const isDone = append.outcome.type === 'done';
    if (isDone && append.settledMs < (earliestAcknowledged?.settledMs ?? Infinity)) {
      earliestAcknowledged = append;
    }
  }
  return examples.toReversed();
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

const examplesMax = 3;

/** Formats a violated guarantee and its first few examples as one line. */
export function violationLine(guarantee: string, cases: readonly string[]): string {
  const examples = cases.slice(0, examplesMax).join('; ');
  const ellipsis = cases.length > examplesMax ? '; …' : '';
  return `${guarantee}: violated ${cases.length} times: ${examples}${ellipsis}`;
}

/**
 * How long after the start of an outage an acknowledgement is still tolerated. An acknowledgement
 * that was sent just before the outage can wait in a socket while the event loop is busy.
 */
export const graceMs = 500;

/** Returns a line for each outage during which an append was acknowledged without a majority. */
export function verifyOutages(sent: readonly SentTag[], outages: readonly Outage[]): string[] {
  return outages.flatMap((outage) => {
    const violations = sent.filter((tag) => isAcknowledgedDuring(tag, outage));
    const [first] = violations;
    if (first === undefined) return [];
    const [sentAt, acknowledgedAt] = [first.sentMs, first.settledMs].map((ms) =>
      (ms - outage.fromMs).toFixed(1),
    );
    return [
      `no acknowledgement without a majority: violated ${violations.length} times: ` +
        `${first.tag}, sent ${sentAt} ms and acknowledged ${acknowledgedAt} ms after the ` +
        'majority was gone',
    ];
  });
}

function isAcknowledgedDuring({ sentMs, settledMs, outcome }: SentTag, { fromMs, toMs }: Outage) {
  if (outcome.type !== 'done' || settledMs <= fromMs || settledMs > toMs) return false;
  return sentMs > fromMs || settledMs > fromMs + graceMs;
}

/** The values of all keys, as read through one server. */
export interface ValuesReading {
  /** Describes which server was read from, and which server was the leader at the time. */
  readonly source: string;
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Returns a message for each guarantee that the values read violate. A value that is read later may
 * differ from an earlier one only by being longer. That happens when an append with unknown outcome
 * commits late.
 */
export function verifyReadings(
  sent: readonly SentTag[],
  readings: readonly ValuesReading[],
): string[] {
  return readings.flatMap((reading, index) => {
    const previous = readings[index - 1];
    const isSame = previous !== undefined && differingKeys(previous, reading, equals).length === 0;
    if (isSame) return [];
    const violations = verifyTags(sent, reading.values).map(
      ({ line }) => `${reading.source}: ${line}`,
    );
    const keys = previous === undefined ? [] : differingKeys(previous, reading, isPrefix);
    if (keys.length === 0) return violations;
    const difference = `differs from the previous reading (${previous!.source})`;
    return [...violations, `${reading.source}: ${difference}: ${keys.join(', ')}`];
  });
}

type ValuePredicate = (before: string, after: string) => boolean;

const equals: ValuePredicate = (before, after) => before === after;
const isPrefix: ValuePredicate = (before, after) => after.startsWith(before);

function differingKeys(
  before: ValuesReading,
  after: ValuesReading,
  compare: ValuePredicate,
): string[] {
  const keys = new Set([...before.values.keys(), ...after.values.keys()]);
  const valueOf = ({ values }: ValuesReading, key: string) => values.get(key) ?? '';
  return [...keys].filter((key) => !compare(valueOf(before, key), valueOf(after, key)));
}
