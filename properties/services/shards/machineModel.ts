/** The sequential specification of a sharded state machine, for the linearizability check. */
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { type Model, stepWithResult } from '../../../sim/linearizability/model.js';

/** A list of commands, or a list of queries, that takes effect atomically. */
export interface MachineRequest {
  readonly commands?: readonly unknown[];
  readonly queries?: readonly unknown[];
}

type AnyMachine = Shardable<unknown, unknown, unknown, unknown>;
type RequestModel<S> = Model<S, MachineRequest, readonly unknown[]>;

function footprintIn(machine: AnyMachine): NonNullable<RequestModel<unknown>['footprint']> {
  return ({ commands, queries }) =>
    (commands ?? queries!).flatMap((item) => machine.shardsOf(item) as number[]);
}

const asJson = (value: unknown) => JSON.stringify(jsonCodec.decode(jsonCodec.encode(value)));

/** Returns a model that runs all shards in one state machine. Each model state is a snapshot. */
export function unshardedModel(machine: AnyMachine): RequestModel<Uint8Array> {
  const snapshot = () => Uint8Array.from([...machine.snapshot()].flatMap((chunk) => [...chunk]));
  const entry = { index: 1, term: 1, at: 0, random: () => 0 };
  const run = (state: Uint8Array, { commands, queries }: MachineRequest) => {
    machine.restore([state.slice()]);
    return (commands ?? queries!).map((item) => {
      try {
        return commands ? machine.apply(item, entry) : machine.query!(item);
      } catch (error) {
        return { threw: String(error) };
      }
    });
  };
  return {
    initial: snapshot(),
    step(state, request, output) {
      const results = run(state, request);
      if (output?.some((result, n) => asJson(result) !== asJson(results[n]))) return false;
      return request.commands ? snapshot() : state;
    },
    answer: run,
    canonical: (state) => state.join(),
    footprint: footprintIn(machine),
    isReadOnly: ({ queries }) => queries !== undefined,
  };
}

/** Extends a user's model of single commands and queries to lists of them. */
export function listModel<S>(
  model: Model<S, unknown, unknown>,
  machine: AnyMachine,
): RequestModel<ReadonlyMap<string, S>> {
  const stateIds = new Map<unknown, number>();
  const idOf = (state: S) => {
    const canonical = model.canonical === undefined ? state : model.canonical(state);
    if (!stateIds.has(canonical)) stateIds.set(canonical, stateIds.size);
    return stateIds.get(canonical)!;
  };
  const stateOf = (states: ReadonlyMap<string, S>, key: string) =>
    states.has(key) ? states.get(key)! : model.initial;
  const keyOf = (item: unknown) => model.key?.(item) ?? '';
  return {
    initial: new Map(),
    step(before, { commands, queries }, output) {
      const states = new Map(before);
      for (const [n, item] of (commands ?? queries!).entries()) {
        const state = stateOf(states, keyOf(item));
        const next =
          output === undefined
            ? model.step(state, item, undefined)
            : stepWithResult(model, state, item, output[n]);
        if (next === false) return false;
        states.set(keyOf(item), next);
      }
      return commands ? states : before;
    },
    answer: (states, { commands, queries }) =>
      (commands ?? queries!).map((item) => {
        const state = stateOf(states, keyOf(item));
        return model.answer?.(state, item) ?? state;
      }),
    canonical: (states) =>
      JSON.stringify(Array.from(states, ([key, state]) => `${idOf(state)} ${key}`).sort()),
    footprint: footprintIn(machine),
    isReadOnly: ({ queries }) => queries !== undefined,
  };
}
