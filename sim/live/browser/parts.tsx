/** The cards, tables and number formats of the live view. */
import type { ComponentChildren, JSX } from 'preact';

export function Card(props: {
  readonly title: string;
  readonly note?: string | undefined;
  readonly class: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <section class={`card ${props.class}`}>
      <h2>
        {props.title} {props.note && <span>{props.note}</span>}
      </h2>
      {props.children}
    </section>
  );
}

/** A region that scrolls if its content is too large, also by keyboard. */
export function Scroller(props: { label: string; children: ComponentChildren }): JSX.Element {
  return (
    <div class="scroller" {...{ role: 'group', tabindex: 0, 'aria-label': props.label }}>
      {props.children}
    </div>
  );
}

/** The first cell of each row is its header. */
export function Table(props: {
  readonly label: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly ComponentChildren[])[];
}): JSX.Element {
  return (
    <Scroller label={props.label}>
      <table aria-label={props.label}>
        <thead>
          <tr>
            {props.columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.rows.map(([header, ...cells], row) => (
            <tr key={row}>
              <th scope="row">{header}</th>
              {cells.map((cell, column) => (
                <td key={column}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

const wholeNumber = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

export function countText(count: number | undefined): string {
  return count === undefined ? '–' : wholeNumber.format(count);
}

export function durationText(ms: number | undefined): string {
  if (ms === undefined) return '–';
  if (ms < 1_000) return `${Number(ms.toPrecision(3))} ms`;
  return ms < 120_000 ? `${Math.round(ms / 1_000)} s` : `${countText(ms / 60_000)} min`;
}

export function clockText(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}
