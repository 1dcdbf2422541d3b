/**
 * Checks the final values against the history of appends: the guarantees of docs/guarantees.md, as
 * far as append-only values can show them.
 */
import { violationLine } from './brokenLine.js';
import type { SentTag } from './history.js';

/** A violated guarantee and its one-line description. */
export interface Violation {
  readonly guarantee: Guarantee;
  readonly line: string;
}

type Guarantee =
  | 'acknowledged tags are present'
  | 'applied once'
  | 'rejected appends are absent'
  | 'only sent tags are present'
  | 'the returned length matches'
  | 'real-time order';

/** An occurrence of a tag in a value. */
interface TagOccurrence {
  readonly tag: string;
  readonly key: string;
  /** The offset of the tag's end in the value. */
  readonly end: number;
}

/**
 * Returns the guarantees that `values` violates. A tag with unknown outcome may occur once or not
 * at all.
 */
export function verifyTags(
  sent: readonly SentTag[],
  values: ReadonlyMap<string, string>,
): readonly Violation[] {
  const byTag = new Map(sent.map((append) => [append.tag, append]));
  const byKey = [...values].map(([key, value]) => occurrencesIn(key, value));
  const occurrences = byKey.flat();
  const seen = new Set(occurrences.map(({ tag }) => tag));
  const appendOf = (occurrence: TagOccurrence): SentTag | undefined => {
    const append = byTag.get(occurrence.tag);
    return append?.key === occurrence.key ? append : undefined;
  };
  const examples: Record<Guarantee, readonly string[]> = {
    'acknowledged tags are present': sent
      .filter(({ tag, outcome }) => outcome.type === 'done' && !seen.has(tag))
      .map(
        ({ tag, key, settledMs }) =>
          `${tag} in ${key}, acknowledged at ${formatSeconds(settledMs)}`,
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
    'real-time order': byKey.flatMap((keyOccurrences) =>
      checkRealTimeOrder(keyOccurrences.flatMap((occurrence) => appendOf(occurrence) ?? [])),
    ),
  };
  return Object.entries(examples).flatMap(([guarantee, cases]) =>
    cases.length === 0
      ? []
      : [{ guarantee: guarantee as Guarantee, line: violationLine(guarantee, cases) }],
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
  const seen = new Set<string>();
  return occurrences.filter(({ tag }) => {
    const isDuplicate = seen.has(tag);
    seen.add(tag);
    return isDuplicate;
  });
}

/** APPEND returns the new length of the value, so the tag must end at that offset. */
function checkReturnedLength({ end }: TagOccurrence, sent: SentTag | undefined): string[] {
  if (sent?.outcome.type !== 'done') return [];
  const { length = end } = sent.outcome;
  return length === end
    ? []
    : [`${sent.tag} in ${sent.key}, returned ${length} but ends at ${end}`];
}

/**
 * Checks real-time order: a tag that was acknowledged before another was sent must precede it.
 * `inValue` lists the tags of one value in order.
 */
function checkRealTimeOrder(inValue: readonly SentTag[]): string[] {
  let earliest: SentTag | undefined;
  const examples: string[] = [];
  for (const append of inValue.toReversed()) {
    if (earliest !== undefined && earliest.settledMs < append.sentMs) {
      const [sent, settled] = [formatSeconds(append.sentMs), formatSeconds(earliest.settledMs)];
      examples.push(
        `${append.tag} in ${append.key}, sent at ${sent}, ` +
          `before ${earliest.tag}, settled at ${settled}`,
      );
    }
    const isDone = append.outcome.type === 'done';
    if (isDone && append.settledMs < (earliest?.settledMs ?? Number.POSITIVE_INFINITY)) {
      earliest = append;
    }
  }
  return examples.toReversed();
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
