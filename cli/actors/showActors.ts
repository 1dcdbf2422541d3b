/** Implements `raftchart actors list`, `show` and `history`. */
import { waitTexts } from '../../services/platform/operations/admin/activityWaits.js';
import type {
  ActivityDescription,
  ActorAdmin,
  AdminEvent,
  AdminListFilter,
  AdminPageRequest,
  ErrorDescription,
  HistoryEntry,
  InstanceDescription,
  InstanceName,
  InstanceSummary,
  ListOrder,
  MachineSummary,
  RangeFilter,
  WaitingMessage,
} from '../../services/platform/operations/admin/actorAdmin.js';
import { idOf } from '../../services/replicated/web/protocol.js';
import { badInput, CliError } from '../cliError.js';
import { leftColumn, rightColumn, textTable } from '../terminal/textTable.js';
import {
  type AdminOptions,
  type FilterOptions,
  filterOf,
  pageLength,
  printInstances,
  stateText,
  withAdmin,
} from './adminClient.js';
import { showDeploy } from './showDeploy.js';
import { valueText } from './valueText.js';

/** The width of the column of events in a history, in characters. */
const eventLengthMax = 72;

export interface ListActorsOptions extends AdminOptions, FilterOptions, ListOrder {
  readonly range?: RangeFilter;
  readonly limit: number;
  readonly counts?: boolean;
  readonly deploy?: boolean;
}

/** A server of 0.8.0 takes ranges among the values of `context`. */
async function listPage(
  admin: ActorAdmin,
  request: AdminListFilter & AdminPageRequest,
): ReturnType<ActorAdmin['list']> {
  try {
    return await admin.list(request);
  } catch (error) {
    if (!(error as Error).message.includes('range is not one of the fields')) throw error;
    const { range, context, ...rest } = request;
    return admin.list({ ...rest, context: { ...context, ...range } as never });
  }
}

export async function listActors(machine: string | undefined, options: ListActorsOptions) {
  if (options.deploy) return showDeploy(machine, options);
  if (options.counts) return showCounts(machine, options);
  const { range, order, orderBy = Object.keys(range ?? {})[0] } = options;
  for (const field in range)
    if (Object.hasOwn(options.context ?? {}, field))
      throw badInput(`give ${field} either with --context or with --range`);
  let instances: readonly InstanceSummary[] = [];
  let cursor: string | undefined;
  do {
    const limit = Math.min(pageLength, options.limit - instances.length);
    const request = { ...filterOf(options), machine, range, orderBy, order, limit, cursor };
    const page = await withAdmin(options, (admin) => listPage(admin, request));
    instances = instances.concat(page.instances);
    ({ cursor } = page);
  } while (cursor !== undefined && instances.length < options.limit);
  const rows = instances.map((it) => [
    it.machine,
    it.key,
    ...(orderBy ? [it.orderValue ?? ''] : []),
    stateText(it.value),
    conditionText(it),
    [it.error, it.deadLetters && deadLettersText(it.deadLetters)].filter(Boolean).join('; '),
  ]);
  const titles = ['machine', 'key', ...(orderBy ? [orderBy] : []), 'state', 'condition', 'error'];
  const table = textTable(titles.map(leftColumn), rows);
  const hasMore = cursor !== undefined;
  printInstances(options, { instances, hasMore }, [
    ...(rows.length === 0 ? ['No instance matches.'] : table),
    ...(hasMore ? ['More instances match; raise --limit, or add a filter.'] : []),
  ]);
}

async function showCounts(machine: string | undefined, options: AdminOptions): Promise<void> {
  const all = await withAdmin(options, (admin) => admin.machines());
  const machines = all.machines.filter(({ name }) => (machine ?? name) === name);
  if (machines.length === 0 && machine !== undefined)
    throw badInput(`there is no machine ${machine}`);
  const rowsOf = ({ name, total, byCondition, byState, troubledByState }: MachineSummary) => [
    [name, '(all)', total, byCondition.failed + byCondition.retrying],
    ...Object.entries(byState).map(([state, count]) => {
      const troubled = Object.hasOwn(troubledByState, state) ? troubledByState[state] : 0;
      return [name, state, count, troubled];
    }),
  ];
  const columns = [
    ...['machine', 'state'].map(leftColumn),
    ...['instances', 'failed or retrying'].map(rightColumn),
  ];
  const rows = machines.flatMap(rowsOf).map((row) => row.map(String));
  const counts = machines.map((summary) => ({ ...summary, chart: undefined }));
  printInstances(options, { machines: counts }, textTable(columns, rows));
}

export async function showActor(name: InstanceName, options: AdminOptions): Promise<void> {
  const instance = await withAdmin(options, (admin) => admin.describe(name));
  if (instance !== null && instance.deadLetters === undefined)
    return printInstances(options, instance, descriptionLines(instance));
  const { count, messages, isKeyUsed } = await withAdmin(options, (admin) =>
    admin.deadLetters(name),
  );
  const lines = messages.flatMap((it) => [messageText(it), `  ${it.error}`]);
  const remedy = 'use `actors retry --messages` or `actors discard`';
  if (instance !== null || count > 0)
    printInstances(options, { ...(instance ?? name), deadLetterMessages: messages }, [
      ...(instance === null ? [] : descriptionLines(instance)),
      ...sectionLines({ rejected: [`${deadLettersText(count)}: ${remedy}`, ...lines] }),
    ]);
  if (instance === null) throw missingInstance(name, isKeyUsed);
}

function deadLettersText(count: number): string {
  return `${count} dead ${count === 1 ? 'letter' : 'letters'}`;
}

export async function showActorHistory(name: InstanceName, options: AdminOptions): Promise<void> {
  const history = await withAdmin(options, (admin) => admin.history(name));
  if (history === null) {
    const { isKeyUsed } = await withAdmin(options, (admin) => admin.deadLetters(name));
    throw missingInstance(name, isKeyUsed);
  }
  const columns = ['time', 'cause', 'event', 'state', 'note'].map(leftColumn);
  const rows = history.entries.map((entry) => [
    timeText(entry.atMs),
    entry.cause,
    entry.event === undefined ? (entry.activity ?? '') : shorten(eventText(entry.event)),
    stateText(entry.value),
    noteOf(entry),
  ]);
  const empty = 'The history is empty: it is turned off, or has been dropped to save memory.';
  printInstances(options, history, rows.length === 0 ? [empty] : textTable(columns, rows));
}

function missingInstance(name: InstanceName, isKeyUsed = false): CliError {
  if (!isKeyUsed) return new CliError(`there is no instance ${idOf(name)}`);
  const remedy = 'use `actors forget` to free its key';
  return new CliError(`${idOf(name)} has ended, and its final state is gone; ${remedy}`);
}

function noteOf({ error, attempt, status, isIgnored }: HistoryEntry): string {
  if (error === undefined) return isIgnored ? 'no transition' : '';
  if (attempt !== undefined) return `attempt ${attempt} failed: ${error}`;
  return `${status === 'error' ? 'failed' : 'rejected'}: ${error}`;
}

function descriptionLines(instance: InstanceDescription): string[] {
  const { context, output, failure, children, timers, activities, messages } = instance;
  const { pausedAtMs, parent } = instance;
  return sectionLines({
    instance: [idOf(instance)],
    state: [stateText(instance.value)],
    condition: [conditionText(instance)],
    paused: pausedAtMs === undefined ? [] : [`since ${timeText(pausedAtMs)}`],
    error: failure === undefined ? [] : errorLines(failure),
    'on event': failure?.event === undefined ? [] : [eventText(failure.event)],
    context: [valueText(context)],
    output: output === undefined ? [] : [valueText(output)],
    parent: parent === undefined ? [] : [idOf(parent)],
    children: children.map(
      ({ path, status, value, context: own, instance: name }) =>
        `${path}: ${stateText(value) || status} ${name ? idOf(name) : valueText(own)}`,
    ),
    timers: timers.map(({ dueAtMs, event, to }) => {
      const action = event === undefined ? 'removes the instance' : eventText(event);
      return `${timeText(dueAtMs)} ${action}${to === undefined ? '' : ` for ${to}`}`;
    }),
    activities: activities.flatMap(activityLines),
    messages: messages.map(messageText),
  });
}

function messageText({ sinceMs, from, to, event }: WaitingMessage): string {
  return `${timeText(sinceMs)} ${idOf(from)} to ${idOf(to)}: ${eventText(event)}`;
}

function sectionLines(sections: Readonly<Record<string, readonly string[]>>): string[] {
  return Object.entries(sections).flatMap(([title, lines]) =>
    lines.map((line, i) => `${(i === 0 ? title : '').padEnd(12)}${line}`.trimEnd()),
  );
}

function activityLines(activity: ActivityDescription): string[] {
  const { source, phase, attempt, nextRetryAtMs, lastError, worker, waitsFor } = activity;
  const place = worker === undefined ? '' : ` on ${worker}`;
  const next = nextRetryAtMs === undefined ? '' : `, next at ${timeText(nextRetryAtMs)}`;
  const errors = lastError === undefined ? [] : errorLines(lastError);
  return [
    `${source}: ${phase}${place}, attempt ${attempt}${next}`,
    ...(waitsFor === undefined ? [] : [`  waits for ${waitTexts[waitsFor]}`]),
    ...('checkpoint' in activity
      ? [`  checkpoint ${shorten(JSON.stringify(activity.checkpoint))}`]
      : []),
    ...errors.map((line) => `  ${line}`),
  ];
}

function errorLines({ name, message, stack = '' }: ErrorDescription): string[] {
  const frames = stack.match(/(?<=\n\s+)at .*/gu) ?? [];
  return [`${name}: ${message}`, ...frames.map((frame) => `  ${frame}`)];
}

function conditionText({ condition, status, isMissing }: InstanceSummary): string {
  if (isMissing) return 'missing';
  return condition === 'normal' ? status : condition;
}

function eventText({ type, ...payload }: AdminEvent): string {
  return Object.keys(payload).length === 0 ? type : `${type} ${valueText(payload)}`;
}

function shorten(text: string): string {
  return text.length <= eventLengthMax ? text : `${text.slice(0, eventLengthMax - 1)}…`;
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
