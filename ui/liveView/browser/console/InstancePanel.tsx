/** One instance: its repairs, its chart and history, its context, and what it waits for. */
import type { ComponentChildren, JSX } from 'preact';
import { waitTexts } from '../../../../services/operations/admin/activityWaits.js';
import type {
  DeadLetter,
  InstanceDescription,
  InstanceName,
  MachineSummary,
} from '../../../../services/operations/admin/actorAdmin.js';
import { childText, eventText, stateText } from '../../statePaths.js';
import { countText, jsonText, timeText } from '../formats.js';
import { ConditionTag } from './InstanceList.js';
import { Replay } from './Replay.js';
import type { Repairs } from './repairs.js';
import { hashOf } from './selection.js';
import { usePoll } from './usePoll.js';

export function InstancePanel(props: {
  readonly machine: MachineSummary;
  readonly instanceKey: string | undefined;
  readonly repairs: Repairs;
}): JSX.Element {
  const { machine, instanceKey: key, repairs } = props;
  const name = { machine: machine.name, key: key! };
  const { value, error } = usePoll('instance', repairs.revision, async (admin) =>
    key === undefined
      ? undefined
      : Promise.all([admin.describe(name), admin.history(name), admin.deadLetters(name)]),
  );
  const [instance, history, letters] = value ?? [];
  const deadLetters = letters?.count ? <DeadLetters {...{ ...letters, name, repairs }} /> : null;
  if (!instance) {
    let hint = error?.message ?? (value ? `There is no instance ${key}.` : 'Loading…');
    if (key === undefined)
      hint = 'Click a state to list its instances, and an instance to see its history.';
    return (
      <section class="card instance" aria-label="Instance">
        <p class="hint">{hint}</p>
        {deadLetters && <div class="details">{deadLetters}</div>}
      </section>
    );
  }
  const { condition, pausedAtMs, status } = instance;
  const button = (label: string, act: () => void, style = '') => (
    <button type="button" class={style} onClick={act}>
      {label}
    </button>
  );
  return (
    <section class="card instance" aria-label="Instance">
      <div class="bar">
        <h2>
          <b class="title" title={key}>
            {key}
          </b>
          <ConditionTag {...instance} />
        </h2>
        {(condition === 'failed' || condition === 'retrying') &&
          button('Retry', () => repairs.run('retry', name), 'primary')}
        {pausedAtMs !== undefined
          ? button('Resume', () => repairs.run('resume', name))
          : status !== 'done' && button('Pause', () => repairs.run('pause', name))}
        {status === 'active' && button('Send…', () => repairs.compose(machine, key))}
        {button('Forget…', () => repairs.confirmForget(name))}
      </div>
      <div class="details" {...{ role: 'group', tabindex: 0, 'aria-label': 'Details' }}>
        <Problem {...instance} />
        {deadLetters}
        <Replay chart={machine.chart} value={instance.value} entries={history?.entries ?? []} />
        <Section title="Context" note="at present">
          <pre>{jsonText(instance.context)}</pre>
        </Section>
        {instance.output !== undefined && (
          <Section title="Output">
            <pre>{jsonText(instance.output)}</pre>
          </Section>
        )}
        <PendingWork {...instance} />
      </div>
    </section>
  );
}

function Problem({ error, failure, activities, condition }: InstanceDescription) {
  if (error === undefined) return null;
  const { stack } = failure ?? activities.find(({ lastError }) => lastError)?.lastError ?? {};
  const text = failure?.event ? `Failed on ${eventText(failure.event.type)}: ${error}` : error;
  return (
    <div class={`problem ${condition}`}>
      {stack === undefined ? (
        text
      ) : (
        <details>
          <summary>{text}</summary>
          <pre>{stack}</pre>
        </details>
      )}
    </div>
  );
}

function DeadLetters(props: {
  readonly name: InstanceName;
  readonly count: number;
  readonly messages: readonly DeadLetter[];
  readonly repairs: Repairs;
}): JSX.Element {
  const { name, count, messages, repairs } = props;
  return (
    <Section title="Dead letters" note={countText(count)}>
      <p>
        <button type="button" onClick={() => repairs.run('retry', { ...name, messages: true })}>
          Deliver again
        </button>{' '}
        <button type="button" onClick={() => repairs.confirmDiscard(name)}>
          Discard…
        </button>
      </p>
      <dl class="rows">
        {messages.map(({ from, event, sinceMs, error }) => (
          <>
            <dt title={jsonText(event)}>{event.type}</dt>
            <dd>
              from {linkTo(from)}, since {timeText(sinceMs)}: {error}
            </dd>
          </>
        ))}
      </dl>
    </Section>
  );
}

function Section(props: { title: string; note?: string; children: ComponentChildren }) {
  return (
    <div class="section">
      <h3>
        {props.title} <span>{props.note}</span>
      </h3>
      {props.children}
    </div>
  );
}

function linkTo({ machine, key }: InstanceName): JSX.Element {
  return (
    <a href={hashOf({ machine, key })}>
      {machine} {key}
    </a>
  );
}

type Row = readonly [name: string, text: ComponentChildren];

function PendingWork(instance: InstanceDescription): JSX.Element {
  const { activities, timers, parent, children, messages } = instance;
  const lists: Readonly<Record<string, readonly Row[]>> = {
    Activities: activities.map(
      ({ source, phase, attempt, nextRetryAtMs, lastError, worker, waitsFor, checkpoint }) => [
        source,
        `${phase}${worker === undefined ? '' : ` on ${worker}`}, attempt ${attempt}` +
          (checkpoint === undefined
            ? ''
            : `, checkpoint ${JSON.stringify(checkpoint).slice(0, 100)}`) +
          (waitsFor === undefined ? '' : `, for ${waitTexts[waitsFor]}`) +
          (nextRetryAtMs === undefined ? '' : `, next at ${timeText(nextRetryAtMs)}`) +
          (lastError === undefined ? '' : `: ${lastError.message}`),
      ],
    ),
    Timers: timers.map(({ dueAtMs, event, to }) => [
      event === undefined ? 'removal' : eventText(event.type),
      `due at ${timeText(dueAtMs)}${to === undefined ? '' : `, for ${childText(to)}`}`,
    ]),
    Parent: parent === undefined ? [] : [['invoked by', linkTo(parent)]],
    Children: children.map(({ path, status, value, context, instance: name }) => [
      childText(path),
      <>
        {name && <>{linkTo(name)}, </>}
        {value === undefined ? status : `${stateText(value)} (${status})`}
        {context !== undefined && <pre>{jsonText(context)}</pre>}
      </>,
    ]),
    'Waiting messages': messages.map(({ from, to, event, sinceMs }) => {
      const isOutgoing = from.machine === instance.machine && from.key === instance.key;
      const other = isOutgoing ? to : from;
      return [
        event.type,
        <>
          {isOutgoing ? 'to' : 'from'} {linkTo(other)}, since {timeText(sinceMs)}
        </>,
      ];
    }),
  };
  const sections = Object.entries(lists).filter(([, rows]) => rows.length > 0);
  return (
    <>
      {sections.map(([title, rows]) => (
        <Section key={title} title={title}>
          <dl class="rows">
            {rows.map(([name, text]) => (
              <>
                <dt>{name}</dt>
                <dd>{text}</dd>
              </>
            ))}
          </dl>
        </Section>
      ))}
    </>
  );
}
