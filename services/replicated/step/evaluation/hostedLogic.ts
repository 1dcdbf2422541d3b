/** Wraps the XState logic of an instance's root and child actors, so that servers can run it. */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { withConfigChanges } from '../../../../machines/xstate/xstateInternals.js';
import { keepsBehaviour } from '../../../../machines/xstate/xstateSelfTest.js';
import { limits } from '../../model/limits.js';
import { childLogicsOf, isMachine } from '../../model/packing/childLogic.js';
import { copierOf, copyPacked, pack, unpack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { keepingIdentity, link, sharedPathsOf } from '../../model/packing/sharedObjects.js';
import { running } from '../../sandbox/stepContext.js';
import { computeQuestionsOf } from '../messages/questions.js';
import { logicKindOf } from '../validation/validateMachine.js';
import { checkDelaysOf } from './checkedDelays.js';
import { checkGuardsOf } from './checkedGuards.js';
import { type Deadlines, takeDeadlines } from './deadlineTimers.js';
import { withPlannedTransitions } from './precomputedTransitions.js';

export type HostedLogic =
  | {
      readonly kind: 'machine';
      readonly original: AnyStateMachine;
      /** The copy of the user's machine that is actually run. */
      readonly machine: AnyStateMachine;
      readonly logic: AnyActorLogic;
      /** Whether the order in which states were entered can affect a later step. */
      readonly isOrderSensitive: boolean;
      readonly deadlines: Deadlines | undefined;
    }
  /** Pure logic such as `fromTransition`, which every server runs. */
  | { readonly kind: 'reducer'; readonly original: AnyActorLogic }
  /** The logic of `instance()` or `ask()`, which stands for another instance. */
  | { readonly kind: 'link'; readonly original: AnyActorLogic }
  /**
   * Logic with side effects, which only the leader runs. The kind is `activity` for `activity()`,
   * and `effect` for other logic such as `fromPromise`.
   */
  | { readonly kind: 'activity' | 'effect'; readonly original: AnyActorLogic };

export type HostedChart = HostedLogic & { readonly kind: 'machine' };

const hostedByOriginal = new WeakMap<AnyActorLogic, HostedLogic>();

export function hostLogic(original: AnyActorLogic): HostedLogic {
  let hosted = hostedByOriginal.get(original);
  if (hosted !== undefined) return hosted;
  hosted = isMachine(original)
    ? hostMachine(original)
    : { kind: logicKindOf(original) as 'reducer', original };
  hostedByOriginal.set(original, hosted);
  return hosted;
}

let canPlan: boolean | undefined;

function hostMachine(original: AnyStateMachine): HostedChart {
  const machine = isolatedCopy(original);
  const deadlines = takeDeadlines(machine);
  checkDelaysOf(machine);
  checkGuardsOf(machine);
  computeQuestionsOf(machine, original);
  const isOrderSensitive = hasEventlessRegion(original.root, false);
  canPlan ??= keepsBehaviour(withPlannedTransitions);
  const logic = canPlan ? withPlannedTransitions(machine) : machine;
  return { kind: 'machine', original, machine, logic, isOrderSensitive, deadlines };
}

export function childLogic(parent: HostedLogic | undefined, src: string): HostedLogic | undefined {
  if (parent?.kind !== 'machine') return undefined;
  const logic = childLogicsOf(parent.original).get(src);
  return logic === undefined ? undefined : hostLogic(logic);
}

/** Whether some logic, or any logic below it, is an activity or stands for a child instance. */
export function mayInvoke({ original }: HostedLogic): boolean {
  // A set also visits the items that the loop adds, and visits a recursive machine only once.
  const logics = new Set<AnyActorLogic | undefined>([original]);
  for (const logic of logics) {
    if (logic === undefined) continue;
    if (isMachine(logic)) for (const child of childLogicsOf(logic).values()) logics.add(child);
    else if (logicKindOf(logic) !== 'reducer') return true;
  }
  return false;
}

/** Encodes the `src` names on the path from the root actor to an activity as one string. */
export function activitySource(path: readonly string[]): string {
  return path.length === 1 ? path[0]! : JSON.stringify(path);
}

/** The inverse of `activitySource`. Returns undefined if this machine has no such logic. */
export function logicAtSource(root: HostedChart, source: string): HostedLogic | undefined {
  const directChild = childLogic(root, source);
  if (directChild !== undefined || !source.startsWith('["')) return directChild;
  return (JSON.parse(source) as string[]).reduce<HostedLogic | undefined>(childLogic, root);
}

function hasEventlessRegion(node: AnyStateNode, isInParallel: boolean): boolean {
  if (isInParallel && node.always !== undefined) return true;
  const isInRegion = isInParallel || node.type === 'parallel';
  return Object.values(node.states).some((child) => hasEventlessRegion(child, isInRegion));
}

/** Copies a machine. The copy gives each actor a fresh initial context, and limits microsteps. */
function isolatedCopy(machine: AnyStateMachine): AnyStateMachine {
  const { config } = machine;
  const context = config.context as unknown;
  const { microstepsMax } = limits;
  const { maxIterations = microstepsMax } = config.options ?? {};
  const options = { ...config.options, maxIterations: Math.min(maxIterations, microstepsMax) };
  if (typeof context === 'function' || context === undefined) {
    return withConfigChanges(machine, { options });
  }
  return withConfigChanges(machine, { options, context: contextCopierOf(context) });
}

function contextCopierOf(context: unknown): () => unknown {
  const copy = copierOf(context, 'context', withErrors);
  const packed = copyPacked(pack(context, 'context', withErrors));
  const shared = sharedPathsOf(pack(context, 'context', keepingIdentity(withErrors)));
  if (shared === undefined) return copy;
  // A step that every server runs must keep the result of its release.
  return () =>
    running.step?.context.runsOnce === true
      ? unpack(link(copyPacked(packed), shared), 'context', keepingIdentity(withErrors))
      : copy();
}
