/** The statechart of the selected server, and the details of the current step. */
import type { JSX } from 'preact';
import { StateChart } from '../../browser/StateChart.js';
import { serverChartLayout } from '../../page/chartLayout.js';
import { type Step, serverName } from '../recording.js';
import type { Session } from './session.js';

export function ChartPanel({ session }: { readonly session: Session }): JSX.Element {
  const { player, recording, selected } = session;
  const { state, status, term } = player.servers[selected]!;
  const event = recording.events[player.shownIndex]!;
  const isRunning = status === 'up' || status === 'paused';
  const [name, stateText] = [serverName(selected), isRunning ? state : status];
  return (
    <section class="chart" aria-label="Statechart">
      <h2>
        {name}, the machine that ships <span class="mono">{stateText}</span>
      </h2>
      <StateChart
        layout={serverChartLayout}
        label={`Statechart of ${name}: ${stateText}`}
        active={isRunning ? [state] : []}
        previous={event.server === selected ? event.step?.from : undefined}
        term={term}
      />
    </section>
  );
}

export function StepPanel({ session }: { readonly session: Session }): JSX.Element {
  const { events } = session.recording;
  const index = session.player.shownIndex;
  const { step, text, server } = events[index]!;
  return (
    <section class="step" aria-label="This step" tabIndex={0}>
      <h2>
        This step{step && `, on ${serverName(server!)}`}
        <span class="mono">
          event {(index + 1).toLocaleString('en')} of {events.length.toLocaleString('en')}
        </span>
      </h2>
      {step ? <StepDetails step={step} /> : <p>{text}</p>}
    </section>
  );
}

function StepDetails({ step }: { readonly step: Step }): JSX.Element {
  const rows = {
    event: [
      <>
        {step.event} <span class="muted">{step.fields}</span>
      </>,
    ],
    guards: step.guards.map(({ guard, holds }) => (
      <>
        <b class={holds ? 'ok' : 'bad'}>{holds ? '✓ yes' : '✗ no'}</b> {guard}
      </>
    )),
    rules: step.rules.length === 0 ? [] : [step.rules.join(', ')],
    changes: step.changes.map(([name, before, after]) => (
      <>
        {name} {before && <s class="muted">{before}</s>} → {after || 'none'}
      </>
    )),
    effects: step.effects,
  };
  return (
    <dl>
      {Object.entries(rows).map(([name, lines]) => (
        <>
          <dt>{name}</dt>
          <dd class={`mono ${name}`}>
            {lines.length === 0 && <span class="muted">none</span>}
            {lines.map((line) => (
              <div>{line}</div>
            ))}
          </dd>
        </>
      ))}
    </dl>
  );
}
