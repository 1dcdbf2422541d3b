/**
 * The structure of the charts, as part of the replicated state. It lets a server apply entries
 * without the machines' code, and lets new code adapt instances without the old code.
 *
 * The layout of a chart is a hash of all that stored instances depend on: its states, delays and
 * invocations. An instance whose layout is not the active one must be adapted before its next step.
 * A hash of the chart's reactions follows after a `+`. It needs feature level 8. From level 10
 * on, a hash of its context fields follows after another one.
 */
import { supports } from '../../../../actors/capabilities.js';
import type { InlinePlace } from '../packing/childLogic.js';
import { digestOf, type Instance, parseAddress } from './instance.js';

/** A chart without its code; see `adapting/skeleton.ts`. */
export interface ChartSkeleton {
  /** An XState configuration. */
  readonly config: object;
  /** The logic of the children. A number stands for the enclosing chart at that depth. */
  readonly actors: Readonly<Record<string, ChartSkeleton | 'reducer' | 'activity' | number>>;
  /** The logic of `instance()`. For release 0.5.0, `actors` lists it as a reducer. */
  readonly links?: readonly string[];
  /** The named delays that are numbers. */
  readonly delays?: Readonly<Record<string, number>>;
  /** The labels of the named delays that come from `at`; see `adapting/deadlineLabels.ts`. */
  readonly deadlines?: Readonly<Record<string, string>>;
  /** The types of the events that some state handles. */
  readonly events?: readonly string[];
  /** By `src`, the inline logic that `config` does not identify. Release 0.5.0 records none. */
  readonly inline?: Readonly<Record<string, InlineSite>>;
}

/** A state in the `config` of a skeleton. */
export interface StateConfig {
  readonly id: string;
  readonly type: string;
  readonly after?: object;
  readonly invoke?: readonly { readonly id: string; readonly src: string }[];
  readonly states?: Readonly<Record<string, StateConfig>>;
}

export interface InlineSite extends InlinePlace {
  /** A hash of the text of the logic's function. */
  readonly code?: string;
  /** A hash of a spawn's input and id. It is stored among the reactions. */
  readonly use?: string | undefined;
}

/** What the transitions of a state for one event can do. The numbers are stored. */
export const reach = { none: 0, stays: 1, mayMove: 2, exits: 3 } as const;

/**
 * By state and event: the reach of the transitions, and for an `after` a hash of their text. The
 * keys `logic ID` and `use ID` hold only the hashes of a spawn or a sibling invocation.
 */
export type Reactions = Readonly<
  Record<string, Readonly<Record<string, readonly [reach: number, code?: string]>>>
>;

/** By the key of a machine, as in `reactions`: its labels; see `adapting/actionLabels.ts`. */
type ChartActions = Readonly<Record<string, ActionLabels>>;

/** By state, and by what triggers them: the labels of the actions. */
export type ActionLabels = Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;

/** The names that lead to a field of a context. */
export type FieldPath = readonly string[];

export interface StoredChart {
  /** The name under which the instances are stored, and the name in the code. */
  readonly name: string;
  readonly publicName: string;
  readonly layout: string;
  readonly skeleton: ChartSkeleton;
  /** For each of the skeleton's events, a hash of its transitions. Release 0.5.0 records none. */
  readonly handlers?: Readonly<Record<string, string>>;
  /** See `adapting/reactions.ts`. The key is empty for the root, and `/src` for a child. */
  readonly reactions?: Readonly<Record<string, Reactions>>;
  /** Absent below feature level 9. */
  readonly actions?: ChartActions;
  /** By the key of a machine, if they are known: see `contextFields.ts`. Absent below level 10. */
  readonly fields?: Readonly<Record<string, readonly FieldPath[]>>;
  /** Whether no event creates the instances. Absent below feature level 10. */
  readonly needsStart?: boolean;
  /** Set if the machine has schemas for events. Absent below feature level 10. */
  readonly checksEvents?: true;
  /** See `conversionsOf`. A group's active chart also has those of its predecessors. */
  readonly conversions?: Readonly<Record<string, number>>;
}

/** The charts of one deploy. `id` is a hash of all of it, and of the transitions. */
export interface ChartSet {
  readonly id: string;
  readonly version: number;
  readonly charts: readonly StoredChart[];
  /** A hash of the context fields, which `id` omits so that all releases agree on it. */
  readonly fieldsId?: string;
}

/** Returns the id by which a group tells deploys apart. It covers the fields if the log does. */
export function deployIdOf({ id, fieldsId }: ChartSet, group: StoredCharts | undefined): string {
  return fieldsId && group?.packed.active.fieldsId ? `${id}+${fieldsId}` : id;
}

/**
 * Returns the ids by which other servers recognize a server's charts. A server that still replays
 * its log does not know yet whether that records the fields, so it announces both forms.
 */
export function announcedIdsOf(
  sets: readonly ChartSet[],
  group: StoredCharts | undefined,
): string[] {
  const withFields = sets.map(({ id, fieldsId }) => (fieldsId ? `${id}+${fieldsId}` : id));
  return [...new Set([...sets.map((it) => deployIdOf(it, group)), ...withFields])];
}

/** The leader's decision to switch a group to other charts. */
export interface Activation {
  readonly set: ChartSet;
  /** The version of the machines after the switch. It stays 0 in a group that has no shards. */
  readonly release: number;
  /** Whether some instances must be adapted. */
  readonly adapts: boolean;
  /** Set if the charts are active already, and only their details change; see `relabelledBy`. */
  readonly relabels?: true;
}

/** What the bookkeeping of a log entry knows about the machines. */
export interface Catalog {
  readonly version: number;
  readonly machines: ReadonlyMap<string, { readonly name: string }>;
  readonly storedNames?: ReadonlyMap<string, string>;
}

export interface PackedCharts {
  readonly active: ChartSet;
  /** For each machine, the layout of the instances that name none. That saves their memory. */
  readonly defaults: readonly (readonly [machine: string, layout: string])[];
  /** The charts that were active before, oldest first. */
  readonly earlier: readonly StoredChart[];
}

/** The layout of an instance whose chart the log has never recorded. */
export const unknownLayout = '';
/** How many earlier charts are kept for each machine. */
const earlierChartsMax = 16;

/** Returns the part of a layout on which all feature levels agree. */
export const baseLayoutOf = (layout: string): string => layout.split('+')[0]!;

/** Returns the charts as a group records them under this version of the semantics. */
export function recordedAt(semanticsLevel: number, set: ChartSet): ChartSet {
  if (supports(semanticsLevel, 'contextFields')) return set;
  const charts = set.charts.map((chart) => {
    const { fields: _fields, needsStart: _needsStart, checksEvents: _checks, ...level9 } = chart;
    const layout = level9.layout.split('+', 2).join('+');
    if (supports(semanticsLevel, 'enteredStates')) return { ...level9, layout };
    const { actions: _actions, ...level8 } = level9;
    if (supports(semanticsLevel, 'reactions')) return { ...level8, layout };
    const { reactions: _, ...rest } = level8;
    return { ...rest, layout: baseLayoutOf(layout) };
  });
  return { id: set.id, version: set.version, charts };
}

/** The active and the earlier charts of a group. It is immutable. */
export class StoredCharts implements Catalog {
  readonly packed: PackedCharts;
  readonly version: number;
  readonly hash: number;
  readonly hasConversions: boolean;
  readonly machines: ReadonlyMap<string, StoredChart>;
  readonly storedNames: ReadonlyMap<string, string>;
  readonly #defaults: ReadonlyMap<string, string>;
  readonly #areDefaultsActive: boolean;

  constructor(packed: PackedCharts) {
    const { id, version, charts } = packed.active;
    this.packed = packed;
    this.version = version;
    this.hash = digestOf(id, '').low;
    this.hasConversions = charts.some(({ conversions }) => conversions !== undefined);
    this.machines = new Map(charts.map((chart) => [chart.name, chart]));
    this.storedNames = new Map(charts.map(({ name, publicName }) => [publicName, name]));
    this.#defaults = new Map(packed.defaults);
    this.#areDefaultsActive = charts.every((it) => this.#defaults.get(it.name) === it.layout);
  }

  /** The id of the active charts; see {@link deployIdOf}. */
  get deployId(): string {
    return deployIdOf(this.packed.active, this);
  }

  /** Whether code with these charts can run the instances without a deploy. */
  isActive(set: ChartSet): boolean {
    const { id, fieldsId } = this.packed.active;
    return id === set.id && (fieldsId === undefined || fieldsId === set.fieldsId);
  }

  /** Returns the first charts of a group. `isInUse` says that its instances already follow them. */
  static first(active: ChartSet, isInUse: boolean): StoredCharts {
    const defaults = active.charts.map(
      ({ name, layout }) => [name, isInUse ? layout : unknownLayout] as const,
    );
    return new StoredCharts({ active, defaults, earlier: [] });
  }

  /** Returns the charts after a switch to `active`. `others` are remembered as earlier charts. */
  with(active: ChartSet, others: readonly StoredChart[] = []): StoredCharts {
    const added = active.charts.filter(({ name }) => !this.#defaults.has(name));
    const defaults = [...this.#defaults, ...added.map((it) => [it.name, it.layout] as const)];
    const kept = [...active.charts];
    for (const chart of [
      ...this.packed.earlier,
      ...this.machines.values(),
      ...others,
    ].toReversed()) {
      const siblings = kept.filter(({ name }) => name === chart.name);
      const isKnown = siblings.some(({ layout }) => layout === chart.layout);
      if (!isKnown && siblings.length <= earlierChartsMax) kept.push(chart);
    }
    const earlier = kept.slice(active.charts.length).toReversed();
    const known = [...this.machines.values(), ...others];
    const charts = active.charts.map((chart) => withConversionsOf(known, chart, active.version));
    return new StoredCharts({ active: { ...active, charts }, defaults, earlier });
  }

  /**
   * Returns the active charts with the details of `own`, unless they have those already: the labels
   * of actions, and what an earlier feature level has not recorded. Their layouts stay.
   */
  relabelledBy(own: ChartSet): ChartSet | undefined {
    const { active } = this.packed;
    const charts = active.charts.map(({ checksEvents: _checks, ...chart }) => {
      const {
        checksEvents,
        actions,
        fields,
        needsStart = false,
      } = own.charts.find((it) => it.name === chart.name)!;
      const level10 = fields && { fields, needsStart, ...(checksEvents && { checksEvents }) };
      return { ...chart, actions: actions!, ...level10 };
    });
    const [old, next] = [active.charts, charts].map((all) =>
      JSON.stringify(all.map((it) => [it.actions, it.needsStart, it.checksEvents])),
    );
    const { fieldsId } = own;
    if (old === next && fieldsId === active.fieldsId) return undefined;
    return { ...active, charts, ...(fieldsId && { fieldsId }) };
  }

  layoutOf({ address, layout }: Pick<Instance, 'address' | 'layout'>): string {
    return layout ?? this.#defaults.get(parseAddress(address).machine) ?? unknownLayout;
  }

  /** Returns the chart that an instance follows, unless it is unknown. */
  chartOf(instance: Pick<Instance, 'address' | 'layout'>): StoredChart | undefined {
    const [{ machine }, layout] = [parseAddress(instance.address), this.layoutOf(instance)];
    const active = this.machines.get(machine);
    if (active?.layout === layout) return active;
    return this.packed.earlier.find((chart) => chart.name === machine && chart.layout === layout);
  }

  hasActiveLayout(instance: Pick<Instance, 'address' | 'layout'>): boolean {
    const { machine } = parseAddress(instance.address);
    return this.machines.get(machine)?.layout === this.layoutOf(instance);
  }

  /** Returns the field `layout` for an instance that has this layout, by default the active one. */
  fieldFor(address: string, layout?: string): string | undefined {
    if (layout === undefined && this.#areDefaultsActive) return undefined;
    const { machine } = parseAddress(address);
    const value = layout ?? this.machines.get(machine)?.layout;
    return value === this.#defaults.get(machine) ? undefined : value;
  }
}

/** Adds the conversions up to `versionMax` that other charts of the same machine have recorded. */
function withConversionsOf(
  others: readonly StoredChart[],
  chart: StoredChart,
  versionMax: number,
): StoredChart {
  const entries = [chart, ...others]
    .flatMap(({ name, conversions = {} }) =>
      name === chart.name ? Object.entries(conversions) : [],
    )
    .filter(([, version]) => version <= versionMax)
    .sort(([, a], [, b]) => a - b);
  return entries.length === 0 ? chart : { ...chart, conversions: Object.fromEntries(entries) };
}
