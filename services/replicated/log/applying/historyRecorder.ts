/** Records the steps of instances in their histories, as the option `history` prescribes. */
import type {
  AdminEvent,
  HistoryCause,
  HistoryEntry,
} from '../../../platform/operations/admin/actorAdmin.js';
import type { Packed } from '../../model/packing/pack.js';
import { historyLimits } from '../../model/state/histories.js';
import { parseAddress } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { textIn } from '../../model/state/patchedText.js';
import { headOf, type StateHead } from '../../model/state/stateText.js';
import { activityEventTypes } from '../../model/stepResult.js';
import { clipEvent, shortMessageOf, wholeEventJson } from '../../reads/listing/instanceSummary.js';

export interface HistoryOptions {
  /** How many steps each instance keeps, from 1 to 1,000. Default: 20. */
  readonly entries?: number;
  /**
   * Whether to keep the fields of events, such as outputs, up to 1,000 characters for each event.
   * Backups then hold them too. Default: only in a development server and in simulated clusters.
   */
  readonly payloads?: boolean;
}

/** For each machine, its options or `false`. A machine that is not named has the defaults. */
export type HistoryByMachine = Readonly<Record<string, HistoryOptions | false | undefined>>;

export interface RecordedStep extends Pick<HistoryEntry, 'attempt'> {
  /** Set for a failed attempt, and for progress that has left the state's value as it was. */
  readonly activity?: string | undefined;
  readonly event?: Packed | undefined;
  /** The state after the step. Default: the stored state of the instance. */
  readonly state?: StateHead;
  readonly isIgnored?: boolean;
  readonly error?: { readonly message: string };
}

interface RecordedLine extends Pick<HistoryEntry, 'atMs' | 'cause'> {
  readonly state: StateHead;
  readonly event: string | undefined;
  readonly line: string;
}

interface HistorySource {
  readonly store: InstanceStore;
  readonly logTimeMs: number;
}

export function validateHistory(history: HistoryByMachine, names: readonly string[]): void {
  if (typeof history !== 'object' || history === null)
    throw new RangeError('history: use false, or options for each machine');
  for (const [name, options] of Object.entries(history)) {
    if (!names.includes(name)) throw new RangeError(`history: there is no machine ${name}`);
    if (options === undefined || options === false) continue;
    if (typeof options !== 'object' || options === null)
      throw new RangeError(`history.${name}: use false or { entries, payloads }`);
    const { entries = 1 } = options;
    const { entriesMax } = historyLimits;
    if (Number.isInteger(entries) && entries >= 1 && entries <= entriesMax) continue;
    const problem = `${entries} is not an integer from 1 to ${entriesMax}`;
    throw new RangeError(`history.${name}.entries: ${problem}`);
  }
}

export class HistoryRecorder {
  readonly #source: HistorySource;
  readonly #options: ReadonlyMap<string, HistoryOptions | false | undefined>;
  readonly #hasPayloadsByDefault: boolean;
  /** Equal steps of one log entry, such as those of timers that are due together, share a line. */
  #last: RecordedLine | undefined;

  constructor(source: HistorySource, options: HistoryByMachine, hasPayloadsByDefault = false) {
    this.#source = source;
    this.#hasPayloadsByDefault = hasPayloadsByDefault;
    this.#options = new Map(Object.entries(options));
  }

  /** Appends an entry to the history of an instance that exists. */
  record(address: string, cause: HistoryCause, step: RecordedStep = {}): void {
    const { store, logTimeMs: atMs } = this.#source;
    const options = this.#optionsOf(address);
    if (options === false) return;
    const { entries = historyLimits.entriesDefault, payloads = this.#hasPayloadsByDefault } =
      options;
    const state = step.state ?? headOf(textIn(store.get(address)!));
    const { histories } = store;
    const event = step.event ? eventJson(step.event, payloads) : undefined;
    if (step.activity !== undefined)
      histories.set(address, withoutRepeated(histories.get(address) ?? '', step.activity, event));
    const isPlain = step.activity === undefined && !step.isIgnored && step.error === undefined;
    const last = isPlain ? this.#last : undefined;
    const isSame =
      last?.atMs === atMs && last.cause === cause && last.state === state && last.event === event;
    if (isSame) return histories.append(address, last.line, entries);
    // The JSON of a `HistoryEntry`. This is several times faster than `JSON.stringify`, and `join`
    // gives one string, where a concatenation would keep all its parts in memory.
    const line = [
      `{"cause":"${cause}"${fieldJson('activity', step.activity)},"atMs":${atMs}`,
      event === undefined ? '' : `,"event":${event}`,
      `,"value":${JSON.stringify(state.value)},"status":"${state.status}"`,
      fieldJson('isIgnored', step.isIgnored || undefined),
      fieldJson('error', step.error && shortMessageOf(step.error)),
      `${fieldJson('attempt', step.attempt)}}\n`,
    ].join('');
    if (isPlain) this.#last = { atMs, cause, state, event, line };
    histories.append(address, line, entries);
  }

  #optionsOf(address: string): HistoryOptions | false {
    if (this.#options.size === 0) return defaultOptions;
    return this.#options.get(address.slice(0, address.indexOf('/'))) ?? defaultOptions;
  }
}

const defaultOptions: HistoryOptions = {};

/** Drops the restored histories of the machines that keep none. */
export function dropDisabledHistories(
  { histories }: InstanceStore,
  options: HistoryByMachine | false = {},
): void {
  if (options !== false && !Object.values(options).includes(false)) return;
  for (const [address] of histories.freeze()) {
    if (options === false || options[parseAddress(address).machine] === false)
      histories.delete(address);
  }
}

export function parseHistory(lines = ''): HistoryEntry[] {
  return JSON.parse(`[${lines.trimEnd().replaceAll('\n', ',')}]`) as HistoryEntry[];
}

function fieldJson(name: keyof HistoryEntry, value: unknown): string {
  return value === undefined ? '' : `,"${name}":${JSON.stringify(value)}`;
}

function eventJson(packed: Packed, hasPayload: boolean): string {
  const outer = packed as AdminEvent;
  const event = outer.type === activityEventTypes.event ? (outer['value'] as Packed) : packed;
  const json = wholeEventJson(event, hasPayload ? historyLimits.eventLengthMax : 0);
  return json ?? JSON.stringify(clipEvent(event, 0));
}

/**
 * Removes an activity's failed attempt, or its event of the same type, from such entries at the end
 * of a history. Otherwise long retries or a stream would displace the steps that led to them.
 */
function withoutRepeated(lines: string, activity: string, event: string | undefined): string {
  const entries = lines.split('\n');
  const type = event && (JSON.parse(event) as AdminEvent).type;
  const repeatable = /^\{"cause":"\w+","activity":/u;
  for (let index = entries.length - 2; repeatable.test(entries[index] ?? ''); index--) {
    const entry = JSON.parse(entries[index]!) as HistoryEntry;
    if (entry.activity === activity && entry.event?.type === type)
      return entries.toSpliced(index, 1).join('\n');
  }
  return lines;
}
