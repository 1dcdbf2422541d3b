/** The instances of a machine or of one of its states, a page at a time. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type {
  InstanceSummary,
  MachineSummary,
} from '../../../../services/operations/admin/actorAdmin.js';
import { stateText } from '../../statePaths.js';
import { countText } from '../formats.js';
import type { Repairs } from './repairs.js';
import { hashOf, type Selection, select } from './selection.js';
import { usePoll } from './usePoll.js';

const pageSize = 50;
const directions = [
  { order: 'asc', arrow: '↑', name: 'ascending' },
  { order: 'desc', arrow: '↓', name: 'descending' },
] as const;

export function InstanceList(props: {
  readonly machine: MachineSummary;
  readonly selection: Selection;
  readonly repairs: Repairs;
}): JSX.Element {
  const { machine, selection, repairs } = props;
  const { key: selectedKey, ...filter } = selection;
  const { state, prefix = '' } = filter;
  // The cursors of the pages before this one. They belong to one filter.
  const [paging, setPaging] = useState({ filter: '', cursors: [] as readonly string[] });
  const cursors = paging.filter === hashOf(filter) ? paging.cursors : [];
  const turnTo = (next: readonly string[]) => setPaging({ filter: hashOf(filter), cursors: next });
  useEffect(() => turnTo([]), [hashOf(filter)]);
  const { fields, ...plainFilter } = filter;
  const values = new URLSearchParams(fields);
  const context = values.size === 0 ? undefined : Object.fromEntries(values);
  /** Changes the filter without an entry in the browser's history for each keystroke. */
  const refine = (change: Selection) => {
    history.replaceState(null, '', hashOf({ ...selection, ...change }));
    dispatchEvent(new Event('hashchange'));
  };
  const request = { ...plainFilter, context, limit: pageSize, cursor: cursors.at(-1) };
  const subject = JSON.stringify(request);
  const { value: page, error } = usePoll(subject, repairs.revision, (admin) => admin.list(request));
  const first = cursors.length * pageSize;
  const inState = state !== undefined && Object.hasOwn(machine.byState, state);
  const total = state === undefined ? machine.total : inState ? machine.byState[state] : 0;
  return (
    <section class="card instances">
      <h2>
        <b class="title">{state === undefined ? machine.name : `${machine.name} in ${state}`}</b>
        <span>{countText(total)} in all</span>
      </h2>
      <div class="bar">
        <input
          type="search"
          aria-label="Key starts with"
          placeholder="Key…"
          value={prefix}
          onInput={({ currentTarget: { value } }) => refine({ prefix: value })}
        />
        {([undefined, 'failed', 'retrying', 'paused'] as const).map((condition) => (
          <button
            key={condition}
            type="button"
            class="chip"
            aria-pressed={filter.condition === condition}
            onClick={() => select({ ...selection, condition })}
          >
            {condition ?? 'all'}
          </button>
        ))}
        <button
          type="button"
          class="chip"
          aria-pressed={filter.deadLetters === true}
          onClick={() => select({ ...selection, deadLetters: !filter.deadLetters || undefined })}
        >
          dead letters
        </button>
      </div>
      {machine.indexes?.map((field) => (
        <div key={field} class="bar">
          <span class="mono">{field}</span>
          <input
            type="search"
            aria-label={`${field} equals`}
            placeholder="equals…"
            value={values.get(field) ?? ''}
            onInput={({ currentTarget: { value } }) => {
              if (value === '') values.delete(field);
              else values.set(field, value);
              refine({ fields: values.toString() });
            }}
          />
          {directions.map(({ order, arrow, name }) => {
            const isActive = filter.orderBy === field && filter.order === order;
            const next = isActive
              ? { orderBy: undefined, order: undefined }
              : { orderBy: field, order };
            return (
              <button
                key={order}
                type="button"
                class="chip"
                title={`Sort by ${field}, ${name}`}
                aria-label={`Sort by ${field}, ${name}`}
                aria-pressed={isActive}
                disabled={filter.deadLetters === true}
                onClick={() => select({ ...selection, ...next })}
              >
                {arrow}
              </button>
            );
          })}
        </div>
      ))}
      <ul key={subject} aria-label="Instances">
        {page?.instances.map((instance) => (
          <li key={instance.key}>
            <a
              href={hashOf({ ...selection, key: instance.key })}
              aria-current={instance.key === selectedKey}
            >
              <b class="mono">{instance.key}</b>
              <ConditionTag {...instance} />
              <span class="muted">{stateText(instance.value)}</span>
              {filter.orderBy && (
                <small class="ordered">
                  {filter.orderBy}: {instance.orderValue ?? 'no value'}
                </small>
              )}
              {instance.error && <small>{instance.error}</small>}
              {instance.deadLetters && (
                <small>dead letters: {countText(instance.deadLetters)}</small>
              )}
            </a>
          </li>
        ))}
        {!page?.instances.length && (
          <li class="hint">{error?.message ?? (page ? 'No instance matches.' : 'Loading…')}</li>
        )}
      </ul>
      <div class="bar">
        <button type="button" onClick={() => repairs.compose(machine)}>
          Send to a key…
        </button>
        <span class="muted">
          {Boolean(page?.instances.length) &&
            `${countText(first + 1)}–${countText(first + page!.instances.length)}`}
        </span>
        <button type="button" disabled={first === 0} onClick={() => turnTo(cursors.slice(0, -1))}>
          Back
        </button>
        <button
          type="button"
          disabled={!page?.cursor}
          onClick={() => turnTo([...cursors, page!.cursor!])}
        >
          Next
        </button>
      </div>
    </section>
  );
}

export function ConditionTag({
  condition,
  status,
  isMissing,
}: InstanceSummary): JSX.Element | null {
  if (isMissing) return <span class="tag">missing</span>;
  const text = condition === 'normal' ? status : condition;
  return text === 'active' ? null : <span class={`tag ${text}`}>{text}</span>;
}
