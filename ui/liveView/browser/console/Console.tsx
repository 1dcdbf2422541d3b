/**
 * The console: the live view's page for replicated actors. From left to right it shows the machines
 * with their counts, the instances of a machine or state, and one instance with its history.
 *
 * It polls the administration interface (`services/platform/operations/admin/actorAdmin.ts`), and
 * holds only one page of instances. Keys, contexts and errors are user data, and are rendered only
 * as text.
 */
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import type {
  MachineSummary,
  WorkerSummary,
} from '../../../../services/platform/operations/admin/actorAdmin.js';
import { AdminHttpError } from '../../../../services/platform/operations/admin/httpAdmin.js';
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
import { problemSentence, usePoll } from './usePoll.js';

/** The room beside a state's name for its two counts, in px. */
const countsWidth = 140;

export function Console({ selection }: { readonly selection: Selection }): JSX.Element {
  const repairs = useRepairs();
  const { value, error } = usePoll('machines', repairs.revision, (admin) => admin.machines());
  const hasDeadLetters = usePoll('dead letters', repairs.revision, (admin) =>
    admin.list({ deadLetters: true, limit: 1 }),
  ).value?.instances.length;
  const machines = value?.machines ?? [];
  const machine = machines.find(({ name }) => name === selection.machine);
  const current = value === undefined ? selection : withDefaults(selection, machines);
  // Pin the default, so that the list does not jump to another machine when one of those fails.
  useEffect(() => {
    document.title = 'Actors – raftchart';
    if (current !== selection) location.replace(hashOf(current));
  });
  const name = selection.key &&
    selection.machine && { machine: selection.machine, key: selection.key };
  return (
    <div class="console">
      <header>
        <h1>raftchart</h1>
        <PageTabs current="Actors" />
        <p role="status" class="bad">
          {error && statusText(error)}
        </p>
        {(['failed', 'retrying'] as const).map((condition) => {
          const count = machines.reduce((sum, { byCondition }) => sum + byCondition[condition], 0);
          const href = hashOf({ all: true, condition });
          return (
            count > 0 && (
              <a key={condition} class={`tag ${condition}`} href={href} onClick={revealList}>
                {countText(count)} {condition}
              </a>
            )
          );
        })}
        {Boolean(hasDeadLetters) && (
          <a
            class="tag failed"
            href={hashOf({ all: true, deadLetters: true })}
            onClick={revealList}
          >
            dead letters
          </a>
        )}
        <ThemeButton />
      </header>
      <DeployCard />
      {machines.length > 0 && (
        <main class={error ? 'stale' : ''}>
          <div class="machines">
            {value?.workers && <WorkersCard workers={value.workers} />}
            {machines.map((item) => (
              <MachineCard key={item.name} machine={item} selection={current} />
            ))}
          </div>
          <InstanceList machines={machines} selection={current} repairs={repairs} />
          <InstancePanel
            key={hashOf({ machine: current.machine, key: current.key })}
            machine={machine}
            name={name || undefined}
            repairs={repairs}
          />
        </main>
      )}
      {repairs.dialogs}
    </div>
  );
}

/** Returns the selection itself if it needs no default. */
function withDefaults(selection: Selection, machines: readonly MachineSummary[]): Selection {
  const { all, machine, key } = selection;
  if (all || machines.length === 0 || machines.some(({ name }) => name === machine))
    return selection;
  // Dead letters outlive the machine of their receiver.
  if (machine && key) return { all: true, machine, key, deadLetters: true };
  const troubled = machines.find(
    ({ byCondition }) => byCondition.failed + byCondition.retrying > 0,
  );
  return { machine: (troubled ?? machines[0]!).name };
}

/** On a narrow screen, the list is below the charts. */
function revealList(): void {
  document.querySelector('.instances')?.scrollIntoView({ block: 'nearest' });
}

function statusText(error: Error): string {
  if (!(error instanceof AdminHttpError) || error.status !== 404) return problemSentence(error);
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
  const isSelected = !props.selection.all && props.selection.machine === name;
  const { condition, deadLetters, prefix } = props.selection;
  // The other filters belong to one machine.
  const filter: Selection = isSelected ? props.selection : { condition, deadLetters, prefix };
  const selected = filter.state;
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
                  ...filter,
                  machine: name,
                  key: undefined,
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
