/** Adapts one machine actor of an instance: pairs its old and new states, and then their work. */
import type { AnyStateNode } from 'xstate';
import {
  activeStateNodes,
  doneStateEventType,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import {
  type PackedMachineState,
  type PackedState,
  snapshotTemplateOf,
} from '../../model/packing/packedState.js';
import { reach } from '../../model/state/storedCharts.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import type { HostedChart } from '../evaluation/hostedLogic.js';
import { hasEntryActions } from '../evaluation/stateEntry.js';
import { isComplete } from '../evaluation/upgradeStep.js';
import { type ActorChange, type Adaptation, finishedIn } from './actorChange.js';
import { adaptInvocations } from './adaptInvocations.js';
import { adaptTimers } from './adaptTimers.js';
import { isEntryDone } from './addedStates.js';
import { areRelated, isNamedIn, unpaired } from './matchStates.js';
import { reactionTo } from './reactions.js';

/** A machine actor whose state is migrated already. */
export interface ActorToAdapt {
  readonly number: number;
  /** Undefined if the old version lacks the actor's logic. */
  readonly oldChart: HostedChart | undefined;
  readonly oldState: PackedMachineState;
  readonly chart: HostedChart;
  readonly state: PackedState;
  /** The machine of the instance's root actor, before and after the upgrade. */
  readonly roots: readonly [HostedChart['original'], HostedChart['original']];
}

/** Returns the actor's adapted state, and what the upgrade's step must still do for the actor. */
export function adaptActor(
  instance: Adaptation,
  actor: ActorToAdapt,
): { readonly state: PackedState; readonly change: ActorChange } {
  const change = pairStates(instance, actor);
  adaptTimers(instance, change);
  const childIds = adaptInvocations(instance, change);
  instance.rules.findCompleted(instance, change);
  const finishedWork = change.after.nodes.flatMap((node) =>
    [...(finishedIn(change, node) ?? [])].map(([name, was = 0]) => [node.id, name, was] as const),
  );
  const { childIds: _, finishedWork: _old, ...rest } = actor.state;
  const order = instance.rules.orderAfter(change);
  const state = {
    ...rest,
    value: snapshotTemplateOf(actor.chart.machine, rest.value).value,
    ...(childIds.length > 0 && { childIds }),
    ...(order && { order }),
    ...(instance.semantics.recordsWork && { finishedWork }),
  };
  return { state, change };
}

/** Pairs the active states of both charts, and finds those that the upgrade must enter. */
function pairStates(instance: Adaptation, actor: ActorToAdapt): ActorChange {
  const { number, oldChart, oldState, chart, state, roots } = actor;
  const template = tryTemplate(chart, state);
  if (template?.status !== 'active') {
    const problem = template === undefined ? 'which its new chart lacks' : 'which is final';
    const { id } = instance.actors.get(number)!;
    const subject = `the child ${id} is in ${JSON.stringify(state.value)}`;
    throw new Error(`${subject}, ${problem}; keep that state, or \`migrate\` the child`);
  }
  const oldTemplate = oldChart && tryTemplate(oldChart, oldState);
  const oldNodes = oldTemplate?.status === 'active' ? activeStateNodes(oldTemplate) : [];
  const nodes = activeStateNodes(template);
  const recordOf = ({ id }: AnyStateNode) =>
    new Map(oldState.finishedWork?.filter((it) => it[0] === id).map((it) => [it[1], it[2]]));
  const matches = instance.rules.matcher.states(oldNodes, nodes);
  const added = nodes.filter((it) => !matches.has(it) && !isNamedIn(state.value, it));
  const edit = {
    before: { chart: oldChart ?? chart, state: oldState, nodes: oldNodes },
    after: { chart, state, nodes },
    matches,
  };
  const { semantics, stepContext } = instance;
  const enters =
    semantics.entersStates &&
    added.some(hasEntryActions) &&
    !inSandbox(
      stepContext,
      instance.key,
      () => isEntryDone({ ...edit, roots }, added),
      semantics.enterSandbox,
    );
  return {
    number,
    ...edit,
    entered: enters ? added : [],
    delays: [],
    past: [],
    keptTimers: new Map(),
    finished: new Map(oldNodes.map((node) => [node, recordOf(node)])),
    invocations: [],
    completed: [],
    stranded: [],
  };
}

/** Finds the complete states whose `onDone` the actor has not been offered. */
export function findCompleted(instance: Adaptation, change: ActorChange): void {
  const { number, before, after, matches } = change;
  for (const node of after.nodes.filter((it) => isComplete(it, after.nodes)).toReversed()) {
    const [old, type] = [matches.get(node), doneStateEventType(node.id)];
    const oldType = old && isComplete(old, before.nodes) && doneStateEventType(old.id);
    // An earlier deploy may have left the event to a timer.
    const waiting = instance.timers.find(
      (it) => (it.to ?? 0) === number && Object(it.event).type === oldType,
    );
    if (waiting?.number === 0) continue;
    instance.timers = instance.timers.filter((it) => it !== waiting);
    const reaction = oldType && !waiting ? reactionTo(before.chart, old, oldType) : undefined;
    const was = reaction ? reaction.reach || (finishedIn(change, node)!.get('onDone') ?? 0) : -1;
    if (was === reach.stays) finishedIn(change, node)!.set('onDone', was);
    const isNew = reactionTo(after.chart, node, type).reach > Math.min(was, reach.mayMove);
    if (!isNew && oldType)
      change.past.push({ name: 'onDone', handler: [node, type], oldHandler: [old, oldType] });
    if (!isNew || !after.nodes.some((it) => transitionsByEvent(it).has(type))) continue;
    const gone = old ? [] : unpaired(before.nodes, [], matches)[0];
    if (gone.some((it) => isComplete(it, before.nodes) && areRelated(it, node, matches)))
      throw new Error(`the \`onDone\` of ${node.id} may have run; rename one state per deploy`);
    if (was === reach.stays) change.stranded.push([node, type]);
    else change.completed.push(node);
  }
}

/** Returns undefined if the chart lacks a state that is active or in the history. */
export function tryTemplate({ machine }: HostedChart, state: PackedMachineState) {
  try {
    for (const id of Object.values(state.history ?? {}).flat()) machine.getStateNodeById(id);
    return snapshotTemplateOf(machine, state.value);
  } catch {
    return undefined;
  }
}

/** Carries over the order in which XState tries eventless transitions. New states come last. */
export function orderAfter({ before, after, matches }: ActorChange): readonly string[] | undefined {
  const { order } = before.state;
  if (order === undefined) return undefined;
  const positions = new Map<string | undefined, number>(order.map((id, n) => [id, n]));
  const positionOf = (node: AnyStateNode) => positions.get(matches.get(node)?.id) ?? order.length;
  return after.nodes.toSorted((a, b) => positionOf(a) - positionOf(b)).map(({ id }) => id);
}
