/**
 * Checks the final values against the history of appends: the guarantees of docs/guarantees.md, as
 * far as append-only values can show them.
 */
import { brokenLine } from './brokenLine.js';
import type { SentTag } from './history.js';

/** A violated guarantee and its one-line description. */
export interface Breach {
  readonly promise: Law;
  readonly line: string;
}

type Law =
  | 'acknowledged tags are present'
  | 'applied once'
  | 'rejected appends are absent'
  | 'only sent tags are present'
  | 'the returned length matches'
  | 'real-time order';

/** An occurrence of a tag in a value. */
interface Place {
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
): readonly Breach[] {
  const byTag = new Map(sent.map((each) => [each.tag, each]));
  const byKey = [...values].map(([key, value]) => placesIn(key, value));
  const places = byKey.flat();
  const seen = new Set(places.map(({ tag }) => tag));
  const known = (place: Place): SentTag | undefined => {
    const found = byTag.get(place.tag);
    return found?.key === place.key ? found : undefined;
  };
  const wrong: Record<Law, readonly string[]> = {
    'acknowledged tags are present': sent
      .filter(({ tag, outcome }) => outcome.type === 'done' && !seen.has(tag))
      .map(({ tag, key, settledMs }) => `${tag} in ${key}, acknowledged at ${seconds(settledMs)}`),
    'applied once': repeated(places).map(({ tag, key }) => `${tag} in ${key}, again`),
    'rejected appends are absent': places
      .filter((place) => known(place)?.outcome.type === 'notDone')
      .map(({ tag, key }) => `${tag} in ${key}`),
    'only sent tags are present': places
      .filter((place) => known(place) === undefined)
      .map(({ tag, key }) => `${JSON.stringify(tag)} in ${key}, never sent there`),
    'the returned length matches': places.flatMap((place) => misplaced(place, known(place))),
    'real-time order': byKey.flatMap((ofKey) =>
      overtaken(ofKey.flatMap((place) => known(place) ?? [])),
    ),
  };
  return Object.entries(wrong).flatMap(([promise, cases]) =>
    cases.length === 0 ? [] : [{ promise: promise as Law, line: brokenLine(promise, cases) }],
  );
}

function placesIn(key: string, value: string): Place[] {
  let end = 0;
  return (value.match(/[^;]*;|[^;]+$/gu) ?? []).map((tag) => {
    end += tag.length;
    return { tag, key, end };
  });
}

/** Returns every occurrence of a tag except its first. */
function repeated(places: readonly Place[]): Place[] {
  const seen = new Set<string>();
  return places.filter(({ tag }) => {
    const isAgain = seen.has(tag);
    seen.add(tag);
    return isAgain;
  });
}

/** APPEND returns the new length of the value, so the tag must end at that offset. */
function misplaced({ end }: Place, sent: SentTag | undefined): string[] {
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
function overtaken(inValue: readonly SentTag[]): string[] {
  let earliest: SentTag | undefined;
  const wrong: string[] = [];
  for (const each of inValue.toReversed()) {
    if (earliest !== undefined && earliest.settledMs < each.sentMs) {
      const [sent, settled] = [seconds(each.sentMs), seconds(earliest.settledMs)];
      wrong.push(
        `${each.tag} in ${each.key}, sent at ${sent}, ` +
          `before ${earliest.tag}, settled at ${settled}`,
      );
    }
    const isDone = each.outcome.type === 'done';
    if (isDone && each.settledMs < (earliest?.settledMs ?? Number.POSITIVE_INFINITY)) {
      earliest = each;
    }
  }
  return wrong.toReversed();
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
