/**
 * Tests at run time that the installed XState has the internals that `xstateInternals.ts` uses. A
 * minor release may change them, and a server would then compute and store wrong states.
 *
 * Only an internal that hosting needs prevents a start. A fast path has a test of its own, and
 * gives way to XState's path if that fails.
 */
import {
  type AnyActorLogic,
  type AnyMachineSnapshot,
  type AnyStateMachine,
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
  hasKnownFields,
  historyStateIds,
  hostedActor,
  isPromiseLogic,
  parseBuiltInEvent,
  transitionsByEvent,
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

type Optimize = (machine: AnyStateMachine) => AnyActorLogic;

/** Whether a machine behaves the same with and without `optimize`, which may copy snapshots. */
export function keepsBehaviour(optimize: Optimize): boolean {
  if (!hasKnownFields(createMachine({}).resolveState({ value: {} } as never))) return false;
  try {
    return traceOf(optimize) === traceOf((machine) => machine);
  } catch {
    return false;
  }
}

/** Runs a machine from its start to its end, and returns what its code and its host have seen. */
function traceOf(optimize: Optimize): string {
  const trace: unknown[] = [];
  const note = (item: unknown): number => trace.push(item);
  const see = (args: any): number =>
    note([Object.keys(args).sort(), args.context, args.event, args.input]);
  const actions = [assign({ n: see }), emit({ type: 'told' })];
  const invoke = { id: selfTestActorId, src: 'job', input: see };
  const states = {
    a: { entry: actions, on: { go: { guard: see, target: 'b', actions } } },
    b: { invoke, after: { 5: 'a' }, tags: 'busy', exit: actions, on: { go: 'c' } },
    c: { type: 'final' },
  };
  const config = {
    context: (args: unknown) => ({ n: see(args) }),
    initial: 'a',
    states,
    output: see,
  };
  const job = { ...blankLogic, start: () => note('started') };
  const machine = createMachine(config as never, { actors: { job } } as never);
  const system = new HostedSystem({
    nextSessionId: () => 'session',
    onCreated: (actor) => hostedActor.intercept(actor, (action) => action, note),
    onMicrostep() {},
    relay: (target, event) => hostedActor.enqueue(target, event),
    schedule: ({ id, delay, event }) => note([id, delay, event]),
    cancel: (_, id) => note(id),
    cancelAll: () => note('stopped'),
  });
  const actor = system.createRoot(optimize(machine), selfTestActorId, 'input');
  actor.subscribe({ next: note, error: note });
  actor.start();
  for (const type of ['go', 'go']) actor.send({ type });
  return JSON.stringify([trace, Object.keys(actor), actor.sessionId]);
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
  const wasRunning = hostedActor.isRunning(actor);
  actor.stop();
  hostedActor.setSnapshot(actor, first);
  const [doneType = ''] = transitionsByEvent(machine.states['c']!).keys();
  return {
    'active states': activeNodes(next).some(({ after }) => after[0]?.delay === 5),
    history: historyStateIds(next)['m.a.h']?.[0] === 'm.a.x',
    inspection: seen.has('created') && seen.has('took go'),
    timers: seen.has(`${afterEventType('m.b', 5)} in 5`),
    actions: seen.has(builtInActionTypes.raise) && seen.has('left') && next.context.n === 1,
    'the status of actors': wasRunning && hostedActor.isStopped(actor),
    'the fields of actors': actor.sessionId === 'session' && actor.getSnapshot() === first,
    'the events of actors': parseBuiltInEvent(doneType)?.about === defaultInvokeId('m.c', 0),
    parents: '_parent' in actor && '_syncSnapshot' in actor,
    promises: isPromiseLogic(fromPromise(async () => {})),
  };
}
