/** The instances of a machine or of one of its states, a page at a time. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type {
  AdminListFilter,
  InstanceSummary,
  MachineSummary,
} from '../../../../services/platform/operations/admin/actorAdmin.js';
import { stateText } from '../../statePaths.js';
import { countText } from '../formats.js';
import type { Repairs } from './repairs.js';
import { hashOf, type Selection, select } from './selection.js';
import { problemSentence, usePoll } from './usePoll.js';

const pageSize = 50;
const directions = [
  { order: 'asc', arrow: '↑', name: 'ascending' },
  { order: 'desc', arrow: '↓', name: 'descending' },
] as const;

/** The cursors of the pages before the current one. They belong to one filter. */
interface Paging {
  readonly filter: string;
  readonly cursors: readonly string[];
}

/** The tab remembers its page across a reload. */
const pagingItem = 'raftchart.paging';

function storedPaging(): Paging {
  try {
    return JSON.parse(sessionStorage.getItem(pagingItem) ?? '') as Paging;
  } catch {
    return { filter: '', cursors: [] };
  }
}

function storePaging(paging: Paging): void {
  try {
    sessionStorage.setItem(pagingItem, JSON.stringify(paging));
  } catch {
    // A browser may forbid storage. A reload then shows the first page.
  }
}

/** Only a range matches a stored date. Its bounds also match a string with the same text. */
function fieldFilterOf(values: URLSearchParams): Pick<AdminListFilter, 'context' | 'range'> {
  const isDate = ([, text]: [string, string]) => new Date(text).toJSON() === text;
  const dates = [...values].filter(isDate).map(([path, it]) => [path, { gte: it, lte: it }]);
  const others = [...values].filter((it) => !isDate(it));
  return {
    ...(others.length > 0 && { context: Object.fromEntries(others) }),
    ...(dates.length > 0 && { range: Object.fromEntries(dates) }),
  };
}

/** Returns the number of matches if the machines' counts have it, without a scan. */
function knownCountOf(machines: readonly MachineSummary[], filter: Selection): number | undefined {
  const { state, condition, prefix, fields, deadLetters } = filter;
  if (prefix || fields || deadLetters || (state && condition)) return undefined;
  const countOf = ({ total, byState, byCondition }: MachineSummary): number => {
    if (state) return Object.hasOwn(byState, state) ? byState[state]! : 0;
    return condition ? byCondition[condition] : total;
  };
  return machines.reduce((sum, machine) => sum + countOf(machine), 0);
}

export function InstanceList(props: {
  readonly machines: readonly MachineSummary[];
  readonly selection: Selection;
  readonly repairs: Repairs;
}): JSX.Element {
  const { machines, selection, repairs } = props;
  const { key: selectedKey, all, ...rest } = selection;
  const machine = all ? undefined : machines.find(({ name }) => name === selection.machine);
  const filter = { ...rest, machine: machine?.name };
  const { state, prefix = '' } = filter;
  const [paging, setPaging] = useState(storedPaging);
  const cursors = paging.filter === hashOf(filter) ? paging.cursors : [];
  const turnTo = (next: readonly string[]) => setPaging({ filter: hashOf(filter), cursors: next });
  useEffect(() => turnTo(cursors), [hashOf(filter)]);
  useEffect(() => storePaging(paging), [paging]);
  const { fields, ...plainFilter } = filter;
  const values = new URLSearchParams(fields);
  /** Changes the filter without an entry in the browser's history for each keystroke. */
  const refine = (change: Selection) => {
    history.replaceState(null, '', hashOf({ ...selection, ...change }));
    dispatchEvent(new Event('hashchange'));
  };
  const request = {
    ...plainFilter,
    ...fieldFilterOf(values),
    limit: pageSize,
    cursor: cursors.at(-1),
  };
  const subject = JSON.stringify(request);
  const { value: page, error } = usePoll(subject, repairs.revision, (admin) => admin.list(request));
  const first = cursors.length * pageSize;
  // The last page may lose its only instance.
  useEffect(() => {
    if (page?.instances.length === 0 && first > 0) turnTo(cursors.slice(0, -1));
  }, [page]);
  const last = first + (page?.instances.length ?? 0);
  const total = knownCountOf(machine ? [machine] : machines, filter);
  const title = machine?.name ?? 'All machines';
  const hint = page ? 'No instance matches.' : 'Loading…';
  return (
    <section class="card instances">
      <h2>
        <b class="title">{state === undefined ? title : `${title} in ${state}`}</b>
        {(total !== undefined || page) && (
          <span>
            {total === undefined && page?.cursor && 'more than '}
            {countText(total ?? last)} in all
          </span>
        )}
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
      {machine?.indexes?.map((field) => (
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
          <li key={`${instance.machine}/${instance.key}`}>
            <a
              href={hashOf({ ...selection, machine: instance.machine, key: instance.key })}
              aria-current={instance.key === selectedKey && instance.machine === selection.machine}
            >
              <b class="mono">{all ? `${instance.machine} ${instance.key}` : instance.key}</b>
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
        {!page?.instances.length && <li class="hint">{error ? problemSentence(error) : hint}</li>}
      </ul>
      <div class="bar">
        {machine && (
          <button type="button" class="compose" onClick={() => repairs.compose(machine)}>
            Send to a key…
          </button>
        )}
        <span class="muted">{last > first && `${countText(first + 1)}–${countText(last)}`}</span>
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
