/**
 * Splits a large chart into pictures that are each readable on one screen.
 *
 * The first picture is the overview. A compound state that does not fit into its parent's picture
 * is collapsed there, and gets a picture of its own. If a state has too many children even then,
 * they are spread over numbered pages. Each transition is drawn in full in the picture of its
 * source. A target that lies in another picture appears as a dotted box.
 */

import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { changeInside } from '../chartDiff.js';
import { guardTextOf, uniqueNames } from '../descriptions.js';
import { computedPlaceholder } from '../names.js';
import { asFinalState, retargeter } from '../topLevelState.js';
import { chooseLayout, type LayoutOptions, screenShareOf } from './chooseLayout.js';
import { compactLayout } from './compactLayout.js';
import { contentOf, type Detail } from './detail.js';
import { type Drawing, lineHeight, readableScaleMin, screenScale } from './drawing.js';
import { withSharedTargets } from './sharedTargets.js';

export interface ChartPart {
  /** The path of the state that is drawn, and any page. Empty for the overview. */
  readonly path: readonly string[];
  readonly drawing: Drawing;
}

/** The id of a box that stands for a state of another picture starts with this text. */
const outsideIdPrefix = 'outside: ';
/** A compound state with fewer descendants is collapsed only if nothing else helps. */
const smallStatesMax = 5;
/** The share of a screen that boxes and labels fill on a page, and at most in any picture. */
const screenShares = { page: 0.13, max: 0.2 } as const;

export function splitChart(chart: Chart, options: LayoutOptions): Promise<readonly ChartPart[]> {
  return new Splitter(chart, options).partsOf(chart, []);
}

/** Some children of a state, with some of their transitions and of the state's own. */
interface Page {
  readonly view: ChartState;
  readonly drawing: Drawing;
}

/** What stays together on a page: the transitions of one state for one event. */
type Item = readonly [state: ChartState, transitions: readonly ChartTransition[]];

class Splitter {
  readonly #states: ReadonlyMap<string, ChartState>;
  readonly #names: ReadonlyMap<string, string>;
  readonly #detail: Detail;
  readonly #direction: LayoutOptions['direction'];
  readonly #allArrows: boolean;

  constructor(chart: Chart, { detail = 'auto', direction, allArrows = false }: LayoutOptions) {
    this.#states = new Map(statesOf(chart).map((state) => [state.id, state]));
    this.#names = uniqueNames(chart);
    this.#detail = detail === 'auto' ? 'events' : detail;
    this.#direction = direction;
    this.#allArrows = allArrows;
  }

  async partsOf(state: ChartState, path: readonly string[]): Promise<readonly ChartPart[]> {
    // The parent's picture shows the transitions that leave the state itself.
    const own = { ...state, transitions: transitionsThat('stay', state) };
    let collapsed: readonly ChartState[] | undefined;
    let drawing: Drawing | undefined;
    for (const sizeMax of [Number.POSITIVE_INFINITY, smallStatesMax, 1]) {
      const large = state.states.filter((child) => statesOf(child).length > sizeMax);
      if (drawing !== undefined || large.length === collapsed?.length) continue;
      collapsed = large;
      drawing = await this.#fitted(this.#collapse(own, large));
    }
    const name = path.join('.') || state.name;
    let parts = drawing
      ? [{ path, drawing: this.#captioned(drawing, name) }]
      : await this.#pagedParts(this.#collapse(own, collapsed!), path, name);
    for (const child of collapsed!)
      parts = [...parts, ...(await this.partsOf(child, [...path, child.name]))];
    return parts;
  }

  #captioned(drawing: Drawing, name: string): Drawing {
    const hasOutside = drawing.states.some(({ state }) => state.isOutside);
    const caption = [
      `${name}.`,
      ...(hasOutside ? ['Dotted states are in other pictures.'] : []),
      ...(this.#detail === 'events' ? ['Actions are left out.'] : []),
    ];
    return { ...drawing, caption: caption.join(' ') };
  }

  /** Returns the drawing of a view, or undefined if it is too large for a screen. */
  async #fitted(view: ChartState): Promise<Drawing | undefined> {
    if (screenShareOf(this.#withOutside(view), this.#detail) > screenShares.max) return undefined;
    const drawing = await this.#layout(view);
    return fitsScreen(drawing) ? drawing : undefined;
  }

  #layout(view: ChartState): Promise<Drawing> {
    return chooseLayout(this.#withOutside(view), {
      detail: this.#detail,
      direction: this.#direction,
      allArrows: this.#allArrows,
    });
  }

  /** Lays out a view that cannot be divided. Uses rows if only they fit a screen. */
  async #smallest(view: ChartState): Promise<Drawing> {
    const drawing = await this.#layout(view);
    if (fitsScreen(drawing) || (this.#direction ?? 'auto') !== 'auto') return drawing;
    const chart = this.#withOutside(view);
    const content = this.#detail === 'full' ? undefined : contentOf(chart, this.#detail);
    const rows = await compactLayout(chart, { content, effort: 'rows' });
    return fitsScreen(rows) ? rows : drawing;
  }

  /** Draws all children without events, or else a list of the pages. */
  async #overviewOf(view: ChartState, pages: readonly Page[]): Promise<Drawing> {
    const whole = this.#withOutside(view);
    const chart = this.#allArrows ? whole : withSharedTargets(whole);
    if (screenShareOf(chart, 'states') <= screenShares.max) {
      for (const effort of ['thorough', 'rows'] as const) {
        const drawing = await compactLayout(chart, { content: contentOf(chart, 'states'), effort });
        if (fitsScreen(drawing)) return drawing;
      }
    }
    return compactLayout(indexOf(view, pages), { effort: 'rows' });
  }

  /** Adds a box for each target that the view lacks. */
  #withOutside(view: ChartState): Chart {
    const shown = statesOf(view);
    const missing = new Set(
      shown.flatMap(({ transitions, initial }) =>
        [...transitions, initial].flatMap((item) => item?.targets ?? []),
      ),
    );
    for (const { id } of shown) missing.delete(id);
    const retarget = retargeter(new Map([...missing].map((id) => [id, outsideIdPrefix + id])));
    const boxes = [...missing].map((id) => ({
      ...boxOf(this.#states.get(id)!, outsideIdPrefix + id, this.#names.get(id)!),
      isOutside: true,
    }));
    const chart = mapTransitions(view, retarget, retarget);
    return { ...chart, states: [...chart.states, ...boxes] };
  }

  /** Hides the descendants of some children. A label names the hidden end of its arrow. */
  #collapse(parent: ChartState, children: readonly ChartState[]): ChartState {
    const owners = new Map(
      children.flatMap((child) =>
        statesOf(child)
          .slice(1)
          .map(({ id }) => [id, child.id] as const),
      ),
    );
    const retarget = retargeter(owners);
    const states = parent.states.map((child): ChartState => {
      if (!children.includes(child)) return child;
      const hidden = statesOf(child).slice(1);
      const exits = hidden.flatMap(({ transitions }) => transitions.map(retarget));
      const transitions = [...transitionsThat('leave', child), ...summariesOf(exits, child.id)];
      return {
        ...child,
        type: 'atomic',
        initial: undefined,
        states: [],
        transitions,
        hiddenStates: hidden.length,
        ...changeInside(child, hidden),
      };
    });
    const withTargetName = (transition: ChartTransition): ChartTransition => {
      const names = transition.targets.flatMap((id) =>
        owners.has(id) ? this.#names.get(id)! : [],
      );
      const event =
        names.length === 0 ? transition.event : `${transition.event} (to ${names.join(', ')})`;
      return { ...retarget(transition), event };
    };
    return mapTransitions({ ...parent, states }, withTargetName, retarget);
  }

  async #pagedParts(
    view: ChartState,
    path: readonly string[],
    name: string,
  ): Promise<readonly ChartPart[]> {
    const pages = await this.#pagesOf(view);
    const overview = await this.#overviewOf(view, pages);
    return [
      {
        path,
        drawing: {
          ...overview,
          caption: `${name}. Pages 1 to ${pages.length} show the transitions.`,
        },
      },
      ...pages.map(({ drawing }, i) => ({
        path: [...path, `page${i + 1}`],
        drawing: this.#captioned(drawing, `${name}, page ${i + 1} of ${pages.length}`),
      })),
    ];
  }

  /** Fills pages by an estimate of their size, and takes items off a page that is too large. */
  async #pagesOf(parent: ChartState): Promise<readonly Page[]> {
    const pages: Page[] = [];
    let items = [parent, ...parent.states].flatMap(itemsOf);
    const viewOf = (count: number) => pageOf(parent, items.slice(0, count));
    const hasRoomFor = (count: number) =>
      screenShareOf(this.#withOutside(viewOf(count)), this.#detail) <= screenShares.page;
    while (items.length > 0) {
      let count = 1;
      while (count < items.length && hasRoomFor(count + 1)) count++;
      for (; ; count = Math.floor(0.7 * count)) {
        // A state is divided between pages only if it is the first of its page.
        const start = items.findIndex(([state]) => state === items[count]?.[0]);
        if (start > 0) count = start;
        const view = viewOf(count);
        const drawing = await (count === 1 ? this.#smallest(view) : this.#fitted(view));
        if (drawing === undefined) continue;
        pages.push({ view, drawing });
        break;
      }
      items = items.slice(count);
    }
    return pages;
  }
}

function itemsOf(state: ChartState): readonly Item[] {
  const types = [...new Set(state.transitions.map(({ type }) => type))];
  if (types.length === 0) return state.states.length > 0 ? [] : [[state, []]];
  return types.map((type) => [state, state.transitions.filter((item) => item.type === type)]);
}

function pageOf(parent: ChartState, items: readonly Item[]): ChartState {
  const reduced = (state: ChartState): ChartState => ({
    ...state,
    transitions: items.flatMap(([owner, transitions]) => (owner === state ? transitions : [])),
  });
  const states = parent.states.filter((child) => items.some(([owner]) => owner === child));
  const hasInitial = states.some(({ id }) => parent.initial?.targets.includes(id));
  return {
    ...reduced(parent),
    initial: hasInitial ? parent.initial : undefined,
    states: states.map(reduced),
  };
}

/** Returns a chart with a box for each page, which lists the page's states. */
function indexOf(parent: ChartState, pages: readonly Page[]): Chart {
  const states = pages.map(({ view }, i) => ({
    ...boxOf(parent, `page ${i + 1}`, `page ${i + 1}`),
    description: (view.states.length > 0 ? view.states : [view]).map(({ name }) => name).join('\n'),
  }));
  return { ...boxOf(parent, parent.id, parent.name), type: 'compound', states };
}

/** Returns one transition for each target, which counts the transitions that lead there. */
function summariesOf(
  transitions: readonly ChartTransition[],
  ownId: string,
): readonly ChartTransition[] {
  const targets = new Set(transitions.flatMap((transition) => transition.targets));
  targets.delete(ownId);
  return [...targets].map((id) => {
    const group = transitions.filter((transition) => transition.targets.includes(id));
    const { isFallback: _isFallback, taken: _taken, change: _change, ...first } = group[0]!;
    const isOneEvent = group.length === 1 && first.trigger === 'event';
    return {
      ...first,
      type: `exits to ${id}`,
      event: `${isOneEvent ? first.event : group.length} (from inside)`,
      guard: group.some((item) => guardTextOf(item) !== undefined)
        ? computedPlaceholder
        : undefined,
      rules: [],
      targets: [id],
      description: undefined,
      meta: undefined,
    };
  });
}

/** The transitions of one event stay together, because their order is part of their conditions. */
function transitionsThat(kind: 'stay' | 'leave', state: ChartState): readonly ChartTransition[] {
  const ids = new Set(statesOf(state).map(({ id }) => id));
  const matching = state.transitions.filter(
    ({ targets }) => targets.every((id) => ids.has(id)) === (kind === 'stay'),
  );
  return state.transitions.filter(({ type }) => matching.some((other) => other.type === type));
}

/** Whether a drawing is readable on one screen, with a caption below it. */
export function fitsScreen({ width, height }: Drawing): boolean {
  return screenScale({ width, height: height + lineHeight }) >= readableScaleMin;
}

function boxOf(state: ChartState, id: string, name: string): ChartState {
  return { ...asFinalState(state), id, name, type: 'atomic' };
}

function mapTransitions(
  state: ChartState,
  convert: (transition: ChartTransition) => ChartTransition,
  retarget: ReturnType<typeof retargeter>,
): ChartState {
  return {
    ...state,
    initial: state.initial && retarget(state.initial),
    transitions: state.transitions.map(convert),
    states: state.states.map((child) => mapTransitions(child, convert, retarget)),
  };
}
