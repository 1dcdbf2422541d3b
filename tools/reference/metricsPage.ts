/** Writes the manual's list of metrics from the metric table. */
import { metricFamilies } from '../../services/platform/operations/monitoring/metrics.js';

const introduction = `\`npm run reference\` generates this page from the metric table.
[Monitor a cluster](../../2-guides/operations/monitoring.md) shows how to collect the metrics.

All metrics except those of the process and of a worker have the labels \`server\` and \`group\`.
Those of the Redis port and of the data's memory carry the first group of their process.
Counters begin at 0 with the process.
A description that begins with "Whether" belongs to a gauge that is 1 or 0.`;

export function metricsPage(): string {
  const families = metricFamilies({ atMs: 0, servers: [], commands: [], services: [] }, []);
  const rows = families.map(({ name, type, help }) => `| \`${name}\` | ${type} | ${help} |\n`);
  const table = `| name | type | description |\n| --- | --- | --- |\n${rows.join('')}`;
  return `# Metrics\n\n${introduction}\n\n${table}`;
}
