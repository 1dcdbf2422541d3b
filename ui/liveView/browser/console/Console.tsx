/**
 * The console: the live view's page for replicated actors. From left to right it shows the machines
 * with their counts, the instances of a machine or state, and one instance with its history.
 *
 * It polls the administration interface (`services/operations/admin/actorAdmin.ts`), and holds only
 * one page of instances. Keys, contexts and errors are user data, and are rendered only as text.
 */
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import type {
  MachineSummary,
  WorkerSummary,
} from '../../../../services/operations/admin/actorAdmin.js';
import { AdminHttpError } from '../../../../services/operations/admin/httpAdmin.js';
import { Scroller } from '../../../components/panels.js';
import { ThemeButton } from '../../../components/parts.js';
import { StateChart } from '../../../components/StateChart.js';
import { columnLayout } from '../../columnLayout.js';
import { countText } from '../formats.js';
import { PageTabs } from '../PageTabs.js';
import { DeployCard } from './DeployCard.js';
import { InstanceList } from './InstanceList.js';
import { InstancePanel } from './InstancePanel.js';
import { useRepairs } from './repairs.js';
import { hashOf, type Selection, select } from './selection.js';
import { usePoll } from './usePoll.js';

/** The room beside a state's name for its two counts, in px. */
const countsWidth = 140;

export function Console({ selection }: { readonly selection: Selection }): JSX.Element {
  const repairs = useRepairs();
  const { value, error } = usePoll('machines', repairs.revision, (admin) => admin.machines());
  const receiver = usePoll('dead letters', repairs.revision, (admin) =>
    admin.list({ deadLetters: true, limit: 1 }),
  ).value?.instances[0];
  const machines = value?.machines ?? [];
  const machine =
    machines.find(({ name }) => name === selection.machine) ??
    machines.find(({ byCondition }) => byCondition.failed + byCondition.retrying > 0) ??
    machines[0];
  const current = machine?.name === selection.machine ? selection : { machine: machine?.name };
  // Pin the default, so that the list does not jump to another machine when one of those fails.
  useEffect(() => {
    document.title = 'Actors – raftchart';
    if (machine && current !== selection) location.replace(hashOf(current));
  });
  return (
    <div class="console">
      <header>
        <h1>raftchart</h1>
        <PageTabs current="Actors" />
        <p role="status" class="bad">
          {error && problemText(error)}
        </p>
        {(['failed', 'retrying'] as const).map((condition) => {
          const affected = machines.filter(({ byCondition }) => byCondition[condition] > 0);
          const count = affected.reduce((sum, { byCondition }) => sum + byCondition[condition], 0);
          const href = hashOf({ machine: affected[0]?.name, condition });
          return (
            count > 0 && (
              <a key={condition} class={`tag ${condition}`} href={href}>
                {countText(count)} {condition}
              </a>
            )
          );
        })}
        {receiver && (
          <a class="tag failed" href={hashOf({ machine: receiver.machine, deadLetters: true })}>
            dead letters
          </a>
        )}
        <ThemeButton />
      </header>
      <DeployCard />
      {machine && (
        <main class={error ? 'stale' : ''}>
          <div class="machines">
            {value?.workers && <WorkersCard workers={value.workers} />}
            {machines.map((item) => (
              <MachineCard key={item.name} machine={item} selection={current} />
            ))}
          </div>
          <InstanceList machine={machine} selection={current} repairs={repairs} />
          <InstancePanel
            key={hashOf({ machine: machine.name, key: current.key })}
            machine={machine}
            instanceKey={current.key}
            repairs={repairs}
          />
        </main>
      )}
      {repairs.dialog}
    </div>
  );
}

function problemText(error: Error): string {
  if (!(error instanceof AdminHttpError)) return 'The server does not respond.';
  if (error.status !== 404) return error.message;
  return 'This server has no console: it needs --machines, or the live view’s option actors.';
}

function WorkersCard({ workers }: { readonly workers: readonly WorkerSummary[] }): JSX.Element {
  return (
    <section class="card workers" aria-label="Workers">
      <h2>
        <b class="title">Workers</b>
        <span>{countText(workers.filter(({ isLost }) => !isLost).length)} connected</span>
      </h2>
      {workers.map(({ id, running, isLost }) => (
        <p key={id}>
          <span class="mono">{id}</span>
          {isLost && <span class="tag failed">lost</span>}
          <span class="muted">
            {countText(running)} {isLost ? 'waiting' : 'running'}
          </span>
        </p>
      ))}
    </section>
  );
}

function MachineCard(props: { machine: MachineSummary; selection: Selection }): JSX.Element {
  const { name, chart, total, byState, troubledByState } = props.machine;
  const layout = useMemo(() => columnLayout(chart, countsWidth), [JSON.stringify(chart)]);
  const isSelected = props.selection.machine === name;
  const { state: selected, fields, orderBy, order }: Selection = isSelected ? props.selection : {};
  return (
    <section class={`card ${isSelected ? 'selected' : ''}`}>
      <h2>
        <a class="title" href={hashOf({ machine: name })}>
          {name}
        </a>
        <span>
          {countText(total)} {total === 1 ? 'instance' : 'instances'}
        </span>
      </h2>
      {layout.states.length === 0 ? (
        <p class="hint">This machine has no states.</p>
      ) : (
        <Scroller label={`Chart of ${name}`}>
          <div style={{ minWidth: `${layout.width * 0.75}px` }}>
            <StateChart
              layout={layout}
              label={`States of ${name}`}
              counts={byState}
              alerts={troubledByState}
              selected={selected}
              onSelect={(state) =>
                select({
                  machine: name,
                  fields,
                  orderBy,
                  order,
                  state: state === selected ? '' : state,
                })
              }
            />
          </div>
        </Scroller>
      )}
    </section>
  );
}
