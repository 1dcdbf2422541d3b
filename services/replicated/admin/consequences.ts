/**
 * Counts what a deploy would do, by comparing each instance with its adapted copy. Timers and
 * children that go on keep their numbers, whatever their new names are.
 *
 * Limits: the transition of a timer that becomes due is not included, and the move of a failed
 * instance appears as a timer.
 */
import type { Packed } from '../model/packing/pack.js';
import { type PackedState, parseState } from '../model/packing/packedState.js';
import { firstNumberOf, parseAddress } from '../model/state/instance.js';
import type { ComputedDraft, DraftBase } from '../model/stepResult.js';
import { accessText, initialFieldsOf, lackedFields } from '../step/adapting/contextFields.js';
import { withActivityActors } from '../step/evaluation/actorSystem.js';
import { childLogic, type HostedChart, type HostedLogic } from '../step/evaluation/hostedLogic.js';
import { publicAddressOf, type VersionCode } from '../step/machineVersions.js';
import { isMessageEvent } from '../step/messages/encodeMessage.js';
import { type ChartComparison, chartFindingsOf, nameOf, timerText } from './chartFindings.js';

const kinds = [
  'move',
  'enter',
  'start',
  'cancel',
  'fire',
  'reschedule',
  'send',
  'skip',
  'lose',
  'lack',
  'block',
  'keep',
] as const;

/** One thing that a deploy would do to some instances of a machine. */
export interface DeployConsequence {
  readonly machine: string;
  /**
   * `move` changes the state, `enter` runs entry actions, and `fire` makes a timer due at once.
   * `skip` names actions or work that will not run, `lose` a removed state, and `lack` a field.
   * `block` says that the instances would not fit a plain rollback. `keep` names a timer whose
   * deadline stays, although its delay function has changed or gives another one.
   */
  readonly kind:
    | 'move'
    | 'start'
    | 'cancel'
    | 'fire'
    | 'reschedule'
    | 'send'
    | 'lack'
    | 'enter'
    | 'skip'
    | 'lose'
    | 'block'
    | 'keep';
  /** The states, actor, timer, message or context field, as text for a reader. */
  readonly subject: string;
  /** The number of instances. */
  readonly count: number;
  /** The keys of up to three of them. */
  readonly keys: readonly string[];
}

type Finding = readonly [DeployConsequence['kind'], subject: string];

export class Consequences {
  readonly #versionCode: VersionCode;
  readonly #byLabel = new Map<string, DeployConsequence>();

  constructor(versionCode: VersionCode) {
    this.#versionCode = versionCode;
  }

  /** `adapted` is undefined for an instance that the deploy leaves as it is. */
  add(
    stored: DraftBase,
    adapted: ComputedDraft | undefined,
    comparison: ChartComparison,
    nowMs: number,
  ): void {
    const { machine, key } = publicAddressOf(this.#versionCode, stored.address);
    const findings = [
      ...(adapted ? changesOf(stored, adapted, nowMs) : []),
      ...chartFindingsOf(
        comparison,
        stored.release === this.#versionCode.version ? adapted?.state : undefined,
        ((adapted ?? stored).failure ?? adapted ?? stored).timers,
      ),
      ...this.#lackedFields(stored.address, adapted?.state ?? parseState(stored.text)),
    ];
    const labelOf = ([kind, text]: Finding): string => `${machine} ${kinds.indexOf(kind)} ${text}`;
    for (const [label, [kind, subject]] of new Map(findings.map((it) => [labelOf(it), it]))) {
      const { count = 0, keys: known = [] } = this.#byLabel.get(label) ?? {};
      const keys = [...known, key].sort().slice(0, 3);
      this.#byLabel.set(label, { machine, kind, subject, count: count + 1, keys });
    }
  }

  list(): DeployConsequence[] {
    return [...this.#byLabel.keys()].sort().map((label) => this.#byLabel.get(label)!);
  }

  *#lackedFields(address: string, root: PackedState): Iterable<Finding> {
    const hosted = this.#versionCode.machines.get(parseAddress(address).machine);
    if (hosted === undefined || root.status === 'done') return;
    yield* lacksOf(hosted.chart, root.context, '');
    const logics = new Map<number, HostedLogic | undefined>([[0, hosted.chart]]);
    for (const actor of root.actors ?? []) {
      const logic = childLogic(logics.get(actor.parent), actor.src);
      logics.set(actor.number, logic);
      if (logic?.kind === 'machine' && actor.state && !actor.hasEnded)
        yield* lacksOf(logic, actor.state.context, ` of ${nameOf(actor)}`);
    }
  }
}

function lacksOf({ original }: HostedChart, context: Packed, owner: string): Finding[] {
  const lacked = lackedFields(
    initialFieldsOf(original)?.filter((it) => !it.isWritten) ?? [],
    context,
  );
  return lacked.map(({ path }) => ['lack', accessText('context', path) + owner]);
}

function* changesOf(stored: DraftBase, adapted: ComputedDraft, nowMs: number): Iterable<Finding> {
  const [old, next] = [workOf(stored, parseState(stored.text)), workOf(adapted, adapted.state)];
  for (const [id, { name }] of old) if (!next.has(id)) yield ['cancel', name];
  for (const [id, { name, value, dueMs = Number.POSITIVE_INFINITY }] of next) {
    const before = old.get(id);
    const wasDueMs = before?.dueMs ?? Number.POSITIVE_INFINITY;
    if (dueMs <= nowMs && wasDueMs > nowMs) yield ['fire', name];
    else if (before === undefined) yield ['start', name];
    else if (dueMs !== wasDueMs) yield ['reschedule', name];
    else if (value !== before.value)
      yield ['move', `${name} from ${before.value} to ${value}`.trim()];
  }
  for (const { event, machine, link } of adapted.emitted.filter(isMessageEvent))
    if (link === undefined) yield ['send', `${event.type} to ${machine}`];
}

interface Work {
  readonly name: string;
  readonly value?: string | undefined;
  readonly dueMs?: number;
}

/** Returns the root, the running children and the timers of an instance. */
function workOf(instance: DraftBase, state: PackedState): Map<string, Work> {
  const { timers, activities } = instance.failure ?? instance;
  const value = stateText(state.value) + (state.status === 'done' ? ' (done)' : '');
  const work = new Map<string, Work>([['root', { name: '', value }]]);
  if (state.status === 'done') return work;
  for (const it of withActivityActors({ key: '', state, timers, activities }).state.actors ?? [])
    if (!it.hasEnded)
      work.set(`actor ${it.number}`, { name: nameOf(it), value: stateText(it.state?.value) });
  for (const timer of timers) {
    const { event, dueMs } = timer;
    const name = timerText(String(Object(event).type));
    if (event !== undefined) work.set(`timer ${firstNumberOf(timer)}`, { name, dueMs });
  }
  return work;
}

/** Lists the innermost active states. The order of the regions does not count. */
function stateText(value: unknown = {}, prefix = ''): string {
  if (typeof value === 'string') return prefix + value;
  const parts = Object.entries(value!).map(([key, child]) => stateText(child, `${prefix}${key}.`));
  return parts.sort().join(', ') || prefix.slice(0, -1) || 'its only state';
}
