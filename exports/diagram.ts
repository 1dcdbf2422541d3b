/**
 * `raftchart/diagram`: exports any XState machine as a picture or as text. `chartOf` converts a
 * machine to a chart, `partOf` and the `with...` functions transform the chart, and each `to...`
 * function writes one format.
 */
export {
  type Change,
  type Chart,
  type ChartBeginning,
  type ChartOptions,
  type ChartState,
  type ChartTransition,
  chartOf,
} from '../diagram/chart.js';
export { type ChartDiff, diffCharts } from '../diagram/chartDiff.js';
export type { LayoutOptions } from '../diagram/drawing/chooseLayout.js';
export type { Detail, Direction } from '../diagram/drawing/detail.js';
export type { SvgOptions } from '../diagram/drawing/svg.js';
export type { Theme } from '../diagram/drawing/theme.js';
export { type PictureOptions, toOverviewSvg, toSvg } from '../diagram/drawing/toSvg.js';
export { toDot } from '../diagram/formats/toDot.js';
export { toJson } from '../diagram/formats/toJson.js';
export { toMermaid } from '../diagram/formats/toMermaid.js';
export { toPlantUml } from '../diagram/formats/toPlantUml.js';
export { toScxml } from '../diagram/formats/toScxml.js';
export type { Invocation } from '../diagram/names.js';
export { toHtml } from '../diagram/page/toHtml.js';
export { subtreeOf, withDepth } from '../diagram/subtree.js';
export { partOf } from '../diagram/topLevelState.js';
export { withActive } from '../diagram/withActive.js';
export { type TransitionCounts, withCoverage, withUntaken } from '../diagram/withCoverage.js';
export { type InstancesByState, withInstances } from '../diagram/withInstances.js';
