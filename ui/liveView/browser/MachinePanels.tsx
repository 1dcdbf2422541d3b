/** The panels of replicated actors: each machine's chart with counts, and the failed instances. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { LiveGroup } from '../../../services/platform/operations/monitoring/live/liveFrame.js';
import type { MachineOverview } from '../../../services/platform/operations/monitoring/machineOverview.js';
import { Card, Scroller, Table } from '../../components/panels.js';
import { StateChart } from '../../components/StateChart.js';
import { columnLayout } from '../columnLayout.js';
import { sumOf } from '../history.js';
import { countText } from './formats.js';

export function MachinePanels({ groups }: { groups: readonly LiveGroup[] }): JSX.Element | null {
  const all = groups.flatMap(({ machines }) => machines);
  const machines = [...new Set(all.map(({ name }) => name))].map((name) => {
    const parts = all.filter((machine) => machine.name === name);
    return { name, parts, failedCount: sumOf(parts.map(({ byStatus }) => byStatus.error)) };
  });
  if (machines.length === 0) return null;
  const failedCount = sumOf(machines.map((machine) => machine.failedCount));
  const listed = groups.flatMap(({ failedInstances }) => failedInstances);
  const hiddenRows = machines
    .filter((machine) => machine.failedCount > 0)
    .map((machine) => [machine.name, countText(machine.failedCount)]);
  let note = `${countText(failedCount)} in all`;
  if (listed.length < failedCount)
    note += listed.length === 0 ? '; the option showKeys lists them' : '; the oldest are listed';
  return (
    <>
      {machines.map((machine) => (
        <Machine key={machine.name} {...machine} />
      ))}
      <Card title="Failed instances" note={note} class="machine">
        {listed.length > 0 ? (
          <Table
            label="Failed instances"
            columns={['machine', 'key', 'error']}
            rows={listed.map(({ machine, key, error }) => [machine, key, error])}
          />
        ) : failedCount > 0 ? (
          <Table label="Failed instances" columns={['machine', 'failed']} rows={hiddenRows} />
        ) : (
          <p class="muted">No instance has failed.</p>
        )}
      </Card>
    </>
  );
}

/** `parts` has the machine's overview from each group. */
function Machine(props: {
  readonly name: string;
  readonly parts: readonly MachineOverview[];
  readonly failedCount: number;
}): JSX.Element {
  const { name, parts, failedCount } = props;
  const { chart } = parts[0]!;
  const layout = useMemo(() => columnLayout(chart), [JSON.stringify(chart)]);
  const counts = new Map<string, number>();
  for (const [path, count] of parts.flatMap(({ byState }) => Object.entries(byState)))
    counts.set(path, (counts.get(path) ?? 0) + count);
  const atLeast = parts.some(({ isPartial }) => isPartial) ? 'at least ' : '';
  const total = countText(sumOf(parts.map((part) => part.total)));
  const states = [...counts].map(([path, count]) => `${count} in ${path}`).join(', ');
  return (
    <Card
      title={`Machine ${name}`}
      note={`${atLeast}${total} in all, ${countText(failedCount)} failed`}
      class="machine"
    >
      <Scroller label={`Chart of ${name}`}>
        <div style={{ minWidth: `${layout.width * 0.8}px` }}>
          <StateChart
            layout={layout}
            counts={Object.fromEntries(counts)}
            label={`Instances of ${name}: ${states || 'none'}`}
          />
        </div>
      </Scroller>
    </Card>
  );
}
