/** The names of formats and built-in charts, kept apart so that help loads no diagram code. */

export const diagramFormats = [
  'svg',
  'html',
  'mermaid',
  'dot',
  'json',
  'scxml',
  'plantuml',
  'png',
] as const;

export type DiagramFormat = (typeof diagramFormats)[number];

/** The built-in charts, in the order of the manual. */
export const builtInChartNames = [
  'overview',
  'server',
  'follower',
  'preCandidate',
  'candidate',
  'leader',
  'change',
  'progress',
  'installation',
  'client',
  'lock',
  'queue',
  'cron',
  'map',
  'counter',
  'shards',
  'giving',
  'move',
  'transaction',
  'job',
  'board',
] as const;

export type BuiltInChartName = (typeof builtInChartNames)[number];
