/** The cards, tables, lists and dialogs that the pages share. */
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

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

/** A modal dialog, which is open while it is rendered. */
export function Dialog(props: {
  title: string;
  onClose: () => void;
  children: ComponentChildren;
}): JSX.Element {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => ref.current!.showModal(), []);
  return (
    <dialog ref={ref} aria-label={props.title} onClose={props.onClose}>
      <div class="row">
        <h2 class="title">{props.title}</h2>
        <button type="button" onClick={() => ref.current!.close()}>
          Close
        </button>
      </div>
      {props.children}
    </dialog>
  );
}

/** Lists keyboard shortcuts. `keys` maps the keys to what they do. */
export function KeyList({ keys }: { keys: Readonly<Record<string, string>> }): JSX.Element {
  return (
    <dl class="rows">
      {Object.entries(keys).map(([key, action]) => (
        <>
          <dt>
            <kbd>{key}</kbd>
          </dt>
          <dd>{action}</dd>
        </>
      ))}
    </dl>
  );
}
