/** Lists what a server did in one step. A part that the page does not know gets no row. */
import type { JSX } from 'preact';

export interface StepDetailsProps {
  readonly event?: string;
  readonly fields?: string;
  readonly guards?: readonly { readonly guard: string; readonly holds: boolean }[] | undefined;
  readonly rules?: readonly string[];
  /** An absent value is an empty string. */
  readonly changes: readonly (readonly [name: string, before: string, after: string])[];
  readonly effects?: readonly string[];
}

export function StepDetails(step: StepDetailsProps): JSX.Element {
  const rows = {
    event:
      step.event === undefined
        ? undefined
        : [
            <>
              {step.event} <span class="muted">{step.fields}</span>
            </>,
          ],
    guards: step.guards?.map(({ guard, holds }) => (
      <>
        <b class={holds ? 'ok' : 'bad'}>{holds ? '✓ yes' : '✗ no'}</b> {guard}
      </>
    )),
    rules: step.rules?.length ? [step.rules.join(', ')] : step.rules,
    changes: step.changes.map(([name, before, after]) => (
      <>
        {name} {before && <s class="muted">{before}</s>} → {after || 'none'}
      </>
    )),
    effects: step.effects,
  };
  return (
    <dl class="rows">
      {Object.entries(rows).map(
        ([name, lines]) =>
          lines && (
            <>
              <dt>{name}</dt>
              <dd class={`mono ${name}`}>
                {lines.length === 0 && <span class="muted">none</span>}
                {lines.map((line) => (
                  <div>{line}</div>
                ))}
              </dd>
            </>
          ),
      )}
    </dl>
  );
}
