/** The statecharts that every system runs in the benchmarks of replicated actors. */
import * as xstate from 'xstate';

const { assign, createMachine, initialTransition, setup, transition } = xstate;

export interface Turn {
  readonly type: 'turn';
  /** Fields to add to the context. */
  readonly data?: object;
  /** A line to append to the context's `lines`. */
  readonly line?: object;
}

export interface TurnstileContext {
  readonly turns: number;
  readonly lines?: readonly object[];
}

/** Creates a machine in which every event changes both the state and the context. */
export function createTurnstile(library: typeof xstate): xstate.AnyStateMachine {
  const actions = library.assign(({ context, event }) => ({
    ...(event as Turn).data,
    ...((event as Turn).line && { lines: [...context.lines, (event as Turn).line] }),
    turns: (context.turns as number) + 1,
  }));
  return library.createMachine({
    context: { turns: 0 },
    initial: 'locked',
    states: {
      locked: { on: { turn: { target: 'unlocked', actions } } },
      unlocked: { on: { turn: { target: 'locked', actions } } },
    },
  });
}

export const turnstile = createTurnstile(xstate);

/** The activity of the workflow. */
export function increment(count: number): Promise<number> {
  return Promise.resolve(count + 1);
}

/** Creates a workflow that invokes `src` three times in a row, and outputs the last result. */
export function createWorkflow(src: xstate.AnyActorLogic): xstate.AnyStateMachine {
  const stage = (id: string, target: string): xstate.AnyStateNodeConfig => ({
    invoke: {
      id,
      src: 'increment',
      input: ({ context }: any) => context.count,
      onDone: { target, actions: assign({ count: ({ event }: any) => event.output }) },
    },
  });
  return setup({ actors: { increment: src } }).createMachine({
    context: { count: 0 },
    initial: 'a',
    states: {
      a: stage('a', 'b'),
      b: stage('b', 'c'),
      c: stage('c', 'end'),
      end: { type: 'final' },
    },
    output: ({ context }: any) => context.count,
  } as never) as unknown as xstate.AnyStateMachine;
}

/** Creates a machine that invokes `src` at the time `input.dueMs`, and stores its result. */
export function createAlarm(src: xstate.AnyActorLogic): xstate.AnyStateMachine {
  const onDone = { target: 'rung', actions: assign({ lateMs: ({ event }: any) => event.output }) };
  return createMachine(
    {
      context: ({ input }: any) => ({ dueMs: input.dueMs ?? 0 }),
      initial: 'set',
      states: {
        set: { after: { due: 'ringing' } },
        ringing: { invoke: { src, input: ({ context }: any) => context.dueMs, onDone } },
        rung: {},
      },
    } as never,
    { delays: { due: ({ context }) => Math.max(0, context.dueMs - Date.now()) } },
  );
}

/** A machine that keeps its input. */
export const order: xstate.AnyStateMachine = createMachine({
  context: ({ input }: any) => ({ lines: input.lines }),
});

/** A child that ends with its first timer. */
export const job: xstate.AnyStateMachine = createMachine({
  initial: 'working',
  states: { working: { after: { 1: 'end' } }, end: { type: 'final' } },
});

/** Creates a machine that spawns `input.width` children, and outputs how many have ended. */
export function createBatch(child: xstate.AnyActorLogic): xstate.AnyStateMachine {
  const entry = xstate.enqueueActions(({ context, enqueue }: any) => {
    for (let n = 0; n < context.width; n++) enqueue.spawnChild('child', { id: `child${n}` });
  });
  const actions = assign({ count: ({ context }: any) => context.count + 1 });
  const always = { guard: ({ context }: any) => context.count === context.width, target: 'end' };
  return setup({ actors: { child } }).createMachine({
    context: ({ input }: any) => ({ width: input.width, count: 0 }),
    initial: 'waiting',
    states: {
      waiting: { entry, on: { 'xstate.done.actor.*': { actions } }, always },
      end: { type: 'final' },
    },
    output: ({ context }: any) => context.count,
  } as never) as unknown as xstate.AnyStateMachine;
}

/** What the rivals store of a snapshot. */
export interface StoredState {
  readonly value: string;
  readonly context: any;
}

export function initialStateOf(chart: xstate.AnyStateMachine): StoredState {
  const [{ value, context }] = initialTransition(chart);
  return { value, context };
}

/** Steps a stored state with XState's pure `transition`, which starts no actor. */
export function nextStateOf(
  chart: xstate.AnyStateMachine,
  state: StoredState | undefined,
  event: xstate.AnyEventObject,
): StoredState {
  const snapshot = chart.resolveState(state ?? initialStateOf(chart));
  const [{ value, context }] = transition(chart, snapshot, event);
  return { value, context };
}
