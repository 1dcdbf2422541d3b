/**
 * Tests at run time that the installed XState has the internals that `xstateInternals.ts` uses. A
 * minor release may change them, and a server would then compute and store wrong states.
 */
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateNode,
  assign,
  createMachine,
  emit,
  fromPromise,
} from 'xstate';
import {
  activeNodes,
  afterEventType,
  blankLogic,
  builtInActionTypes,
  defaultInvokeId,
  HostedSystem,
  historyStateIds,
  hostedActor,
  implementationsOf,
  isPromiseLogic,
  parseBuiltInEvent,
  runBuiltInAction,
  selectTransitions,
  startAction,
  stopAction,
  transitionsByEvent,
  withContext,
} from './xstateInternals.js';

export const selfTestActorId = 'raftchart.selfTest';

/** Runs a small machine. Returns a description of the first difference, or undefined. */
export function changedXstateInternal(): string | undefined {
  try {
    return Object.entries(runChecks()).find(([, holds]) => !holds)?.[0];
  } catch (error) {
    return String(error);
  }
}

/** Whether the planned actions of a state's invocation start and stop the child. */
function canInvoke({ invoke: [invocation] }: AnyStateNode, self: AnyActorRef): boolean {
  const calls: string[] = [];
  const scope = {
    self,
    system: self.system,
    actionExecutor: ({ exec }: { readonly exec: () => void }) => exec(),
    defer: (run: () => void) => run(),
    stopChild: ({ id }: AnyActorRef) => calls.push(id),
  } as never;
  const logic = { ...blankLogic, start: () => void calls.push('start') };
  const renamed = { ...invocation!, id: selfTestActorId };
  let snapshot = self.getSnapshot() as AnyMachineSnapshot;
  for (const action of [startAction(renamed, logic), stopAction(renamed)])
    snapshot = runBuiltInAction(action, snapshot, { type: 'go' }, scope);
  return calls.join() === `start,${selfTestActorId}`;
}

function runChecks(): Readonly<Record<string, boolean>> {
  const count = assign({ n: ({ context }) => context['n'] + 1 });
  const states = {
    a: {
      initial: 'x',
      states: { x: {}, h: { type: 'history' } },
      on: { go: { target: 'b', actions: ['count', emit({ type: 'left' })] } },
    },
    b: { after: { 5: 'c' } },
    c: { invoke: { src: 'job', onDone: 'a' } },
  };
  const config = { id: 'm', context: { n: 0 }, initial: 'a', states };
  const machine = createMachine(config as never, { actions: { count } } as never);
  const seen = new Set<string>();
  const system = new HostedSystem({
    nextSessionId: () => 'session',
    onCreated: () => seen.add('created'),
    onMicrostep: (_actor, _event, [taken]) => seen.add(`took ${taken?.eventType}`),
    relay: (target, event) => hostedActor.enqueue(target, event),
    schedule: ({ id, delay }) => seen.add(`${id} in ${delay}`),
    cancel() {},
    cancelAll() {},
  });
  const actor = system.createRoot(machine, selfTestActorId, undefined);
  hostedActor.intercept(
    actor,
    (action) => seen.add(action.type) && action,
    ({ type }) => seen.add(type),
  );
  // Without an error handler, XState would throw a failure globally.
  actor.subscribe({ error() {} });
  actor.start();
  const first = actor.getSnapshot() as AnyMachineSnapshot;
  const go = { type: 'go' };
  actor.send(go);
  const next = actor.getSnapshot() as AnyMachineSnapshot;
  if (next.status === 'error') throw next.error;
  const wasRunning = hostedActor.isRunning(actor) && hostedActor.hasListeners(actor);
  actor.stop();
  hostedActor.setSnapshot(actor, first);
  const action = { implementation: implementationsOf(machine).actions['count'], params: undefined };
  const counted = runBuiltInAction(action, next, go, { self: actor, system } as never);
  const [doneType = ''] = transitionsByEvent(machine.states['c']!).keys();
  const keysOf = (snapshot: object) => Object.keys(snapshot).sort().join();
  return {
    'the fields of snapshots': keysOf(next) === keysOf(withContext(next, {})),
    'active states': activeNodes(next).some(({ after }) => after[0]?.delay === 5),
    history: historyStateIds(next)['m.a.h']?.[0] === 'm.a.x',
    transitions: selectTransitions(first, go)[0]?.target?.[0]?.id === 'm.b',
    inspection: seen.has('created') && seen.has('took go'),
    timers: seen.has(`${afterEventType('m.b', 5)} in 5`),
    actions: seen.has(builtInActionTypes.raise) && seen.has('left') && counted.context.n === 2,
    'the status of actors': wasRunning && hostedActor.isStopped(actor),
    'the fields of actors': actor.sessionId === 'session' && actor.getSnapshot() === first,
    'the events of actors': parseBuiltInEvent(doneType)?.about === defaultInvokeId('m.c', 0),
    invocations: canInvoke(machine.states['c']!, actor),
    promises: isPromiseLogic(fromPromise(async () => {})),
  };
}
