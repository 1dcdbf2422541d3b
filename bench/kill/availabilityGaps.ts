/** Finds gaps: intervals in which no client received an acknowledgement. */

/** The interval between two consecutive acknowledgements. */
export interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
}

export function gapMs({ fromMs, toMs }: Gap): number {
  return toMs - fromMs;
}

/** Returns the gaps of at least `gapMsMin` that end in (fromMs, toMs]. The input must be sorted. */
export function gapsWithin(
  acknowledgedMs: readonly number[],
  fromMs: number,
  toMs: number,
  gapMsMin = 0,
): Gap[] {
  const gaps: Gap[] = [];
  const firstIndex = firstIndexAfter(acknowledgedMs, fromMs);
  let lastMs = acknowledgedMs[firstIndex - 1] ?? fromMs;
  for (let i = firstIndex; lastMs < toMs; i++) {
    const nextMs = Math.min(acknowledgedMs[i] ?? toMs, toMs);
    if (nextMs - lastMs >= gapMsMin) gaps.push({ fromMs: lastMs, toMs: nextMs });
    lastMs = nextMs;
  }
  return gaps;
}

/** Returns the longest gap between acknowledgements that ends in (fromMs, toMs]; empty if none. */
export function longestGap(acknowledgedMs: readonly number[], fromMs: number, toMs: number): Gap {
  return gapsWithin(acknowledgedMs, fromMs, toMs).reduce(
    (longest, gap) => (gapMs(gap) > gapMs(longest) ? gap : longest),
    { fromMs, toMs: fromMs },
  );
}

/** Counts the acknowledgements in each of `binCount` bins of `binMs`, starting at `fromMs`. */
export function countsPerBin(
  acknowledgedMs: readonly number[],
  fromMs: number,
  binMs: number,
  binCount: number,
): number[] {
  const counts = Array.from({ length: binCount }, () => 0);
  for (let i = firstIndexAfter(acknowledgedMs, fromMs); i < acknowledgedMs.length; i++) {
    const bin = Math.floor((acknowledgedMs[i]! - fromMs) / binMs);
    if (bin >= binCount) break;
    counts[bin]!++;
  }
  return counts;
}

/** Returns the index of the first of the ascending `times` that is greater than `ms`. */
function firstIndexAfter(times: readonly number[], ms: number): number {
  let [low, high] = [0, times.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (times[middle]! > ms) high = middle;
    else low = middle + 1;
  }
  return low;
}
