/** Random charts with promises, timers, children and odd values, and real actors that run them. */
import { inspect } from 'node:util';
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assign,
  cancel,
  createActor,
  createMachine,
  type EventObject,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { draw, purposes } from '../../sim/random.js';

export type Choose = <T>(items: readonly T[]) => T;

export function chooser(seed: number): Choose {
  let count = 0;
  return (items) => items[draw(seed, purposes.client, 0, ++count) % items.length]!;
}

/** Groups of values that JSON confuses. */
const oddValues: readonly (readonly unknown[])[] = [
  [null, undefined, Number.NaN, Number.POSITIVE_INFINITY],
  [0, -0],
  [1n, '1n'],
  [new Date(0), new Date(0).toJSON()],
  [[], new Set(), new Map()],
  [{}, {}, /a/u, { a: undefined }],
  [Symbol('a'), Symbol('a'), () => 1, () => 1],
];

/** How to settle the promise of each actor, by the system that runs it. */
const promises = new WeakMap<object, Map<AnyActorRef, Record<string, (value: unknown) => void>>>();
const register = (args: any) =>
  new Promise((done, error) => promises.get(args.system)!.set(args.self, { done, error }));
const promise = fromPromise(register);

export function randomChart(choose: Choose, id = 'root'): AnyStateMachine {
  const isRoot = id === 'root';
  const values = choose(oddValues);
  const names = ['p', 'q', 'r'];
  const sometimes = (oneIn: number, make: () => object): object =>
    choose([...Array(oneIn).keys()]) === 0 ? make() : {};
  const set = () => {
    const index = choose([...values.keys()]);
    return assign({ value: ({ context }) => context.values[index] });
  };
  const guard = () => {
    const index = choose([...values.keys()]);
    return { guard: ({ context }: any) => Object.is(context.value, context.values[index]) };
  };
  const unmodelled = () =>
    choose([
      { guard: () => Math.random() < 0.5 },
      { guard: ({ context }: any) => Date.now() - context.since < 5 },
      { guard: ({ event }: any) => 'extra' in event },
    ]);
  const echo = { type: 'echo' };
  const delayed = { ...echo, isDelayed: true };
  const effect = () => ({
    actions: choose<unknown>([
      raise(echo),
      sendTo(({ self }) => self, echo),
      [cancel('later'), sendTo(({ self }) => self, delayed, { id: 'later', delay: 7 })],
      [cancel('later'), raise(delayed, { id: 'later', delay: 13 })],
      cancel('later'),
      spawnChild(promise),
      isRoot ? [stopChild('job'), spawnChild(promise, { id: 'job' })] : sendParent(echo),
    ]),
  });
  const plain = () => ({
    target: choose([...names, ...names, 'end', undefined, undefined]),
    reenter: choose([true, false]),
    ...sometimes(2, () => ({ actions: set() })),
    ...sometimes(4, guard),
  });
  const transition = () => ({
    ...plain(),
    ...sometimes(6, effect),
    ...sometimes(50, unmodelled),
  });
  const state = (name: string) => ({
    on: {
      a: [transition(), plain()],
      ...sometimes(2, () => ({ [choose(['b', 'b.*'])]: transition() })),
      ...sometimes(2, () => ({ echo: plain() })),
    },
    ...sometimes(3, () => ({ after: { [choose([10, 20])]: transition() } })),
    ...sometimes(2, () => ({
      invoke: {
        id: `${id}-${name}`,
        src: isRoot && choose([true, false, false]) ? randomChart(choose, name) : promise,
        ...choose([{ onDone: transition() }, { onDone: plain() }, {}]),
        ...choose([{ onError: { ...transition(), guard: undefined } }, { onError: plain() }, {}]),
      },
    })),
  });
  const states = Object.fromEntries(names.map((name) => [name, state(name)]));
  const readsClock = JSON.stringify(states, (key, part) =>
    key === 'src' ? 0 : key === 'guard' ? String(part) : part,
  ).includes('since');
  const value = choose(values);
  const context = { value, values };
  return createMachine({
    id,
    context,
    entry: assign({ since: () => (readsClock ? Date.now() : 0) }),
    initial: 'p',
    states: { ...states, end: { type: 'final' } },
  } as never);
}

/** Describes a state with its child machines, independently of the keys of the search. */
export function describeState(
  { status, value, context, children }: AnyMachineSnapshot,
  isDeep: boolean,
): string {
  const machines = Object.values<any>(isDeep && status === 'active' ? children : {}).filter(
    ({ logic }) => 'root' in logic,
  );
  return [
    status,
    value,
    inspect(context.value),
    ...machines.map((child) => describeState(child.getSnapshot(), true)),
  ].join(' ');
}

/** An unchanged XState actor with real promises, whose time and random numbers a test controls. */
export class RealRun {
  readonly actor: AnyActorRef;
  readonly #timers = new Set<{ dueMs: number; run(): void }>();
  readonly #choose: Choose;
  #nowMs = 0;

  constructor(machine: AnyStateMachine, choose: Choose) {
    this.#choose = choose;
    const clock = {
      setTimeout: (run: () => void, ms: number) => {
        const timer = { run, dueMs: this.#nowMs + ms };
        this.#timers.add(timer);
        return timer;
      },
      clearTimeout: (timer: never) => void this.#timers.delete(timer),
    };
    const restore = this.#replaceGlobals();
    this.actor = createActor(machine, { clock });
    promises.set(this.actor.system, new Map());
    this.actor.subscribe({ error() {} });
    this.actor.start();
    restore();
  }

  /** Lets time pass, and performs an event of a test. A result of no running promise is ignored. */
  async perform(event: EventObject, afterMs = 0): Promise<void> {
    if (this.actor.getSnapshot().status !== 'active') return;
    const restore = this.#replaceGlobals();
    const [, kind, id] = /^xstate\.(done|error)\.actor\.(.*)$/u.exec(event.type) ?? [];
    this.#nowMs += afterMs;
    if (kind !== undefined) {
      const all = promises.get(this.actor.system)!;
      const unnamed = [...all.keys()]
        .filter((actor) => actor.id === actor.sessionId && actor.getSnapshot().status === 'active')
        .sort((a, b) => Number(b._parent === this.actor) - Number(a._parent === this.actor));
      for (const [actor, settle] of all)
        if (id === actor.id || id === `(spawned ${unnamed.indexOf(actor) + 1})`)
          settle[kind]!(undefined);
      await Promise.resolve();
    } else if (event.type === 'timer') {
      const timer = this.#nextTimer()!;
      this.#timers.delete(timer);
      this.#nowMs = timer.dueMs;
      timer.run();
    } else if (!event.type.startsWith('xstate.after.')) this.actor.send(event);
    restore();
  }

  /** The time until the next timer, in ms. The event `timer` fires it. */
  get idleMs(): number {
    return (this.#nextTimer()?.dueMs ?? Number.POSITIVE_INFINITY) - this.#nowMs;
  }

  /** Does anything that can happen to an actor, at any time before its next timer. */
  async takeRandomStep(): Promise<void> {
    const results = [...promises.get(this.actor.system)!.keys()]
      .filter((actor) => actor.getSnapshot().status === 'active')
      .flatMap(({ id }) => ['done', 'done', 'error'].map((kind) => `xstate.${kind}.actor.${id}`));
    const timers = this.#timers.size > 0 ? ['timer', 'timer'] : [];
    const type = this.#choose(['a', 'a', 'b', 'b.x', 'echo', ...timers, ...results]);
    await this.perform(
      { type, ...this.#choose([{}, { extra: 1 }]) },
      Math.min(this.#choose([0, 4, 9]), this.idleMs),
    );
  }

  #nextTimer() {
    return [...this.#timers].sort((a, b) => a.dueMs - b.dueMs)[0];
  }

  #replaceGlobals(): () => void {
    const [now, random] = [Date.now, Math.random];
    Date.now = () => this.#nowMs;
    Math.random = () => this.#choose([0.1, 0.9]);
    return () => void ([Date.now, Math.random] = [now, random]);
  }
}
