/** The run data embedded in the page, with lookup tables for navigation and drawing. */

/** @typedef {import('../runViewModel.js').PageRun} PageRun */

export class RunModel {
  /** @param {PageRun} run */
  constructor(run) {
    this.run = run;
    /** The indexes of the events at which leadership changed, or a fault started or healed. */
    this.milestones = run.events.flatMap((event, index) => (event.isMilestone ? [index] : []));
    /** The indexes of the steps in each lane. */
    this.steps = run.lanes.map((_, lane) =>
      run.events.flatMap((event, index) =>
        event.lane === lane && event.type === 'step' ? [index] : [],
      ),
    );
    /** The longest time that a message was in flight, in ms. */
    this.longestFlightMs = run.arrows.reduce((longest, arrow) => {
      return Math.max(longest, arrow.at - arrow.sentAt);
    }, 0);
    /** The arrow that ends at each event, by event index. */
    this.arrowAt = new Map(run.arrows.map((arrow) => [arrow.event, arrow]));
    this.bandRows = assignBandRows(run.bands);
    this.barRows = run.bars.reduce((rowCount, bar) => Math.max(rowCount, bar.row + 1), 0);
    this.nextBarStartMs = nextBarStarts(run);
  }

  /** Returns the index of the last event at or before a time; 0 if there is none. */
  /** @param {number} at */
  indexAt(at) {
    return Math.max(0, firstAfter(this.run.events, at) - 1);
  }

  /** The index of the step that caused the violation; undefined if there is no violation. */
  get violationIndex() {
    const { violation, lanes } = this.run;
    if (violation === undefined) return undefined;
    const last = this.indexAt(violation.at);
    const lane = lanes.findIndex(({ id }) => id === violation.server);
    return this.lastStep(lane, last) ?? last;
  }

  /** Returns the time range from `count` events before an event to `count` events after it. */
  /** @param {number} index @param {number} count @returns {[number, number]} */
  rangeAround(index, count) {
    const { events, endMs } = this.run;
    return [events[index - count]?.at ?? 0, events[index + count]?.at ?? endMs];
  }

  /** Returns the index of the last step in a lane at or before an event. */
  /** @param {number} lane @param {number} index */
  lastStep(lane, index) {
    const steps = this.steps[lane] ?? [];
    const count = firstWhere(
      steps.length,
      (position) => /** @type {number} */ (steps[position]) > index,
    );
    return steps[count - 1];
  }

  /** Returns an event followed by its chain of causes, newest first. */
  /** @param {number} index @param {number} lengthMax */
  causes(index, lengthMax) {
    const chain = [index];
    for (let current = index; chain.length < lengthMax; ) {
      const cause = (this.run.events[current]?.cause ?? 0) - 1;
      if (cause < 0 || cause >= current) break;
      chain.push(cause);
      current = cause;
    }
    return chain;
  }

  /** Returns the indexes of the events whose descriptions contain all words of the query. */
  /** @param {string} query */
  find(query) {
    const words = query.toLowerCase().split(/\s+/u).filter(Boolean);
    if (words.length === 0) return [];
    return this.run.events.flatMap((event, index) => {
      const server = this.run.lanes[event.lane]?.id ?? '';
      const parts = [event.title, event.summary ?? '', server, event.type, event.state ?? ''];
      const label = parts.join(' ').toLowerCase();
      return words.every((word) => label.includes(word)) ? [index] : [];
    });
  }
}

/** Returns the index of the first item later than `at`, in a list sorted by time. */
/** @param {readonly { readonly at: number }[]} list @param {number} at */
export function firstAfter(list, at) {
  return firstWhere(list.length, (index) => /** @type {{ at: number }} */ (list[index]).at > at);
}

/** Binary search: returns the first index below `count` that satisfies a monotonic predicate. */
/** @param {number} count @param {(index: number) => boolean} predicate */
export function firstWhere(count, predicate) {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (predicate(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Returns, for each operation's bar, the start time of the next bar in its row, in ms. */
/** @param {PageRun} run */
function nextBarStarts({ bars, endMs }) {
  /** @type {Map<number, number>} */
  const nextStartByRow = new Map();
  const nextStarts = bars.map(() => endMs * 2);
  for (let index = bars.length - 1; index >= 0; index--) {
    const bar = bars[index];
    if (bar === undefined) continue;
    nextStarts[index] = nextStartByRow.get(bar.row) ?? endMs * 2;
    nextStartByRow.set(bar.row, bar.from);
  }
  return nextStarts;
}

/** Assigns each fault's band to a row in which it overlaps no other band. */
/** @param {PageRun['bands']} bands */
function assignBandRows(bands) {
  /** @type {number[]} */
  const rowEnds = [];
  return bands.map(({ from, to }) => {
    const freeRow = rowEnds.findIndex((end) => end <= from);
    const row = freeRow < 0 ? rowEnds.length : freeRow;
    rowEnds[row] = to;
    return row;
  });
}
