/** The embedded run, with indexes for navigation and drawing. */

/** @typedef {import('../pageRun.js').PageRun} PageRun */

export class Story {
  /** @param {PageRun} run */
  constructor(run) {
    this.run = run;
    /** The indexes of the events at which leadership changed, or a fault started or healed. */
    this.turns = run.events.flatMap((event, place) => (event.isTurn ? [place] : []));
    /** The indexes of the steps in each lane. */
    this.steps = run.lanes.map((_, lane) =>
      run.events.flatMap((event, place) =>
        event.lane === lane && event.type === 'step' ? [place] : [],
      ),
    );
    /** The longest time that a message was in flight, in ms. */
    this.longestFlight = run.arrows.reduce((most, arrow) => {
      return Math.max(most, arrow.at - arrow.sentAt);
    }, 0);
    /** The arrow that ends at each event, by event index. */
    this.arrowAt = new Map(run.arrows.map((arrow) => [arrow.event, arrow]));
    this.bandRows = rowsOf(run.bands);
    this.barRows = run.bars.reduce((most, bar) => Math.max(most, bar.row + 1), 0);
    this.barFree = freeAfter(run);
  }

  /** Returns the index of the last event at or before a time; 0 if there is none. */
  /** @param {number} at */
  placeAt(at) {
    return Math.max(0, firstAfter(this.run.events, at) - 1);
  }

  /**
   * The index of the violating server's last step, or else of the last event. Undefined if all
   * held.
   */
  get brokenPlace() {
    const { violation, lanes } = this.run;
    if (violation === undefined) return undefined;
    const last = this.placeAt(violation.at);
    const lane = lanes.findIndex(({ id }) => id === violation.server);
    return this.lastStep(lane, last) ?? last;
  }

  /** Returns the time range from `count` events before an event to `count` events after it. */
  /** @param {number} place @param {number} count @returns {[number, number]} */
  around(place, count) {
    const { events, endMs } = this.run;
    return [events[place - count]?.at ?? 0, events[place + count]?.at ?? endMs];
  }

  /** Returns the index of the last step in a lane at or before an event. */
  /** @param {number} lane @param {number} place */
  lastStep(lane, place) {
    const steps = this.steps[lane] ?? [];
    const count = firstWhere(steps.length, (at) => /** @type {number} */ (steps[at]) > place);
    return steps[count - 1];
  }

  /** Returns an event followed by its chain of causes, newest first. */
  /** @param {number} place @param {number} most */
  causes(place, most) {
    const chain = [place];
    for (let at = place; chain.length < most; ) {
      const cause = (this.run.events[at]?.cause ?? 0) - 1;
      if (cause < 0 || cause >= at) break;
      chain.push(cause);
      at = cause;
    }
    return chain;
  }

  /** Returns the indexes of the events whose descriptions contain all words of the query. */
  /** @param {string} asked */
  find(asked) {
    const words = asked.toLowerCase().split(/\s+/u).filter(Boolean);
    if (words.length === 0) return [];
    return this.run.events.flatMap((event, place) => {
      const server = this.run.lanes[event.lane]?.id ?? '';
      const parts = [event.title, event.says ?? '', server, event.type, event.state ?? ''];
      const said = parts.join(' ').toLowerCase();
      return words.every((word) => said.includes(word)) ? [place] : [];
    });
  }
}

/** Returns the index of the first item later than `at`, in a list sorted by time. */
/** @param {readonly { readonly at: number }[]} list @param {number} at */
export function firstAfter(list, at) {
  return firstWhere(list.length, (place) => /** @type {{ at: number }} */ (list[place]).at > at);
}

/** Binary search: returns the first index below `count` that satisfies a monotonic predicate. */
/** @param {number} count @param {(place: number) => boolean} isSo */
export function firstWhere(count, isSo) {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isSo(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Returns, for each bar, the start time of the next bar in its row, in ms. */
/** @param {PageRun} run */
function freeAfter({ bars, endMs }) {
  /** @type {Map<number, number>} */
  const next = new Map();
  const free = bars.map(() => endMs * 2);
  for (let place = bars.length - 1; place >= 0; place--) {
    const bar = bars[place];
    if (bar === undefined) continue;
    free[place] = next.get(bar.row) ?? endMs * 2;
    next.set(bar.row, bar.from);
  }
  return free;
}

/** Assigns each band a row in which it overlaps no other. */
/** @param {PageRun['bands']} bands */
function rowsOf(bands) {
  /** @type {number[]} */
  const free = [];
  return bands.map(({ from, to }) => {
    const at = free.findIndex((end) => end <= from);
    const row = at < 0 ? free.length : at;
    free[row] = to;
    return row;
  });
}
