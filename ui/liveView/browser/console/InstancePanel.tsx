/** One instance: its repairs, its chart and history, its context, and what it waits for. */
import type { ComponentChildren, JSX } from 'preact';
import { waitTexts } from '../../../../services/platform/operations/admin/activityWaits.js';
import type {
  DeadLetter,
  InstanceDescription,
  InstanceName,
  MachineSummary,
} from '../../../../services/platform/operations/admin/actorAdmin.js';
import type { AdminHttpError } from '../../../../services/platform/operations/admin/httpAdmin.js';
import { childText, eventText, stateText } from '../../statePaths.js';
import { countText, jsonText, timeText } from '../formats.js';
import { ActionButton } from './dialogs.js';
import { ConditionTag } from './InstanceList.js';
import { Replay } from './Replay.js';
import type { Repairs } from './repairs.js';
import { hashOf } from './selection.js';
import { problemSentence, usePoll } from './usePoll.js';

/** `machine` is undefined if the module no longer has it. Only dead letters remain of it then. */
export function InstancePanel(props: {
  readonly machine: MachineSummary | undefined;
  readonly name: InstanceName | undefined;
  readonly repairs: Repairs;
}): JSX.Element {
  const { machine, name, repairs } = props;
  const { value, error, revision } = usePoll(
    machine ? 'instance' : 'receiver',
    repairs.revision,
    async (admin) =>
      name &&
      Promise.all([
        machine && admin.describe(name),
        machine && admin.history(name),
        admin.deadLetters(name).catch((reason: unknown) => {
          // The server knows such a machine only while it has dead letters.
          if (machine || (reason as AdminHttpError).status !== 400) throw reason;
        }),
      ]),
  );
  if (name === undefined) {
    return (
      <section class="card instance" aria-label="Instance">
        <p class="hint">Click a state to list its instances, and an instance to see its history.</p>
      </section>
    );
  }
  const { key } = name;
  const [instance, history, letters] = value ?? [];
  // A repair is offered again only once the page shows the effect of the previous one.
  const isReady = revision === repairs.revision && !repairs.isBusy(name);
  const isPaused = instance?.pausedAtMs !== undefined;
  const isRunning = instance?.status === 'active' && !isPaused;
  const isDeliverable = machine !== undefined && (!instance || isRunning);
  const deadLetters = letters?.count ? (
    <DeadLetters {...{ ...letters, name, repairs, isReady, isDeliverable }} />
  ) : null;
  if (!instance || !machine) {
    const missing = machine ? `instance ${key}` : `machine ${name.machine}`;
    const hint = value ? `There is no ${missing}.` : 'Loading…';
    return (
      <section class="card instance" aria-label="Instance">
        <p class="hint">{error ? problemSentence(error) : hint}</p>
        {deadLetters && <div class="details">{deadLetters}</div>}
      </section>
    );
  }
  const canRetry = !isPaused && ['failed', 'retrying'].includes(instance.condition);
  // Every button keeps its place, so that none moves under the pointer.
  const button = (label: string, isOffered: boolean, act: () => void, style = '') => (
    <ActionButton class={style} disabled={!isOffered || !isReady} act={act}>
      {label}
    </ActionButton>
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
        {button('Retry', canRetry, () => repairs.run('retry', name), canRetry ? 'primary' : '')}
        {button('Pause', isRunning, () => repairs.run('pause', name))}
        {button('Resume', isPaused, () => repairs.run('resume', name))}
        {button('Send…', isRunning, () => repairs.compose(machine, key))}
        {button('Forget…', true, () => repairs.confirmForget(name))}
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
  readonly until?: number;
  readonly repairs: Repairs;
  readonly isReady: boolean;
  readonly isDeliverable: boolean;
}): JSX.Element {
  const { name, count, messages, until, repairs, isReady, isDeliverable } = props;
  const seen = { count, until: until! };
  const isDisabled = !isReady || until === undefined;
  return (
    <Section title="Dead letters" note={countText(count)}>
      <p>
        <ActionButton
          disabled={isDisabled || !isDeliverable}
          act={() => repairs.redeliver(name, seen)}
        >
          Deliver again
        </ActionButton>{' '}
        <ActionButton disabled={isDisabled} act={() => repairs.confirmDiscard(name, seen)}>
          Discard…
        </ActionButton>
      </p>
      {until === undefined && (
        <p class="muted">
          The leader runs an earlier release. Use the command line until it is upgraded.
        </p>
      )}
      {!isDeliverable && <p class="muted">Only a running instance can take them.</p>}
      {count > messages.length && (
        <p class="muted">
          These are the oldest {countText(messages.length)}. The buttons act on all{' '}
          {countText(count)}.
        </p>
      )}
      <dl class="rows">
        {messages.map(({ from, event: { type, ...fields }, sinceMs, error }) => (
          <>
            <dt>{type}</dt>
            <dd>
              from {linkTo(from)}, since {timeText(sinceMs)}: {error}
              {Object.keys(fields).length > 0 && <pre>{jsonText(fields, 0)}</pre>}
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
