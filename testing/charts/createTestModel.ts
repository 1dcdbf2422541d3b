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
  type StatePath,
  type Step,
  type TestModel,
  type TestModelOptions,
  type TestParam,
  type TestPath,
  type TestPathResult,
} from 'xstate/graph';
import { withoutLoops } from '../../machines/xstate/loopDetector.js';
import { assertTestOptions, type DoubtOptions, Doubts } from '../../properties/search/doubts.js';
import {
  type GraphOptions,
  graphOptionNames,
  graphOptionsOf,
  isPartial,
  unreachedStates,
  type XStateTestOptions,
} from './graphOptions.js';
import { awaitEach, awaitNone, type Calls, checkState, testGraphPath } from './graphReplay.js';
import { ModelPlatform } from './model/modelPlatform.js';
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
  readonly testSync: (handlers: GraphHandlers<M> | (() => GraphHandlers<M>)) => TestPathResult;
};

type PathOptionsOf<M extends AnyStateMachine> = NonNullable<
  Parameters<GraphModel<M>['getShortestPaths']>[0]
> &
  XStateTestOptions<SnapshotFrom<M>, EventFromLogic<M>>;

/** The model of `xstate/graph`, with the further options and methods of `@xstate/test`. */
export type CheckedModel<M extends AnyStateMachine> = {
  [Name in (typeof pathGetters)[number]]: (
    source: Parameters<GraphModel<M>[Name]>[0],
    options?: PathOptionsOf<M>,
  ) => GraphPath<M>[];
} & {
  [Name in 'getShortestPaths' | 'getSimplePaths']: (options?: PathOptionsOf<M>) => GraphPath<M>[];
} & {
  [Name in 'testPath' | 'testState' | 'testTransition' as `${Name}Sync`]: (
    ...args: Parameters<GraphModel<M>[Name]>
  ) => Awaited<ReturnType<GraphModel<M>[Name]>>;
} & {
  getAllStates(): SnapshotFrom<M>[];
  getAdjacencyList(): {
    state: SnapshotFrom<M>;
    event: EventFromLogic<M>;
    nextState: SnapshotFrom<M>;
  }[];
} & GraphModel<M>;

/** XState's `createMachine`, under the name that `@xstate/test` gives it. */
export const createTestMachine: typeof createMachine = createMachine;

/**
 * Replaces `createTestModel` of `xstate/graph` or `@xstate/test`. The paths are those of
 * `xstate/graph`. A test is undecided if a state has no check or no path, an event has no handler,
 * a name is mistyped, or a `meta.test` is ignored.
 *
 * @example
 * ```ts
 * import { createTestModel } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * for (const path of createTestModel(order).getShortestPaths())
 *   await path.test(() => ({ events: { pay() {} }, states: { open() {}, paid() {} } }));
 * ```
 */
export function createTestModel<M extends AnyStateMachine>(
  machine: M,
  options: Partial<TestModelOptions<SnapshotFrom<M>, EventFromLogic<M>, InputFrom<M>>> &
    XStateTestOptions<SnapshotFrom<M>, EventFromLogic<M>> &
    DoubtOptions & {
      /** The states that no path needs to reach, by names such as `cart.empty`, with the reason. */
      readonly unreachable?: Readonly<Record<string, string>>;
    } = {},
): CheckedModel<M> {
  assertTestOptions('createTestModel', options, { ...graphOptionNames, unreachable: true });
  const doubts = new Doubts(options);
  const audit = new EventAudit(machine, doubts);
  const { events: given = [], unreachable = {} } = options;
  const events = (snapshot: SnapshotFrom<M>) => {
    const listed = typeof given === 'function' ? given(snapshot) : given;
    for (const event of listed) audit.onListed(event);
    return listed;
  };
  const model = createGraphModel(withoutLoops(machine), { ...options, events }) as TestModel<
    any,
    any,
    unknown
  >;
  const platform = new ModelPlatform();
  const resolve = (own?: GraphOptions) =>
    graphOptionsOf(model.defaultTraversalOptions, model.options, own);
  // XState's getters call each other, so they run on a model whose methods are unchanged.
  const generatorWith = (traversal: GraphOptions): typeof model =>
    Object.assign(createGraphModel(withoutLoops(machine)) as typeof model, { options: traversal });
  const testOf = (own?: Partial<typeof model.options>) => ({
    traversal: resolve(own),
    matches: (own?.stateMatcher ?? options.stateMatcher) as StateMatcher | undefined,
    doubts: new Doubts(options),
    platform,
  });
  function* testState(handlers: unknown, state: any, own?: GraphOptions): Calls<void> {
    const test = testOf(own);
    yield checkState(handlers as AnyHandlers, state, test);
    test.doubts.assertNone();
  }
  function* testTransition(handlers: unknown, step: any): Calls<void> {
    const own = new Doubts(options);
    yield perform(handlers as AnyHandlers, step, own);
    own.assertNone();
  }
  function* testPath(
    { steps }: StatePath<any, any>,
    system: unknown,
    own?: GraphOptions,
  ): Calls<TestPathResult> {
    yield* testGraphPath({ ...testOf(own), steps }, system);
    const passed = { error: null };
    return { steps: steps.map((step) => ({ step, state: passed, event: passed })), state: passed };
  }
  const tests: Record<string, (first: any, second: any, own?: GraphOptions) => Calls<unknown>> = {
    testState,
    testTransition,
    testPath,
  };
  for (const [name, test] of Object.entries(tests))
    Object.assign(model, {
      [name]: (first: unknown, second: unknown, own?: GraphOptions) =>
        awaitEach(test(first, second, own)),
      [`${name}Sync`]: (first: unknown, second: unknown, own?: GraphOptions) =>
        awaitNone(test(first, second, own)),
    });
  Object.assign(model, {
    getAdjacencyMap: () => generatorWith(resolve()).getAdjacencyMap(),
    getAllStates: () => Object.values(model.getAdjacencyMap()).map(({ state }) => state),
    getAdjacencyList: () =>
      Object.values(model.getAdjacencyMap()).flatMap(({ state, transitions }) =>
        Object.values<Step<any, any>>({ ...transitions }).map(({ event, state: nextState }) => ({
          state,
          event,
          nextState,
        })),
      ),
  });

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
    testSync: (system: unknown) => awaitNone(testPath(path, system, own)),
  });
  for (const name of [...pathGetters, 'getShortestPaths', 'getSimplePaths'] as const) {
    const isWhole = name === 'getShortestPaths' || name === 'getSimplePaths';
    model[name] = (...args: any[]) => {
      const own: GraphOptions = args[isWhole ? 0 : 1] ?? {};
      const call = new Doubts(options);
      assertTestOptions(name, own, graphOptionNames);
      if (
        own.serializeTransition !== undefined &&
        own.serializeTransition !== options.serializeTransition
      )
        throw new RangeError('serializeTransition has no effect here; give it to createTestModel');
      if (Array.isArray(own.events)) for (const event of own.events) audit.onListed(event);
      // As in XState, a list of events is subject to no filter of the model.
      const traversal =
        name === 'getPathsFromEvents'
          ? graphOptionsOf({ input: model.options.input }, own)
          : resolve(own);
      const generator = generatorWith(traversal);
      const found = platform.runStep(0, () =>
        isWhole ? generator[name](traversal) : generator[name](args[0], traversal),
      );
      if (found.length === 0)
        call.add('unchecked', 'no path was found, so nothing is tested', 'paths');
      if (isWhole && own.events === undefined && !isPartial(traversal)) {
        const names = platform
          .runStep(0, () => unreachedStates(machine, found, traversal))
          .filter(
            (state) => !Object.keys(unreachable).some((key) => `${state}.`.startsWith(`${key}.`)),
          );
        call.addUnreached('state', names);
      }
      doubts.assertNone();
      call.assertNone();
      return found.map((path) => extend(path, own));
    };
  }
  return model as CheckedModel<M>;
}
