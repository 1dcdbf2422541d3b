/**
 * `raftchart/testing/charts`: checks of statecharts and model-based tests, which load neither the
 * server nor the simulator. Works with any test runner.
 */

export { type Doubt, Undecided } from '../properties/search/doubts.js';
export {
  type ChartVerdict,
  type CheckChartOptions,
  type Counterexample,
  checkChart,
} from '../testing/charts/checkChart.js';
export { type Coverage, coverageText } from '../testing/charts/coverage.js';
export {
  type CheckedModel,
  createTestMachine,
  createTestModel,
} from '../testing/charts/createTestModel.js';
export { toChild } from '../testing/charts/model/actorTreeModel.js';
export type { ChildrenOptions } from '../testing/charts/model/createModel.js';
export { PathFailed } from '../testing/charts/pathFailedError.js';
export { type Path, type PathOptions, paths } from '../testing/charts/paths.js';
export {
  PropertyFailed,
  type PropertyTestOptions,
  propertyTest,
} from '../testing/charts/propertyTest.js';
export {
  type LateResultOptions,
  type TestEventsOptions,
  testEvents,
} from '../testing/charts/replay.js';
export type { RunOptions, Sut, SutTools, TestEvent } from '../testing/charts/systemUnderTest.js';
export {
  InvariantFailed,
  type TestPathsOptions,
  testPaths,
} from '../testing/charts/testPaths.js';
export type { TimingOptions } from '../testing/charts/timedPaths.js';
