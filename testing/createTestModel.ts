/**
 * The interface of `xstate/graph` and `@xstate/test`, for existing suites. XState still generates
 * the paths, because such a suite can perform an event only in the states that accept it.
 */
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createMachine,
  type EventFromLogic,
  type InputFrom,
  type SnapshotFrom,
} from 'xstate';
import {
  createTestModel as createGraphModel,
  type TestModel,
  type TestModelOptions,
  type TestParam,
  type TestPath,
  type TestPathResult,
} from 'xstate/graph';
import { type WarningOptions, Warnings } from '../properties/warnings.js';
import { runChecks } from './adaptSystem.js';
import { ModelPlatform } from './modelPlatform.js';
import { EventAudit } from './modelSearch.js';
import { type AnyHandlers, auditHandlers, checksOf, perform } from './stateHandlers.js';
import { isThenable } from './systemUnderTest.js';

const pathGetters = [
  'getPaths',
  'getShortestPathsFrom',
  'getSimplePathsFrom',
  'getPathsFromEvents',
] as const;

type GraphModel<M extends AnyStateMachine> = TestModel<SnapshotFrom<M>, EventFromLogic<M>, unknown>;
type GraphHandlers<M extends AnyStateMachine> = TestParam<SnapshotFrom<M>, EventFromLogic<M>> & {
  readonly testContext?: unknown;
};
type GraphPath<M extends AnyStateMachine> = Omit<
  TestPath<SnapshotFrom<M>, EventFromLogic<M>>,
  'test'
> & {
  readonly test: (handlers: GraphHandlers<M>) => Promise<TestPathResult>;
  readonly testSync: (handlers: GraphHandlers<M>) => void;
};

/** The model of `xstate/graph`, whose paths also have the `testSync` of `@xstate/test`. */
export type CheckedModel<M extends AnyStateMachine> = {
  [Name in (typeof pathGetters)[number] | 'getShortestPaths' | 'getSimplePaths']: (
    ...args: Parameters<GraphModel<M>[Name]>
  ) => GraphPath<M>[];
} & GraphModel<M>;

const optionNames = {
  events: true,
  filterEvents: true,
  input: true,
  limit: true,
  fromState: true,
  toState: true,
  stopWhen: true,
  serializeState: true,
  serializeEvent: true,
  serializeTransition: true,
  stateMatcher: true,
  logger: true,
};

/** XState's `createMachine`, under the name that `@xstate/test` gives it. */
export const createTestMachine: typeof createMachine = createMachine;

/**
 * Replaces `createTestModel` of `xstate/graph` or `@xstate/test`. The paths are those of
 * `xstate/graph`. Their tests warn of a state without a check, an event without a handler, a
 * mistyped name, a check that returns false, and an ignored `meta.test`.
 *
 * @example
 * ```ts
 * import { createTestModel } from 'raftchart/testing';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * for (const path of createTestModel(order, { strict: true }).getShortestPaths())
 *   await path.test({ events: { pay() {} }, states: { open() {}, paid() {} } });
 * ```
 */
export function createTestModel<M extends AnyStateMachine>(
  machine: M,
  options: Partial<TestModelOptions<SnapshotFrom<M>, EventFromLogic<M>, InputFrom<M>>> &
    WarningOptions = {},
): CheckedModel<M> {
  const warnings = new Warnings(options, optionNames);
  const audit = new EventAudit(machine, warnings);
  const { events: given = [] } = options;
  const events = (snapshot: SnapshotFrom<M>) => {
    const listed = typeof given === 'function' ? given(snapshot) : given;
    for (const event of listed) audit.onListed(event);
    return listed;
  };
  const model = createGraphModel(machine, { ...options, events }) as TestModel<any, any, unknown>;
  const check = (
    handlers: AnyHandlers,
    state: AnyMachineSnapshot,
    matches = options.stateMatcher,
  ): unknown => {
    const own = warnings.forOneTest();
    // A custom matcher gives the keys of `states` another meaning.
    auditHandlers(machine, matches === undefined ? handlers : { events: handlers.events }, own);
    const checks = checksOf(handlers, state, own, matches as never);
    own.assertNone();
    return runChecks(checks, own);
  };
  const send = (handlers: AnyHandlers, step: Parameters<typeof perform>[1]): unknown => {
    const own = warnings.forOneTest();
    const result = perform(handlers, step, own);
    own.assertNone();
    return result;
  };
  model.testState = async (handlers, state, own) =>
    void (await check(handlers as AnyHandlers, state, own?.stateMatcher));
  model.testTransition = async (handlers, step) => void (await send(handlers as AnyHandlers, step));

  const platform = new ModelPlatform();
  // A description contains the context, and must be the same in every process.
  const timestamp = new RegExp(
    `\\b(?:${platform.startMs}|${new Date(platform.startMs).toISOString()})\\b`,
    'gu',
  );
  const extend = (path: TestPath<any, any>) => ({
    ...path,
    description:
      platform.startMs > 1e12 ? path.description.replaceAll(timestamp, 'now') : path.description,
    testSync(handlers: AnyHandlers): void {
      for (const step of path.steps)
        if (isThenable(send(handlers, step)) || isThenable(check(handlers, step.state)))
          throw new TypeError(`a handler returned a promise at ${step.event.type}; use \`test\``);
    },
  });
  for (const name of pathGetters) {
    const getPaths = model[name].bind(model) as (...args: unknown[]) => TestPath<any, any>[];
    model[name] = (source: unknown, pathOptions?: unknown) => {
      const found = platform.runStep(0, () => getPaths(source, pathOptions));
      if (found.length === 0) warnings.add('no path was found, so nothing is tested');
      warnings.assertNone();
      return found.map(extend);
    };
  }
  return model as CheckedModel<M>;
}
