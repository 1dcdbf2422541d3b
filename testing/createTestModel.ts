/**
 * The interface of `xstate/graph` and `@xstate/test`, for existing suites. XState still generates
 * the paths, because such a suite can perform an event only in the states that accept it.
 */
import {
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
import { awaitEach, awaitNone, checkState, testGraphPath } from './graphReplay.js';
import { ModelPlatform } from './modelPlatform.js';
import { EventAudit } from './modelSearch.js';
import { type AnyHandlers, perform, type StateMatcher } from './stateHandlers.js';

const pathGetters = [
  'getPaths',
  'getShortestPathsFrom',
  'getSimplePathsFrom',
  'getPathsFromEvents',
] as const;

type GraphModel<M extends AnyStateMachine> = TestModel<SnapshotFrom<M>, EventFromLogic<M>, unknown>;
type GraphHandlers<M extends AnyStateMachine> = TestParam<SnapshotFrom<M>, EventFromLogic<M>> & {
  readonly testContext?: unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
};
type GraphPath<M extends AnyStateMachine> = Omit<
  TestPath<SnapshotFrom<M>, EventFromLogic<M>>,
  'test'
> & {
  /** Pass a function that creates or resets the system, so that a failure can be shrunk. */
  readonly test: (
    handlers: GraphHandlers<M> | (() => GraphHandlers<M> | Promise<GraphHandlers<M>>),
  ) => Promise<TestPathResult>;
  readonly testSync: (handlers: GraphHandlers<M> | (() => GraphHandlers<M>)) => void;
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
 *   await path.test(() => ({ events: { pay() {} }, states: { open() {}, paid() {} } }));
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
  const platform = new ModelPlatform();
  const testOf = (own?: Partial<typeof model.options>) => ({
    traversal: { ...model.options, ...own },
    matches: (own?.stateMatcher ?? options.stateMatcher) as StateMatcher | undefined,
    warnings: warnings.forOneTest(),
    platform,
  });
  model.testState = async (handlers, state, own) => {
    const test = testOf(own);
    await checkState(handlers as AnyHandlers, state, test);
    test.warnings.assertNone();
  };
  model.testTransition = async (handlers, step) => {
    const own = warnings.forOneTest();
    await perform(handlers as AnyHandlers, step, own);
    own.assertNone();
  };
  model.testPath = async ({ steps }, system, own) => {
    await awaitEach(testGraphPath({ ...testOf(own), steps }, system));
    const passed = { error: null };
    return { steps: steps.map((step) => ({ step, state: passed, event: passed })), state: passed };
  };

  // A description contains the context, and must be the same in every process.
  const timestamp = new RegExp(
    `\\b(?:${platform.startMs}|${new Date(platform.startMs).toISOString()})\\b`,
    'gu',
  );
  const extend = (path: TestPath<any, any>, own?: object) => ({
    ...path,
    description:
      platform.startMs > 1e12 ? path.description.replaceAll(timestamp, 'now') : path.description,
    test: (system: TestParam<any, any>) => model.testPath(path, system, own),
    testSync: (system: unknown) =>
      awaitNone(testGraphPath({ ...testOf(own), steps: path.steps }, system)),
  });
  for (const name of pathGetters) {
    const getPaths = model[name].bind(model) as (...args: unknown[]) => TestPath<any, any>[];
    model[name] = (source: unknown, pathOptions?: object) => {
      const found = platform.runStep(0, () => getPaths(source, pathOptions));
      if (found.length === 0) warnings.add('no path was found, so nothing is tested');
      warnings.assertNone();
      return found.map((path) => extend(path, pathOptions));
    };
  }
  return model as CheckedModel<M>;
}
