/**
 * Decides whether a deploy runs the entry actions of the states that it makes active.
 *
 * They run if the deploy only adds actions. They count as done if the active states, or the
 * transitions into them, have lost all of them, or if `migrate` has done their work. If other
 * actions are lost anywhere in the machine, those may have moved, and the instance does not fit.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { implementationsOf } from '../../../../machines/xstate/xstateInternals.js';
import { copyJson, fieldsOf } from '../../model/packing/pack.js';
import { type PackedMachineState, resolveSnapshot } from '../../model/packing/packedState.js';
import type { HostedChart } from '../evaluation/hostedLogic.js';
import { entryActionsOf, entryRemedy, initialActionsOf } from '../evaluation/stateEntry.js';
import { unavailableEvent } from '../evaluation/upgradeStep.js';
import {
  actionLabelsOf,
  allLabelsOf,
  isArrival,
  labelsWithout,
  mayBeConfused,
  nameInLabel,
} from './actionLabels.js';
import type { StateMatches } from './matchStates.js';

/** The state of one machine actor, under either the old or the new version of its machine. */
export interface ActorVersion {
  readonly chart: HostedChart;
  readonly state: PackedMachineState;
  readonly nodes: readonly AnyStateNode[];
}

interface Edit {
  readonly before: ActorVersion;
  readonly after: ActorVersion;
  readonly matches: StateMatches;
  /** The old and the new machine of the whole instance. */
  readonly roots: readonly [AnyStateMachine, AnyStateMachine];
}

/** Throws if the answer is in doubt. It may call the chart's functions, so it needs a sandbox. */
export function isEntryDone(edit: Edit, added: readonly AnyStateNode[]): boolean {
  return isDoneByMigrate(edit, added) || haveActionsMoved(edit, added);
}

/** Whether `migrate` has moved the actor, or has set a field that the entry assigns. */
function isDoneByMigrate({ before, after }: Edit, added: readonly AnyStateNode[]): boolean {
  const differ = (a: unknown, b: unknown): boolean => JSON.stringify(a) !== JSON.stringify(b);
  if (differ(before.state.value, after.state.value)) return true;
  const [old, next] = [before, after].map(({ state }) => Object(fieldsOf(state.context)));
  if (!differ(old, next)) return false;
  const actions = added.flatMap((node) => [...initialActionsOf(node), ...entryActionsOf(node)]);
  try {
    const fields = actions.flatMap((it) => assignedFieldsOf(it, after));
    return fields.some((field) => differ(old[field], next[field]));
  } catch {
    // An `assign` that needs its event hides its fields, and only `migrate` can do its work.
    return true;
  }
}

function assignedFieldsOf(action: unknown, { chart, state }: ActorVersion): string[] {
  const { type = action, params } = Object(action);
  const { assignment = {} } = Object(
    typeof action === 'function' ? action : implementationsOf(chart.original).actions[type],
  );
  if (typeof assignment !== 'function') return Object.keys(assignment);
  const { context } = resolveSnapshot(chart.machine, copyJson(state));
  const args = { context, event: unavailableEvent, self: {}, spawn: () => ({}) };
  return Object.keys(assignment(args, typeof params === 'function' ? params(args) : params) ?? {});
}

function haveActionsMoved(
  { before, after, matches, roots }: Edit,
  added: readonly AnyStateNode[],
): boolean {
  const triggersOf = ({ chart }: ActorVersion, node: AnyStateNode | undefined) =>
    (node && actionLabelsOf(chart.original)![node.id]) ?? {};
  const entry = added.flatMap((node) => triggersOf(after, node)['entry'] ?? []);
  const heirs = new Map([...matches].map(([node, old]) => [old, node]));
  const arrivals = before.nodes.flatMap((node) =>
    Object.entries(triggersOf(before, node))
      .filter(([trigger]) => isArrival(trigger))
      .map(([trigger, old]) => ({ old, next: triggersOf(after, heirs.get(node))[trigger] })),
  );
  const lost = arrivals.flatMap(({ old, next }) => labelsWithout(old, next));
  if (labelsWithout(entry, lost).length === 0) return true;

  // The instance may have passed any other action. A compiler can change texts, but not names.
  const [all, others] = [allLabelsOf(roots[0]), labelsWithout(allLabelsOf(roots[1]), entry)];
  const hasLostOthers =
    labelsWithout(all.map(nameInLabel), others.map(nameInLabel)).length > 0 ||
    labelsWithout(all, others).some((it) => entry.includes(it));
  const doubt = (remedy: string): Error => {
    const problem = `the entry actions of ${added[0]!.id} may have run in another place`;
    return new Error(`${problem}; if they have, ${entryRemedy}; if not, ${remedy}`);
  };
  if (lost.length > 0 || hasLostOthers)
    throw doubt('change the existing actions, or the compiler, in a deploy of their own');
  if (arrivals.some(({ old }) => old.some((a) => entry.some((b) => mayBeConfused(a, b)))))
    throw doubt('name the new actions in `setup`');
  return false;
}
