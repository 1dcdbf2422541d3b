/**
 * `raftchart/testing/charts`: checks of statecharts and model-based tests, which load neither the
 * server nor the simulator. Works with any test runner.
 */

export { type CheckChartOptions, checkChart } from '../testing/checkChart.js';
export { type Coverage, coverageText } from '../testing/coverage.js';
export { createTestMachine, createTestModel } from '../testing/createTestModel.js';
export { toChild } from '../testing/model/actorTreeModel.js';
export type { ChildrenOptions } from '../testing/model/createModel.js';
export { PathFailed } from '../testing/pathFailedError.js';
export { type Path, type PathOptions, paths } from '../testing/paths.js';
export {
  PropertyFailed,
  type PropertyTestOptions,
  propertyTest,
} from '../testing/propertyTest.js';
export { type LateResultOptions, type TestEventsOptions, testEvents } from '../testing/replay.js';
export type { RunOptions, Sut, TestEvent } from '../testing/systemUnderTest.js';
export {
  InvariantFailed,
  NotAllTaken,
  type TestPathsOptions,
  testPaths,
} from '../testing/testPaths.js';
export type { TimingOptions } from '../testing/timedPaths.js';
