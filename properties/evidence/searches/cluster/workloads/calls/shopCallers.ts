/**
 * The callers, readers and watchers of one instance of `shop.ts`. They pass no option but an id,
 * record what they are told, and compare that with the ledger.
 */
import { type AnyActor, type AnyEventObject, createActor } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { Replicated } from '../../../../../../services/replicated/replicate.js';
import { Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { isIncreasing, type World } from '../../world.js';
import { type Ledger, orderStates } from './shop.js';

export const defaultsLaws = {
  effects: 'Calls Take Effect Once',
  workflows: 'Workflows Run Once',
  rejections: 'Rejections Tell the Truth',
  states: 'No State Is Invented',
  ids: 'Early Calls Keep Their Ids',
  tokens: 'Tokens Never Fall',
} as const;

const situations = {
  missing: 'a call came before the start',
  unhandled: 'a call came before its state',
  accepted: 'an early call succeeded later',
  ended: 'a call came after the end',
  restart: 'a start came after the removal',
  idReused: 'another event had a used id',
  repeated: 'a call was repeated',
  removed: 'a call was repeated after the removal',
  week: 'a call was repeated after seven days',
  unread: 'a read came after the removal',
  timedToken: 'a token followed the log time',
} as const;

export const callerSituations: readonly string[] = Object.values(situations);

export interface Call {
  readonly type: 'start' | 'confirm' | 'pay' | 'deposit';
  readonly id: string;
  readonly ref: string;
  /** The first success. A `start` that finds its instance succeeds without an effect. */
  success?: { readonly index: number; readonly day: number; readonly hasEffect: boolean };
  /** Whether it has been sent, has come too early, and has had the outcome `unknown`. */
  isSent?: true;
  wasEarly?: true;
  wasUnknown?: true;
}

/** Whether an error says more than that the cluster could not serve the request at that moment. */
const isAboutInstance = ({ code, reason }: RaftError): boolean =>
  code === 'RAFT_APPLY_THREW' && !['moved', 'overloaded', 'unfit'].includes(reason!);

export class ShopCallers {
  readonly key: string;
  readonly machine: 'order' | 'wallet';
  readonly calls: Call[] = [];
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #logic: ReturnType<Replicated<any>['actor']>;
  readonly #watchers: AnyActor[] = [];
  /** The states that results, reads and watchers have shown. */
  readonly #shown: { readonly by: string; readonly value: any; readonly refs: any }[] = [];

  constructor(
    world: World,
    ledger: Ledger,
    actorOf: (machine: string, key: string) => ReturnType<Replicated<any>['actor']>,
    { machine, key }: Pick<ShopCallers, 'machine' | 'key'>,
  ) {
    [this.#world, this.#ledger, this.machine, this.key] = [world, ledger, machine, key];
    this.#logic = actorOf(machine, key);
  }

  /** Returns a new call. It has an id of its own, unless it is given that of another. */
  add(type: Call['type'], id?: string): Call {
    const ref = `${this.key} ${type} ${this.calls.length}`;
    this.calls.push({ type, id: id ?? ref, ref });
    return this.calls.at(-1)!;
  }

  /** Sends a call once. Resolves with its error if it may be sent again. */
  async send(call: Call, day: number): Promise<RaftError | undefined> {
    const { type, id, ref, success } = call;
    const [{ dice, reach }, effectCount] = [this.#world, this.#effectCount];
    const event: AnyEventObject = dice.oneIn(2) ? { type, ref } : { ref, type };
    call.isSent = true;
    let result: { index: number; snapshot?: any; created?: boolean };
    try {
      result = await (type === 'start'
        ? this.#logic.start({ id, input: { key: this.key, ref } })
        : this.#logic.execute(event, { id }));
    } catch (thrown) {
      const error = thrown as RaftError;
      if (error.outcome === undefined) throw error;
      if (error.outcome === 'unknown') call.wasUnknown = true;
      else if (isAboutInstance(error)) {
        const problem = `${ref} has succeeded, and is rejected on day ${day}: ${error.message}`;
        if (success !== undefined) throw new Violated(defaultsLaws.effects, problem);
        this.#checkRejection(error, effectCount, call);
      }
      return error.reason === 'ended' || error.reason === 'idReused' ? undefined : error;
    }
    const { index, snapshot, created: hasEffect = true } = result;
    const first = (call.success ??= { index, day, hasEffect });
    if (first.index !== index || first.hasEffect !== hasEffect)
      throw new Violated(defaultsLaws.effects, `${ref} has another result on day ${day}`);
    if (snapshot !== undefined) this.#show('a result', snapshot, effectCount);
    if (success === undefined && call.wasEarly) reach(situations.accepted);
    if (success === undefined) return undefined;
    reach(snapshot === undefined ? situations.removed : situations.repeated);
    if (day - success.day === 7) reach(situations.week);
    return undefined;
  }

  async read(): Promise<void> {
    const effectCount = this.#effectCount;
    await this.#logic.read().then(
      (snapshot) => this.#show('a read', snapshot, effectCount),
      (error: RaftError) => {
        if (error.code === undefined) throw error;
        if (isAboutInstance(error)) this.#checkRejection(error, effectCount);
      },
    );
  }

  watch(): void {
    const watcher: AnyActor = createActor(this.#logic);
    let hasState = false;
    const next = (snapshot: any): void => {
      hasState ||= JSON.stringify([snapshot.value, snapshot.context]) !== '[{},{}]';
      if (hasState) this.#show('a watcher', snapshot, 0);
    };
    // A watcher ends with an error if its instance fails or is removed.
    watcher.subscribe({ next, error: () => {} });
    this.#watchers.push(watcher.start());
  }

  stopWatching(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.stop();
  }

  /** Call it once the instance has no activity left. */
  verify(): void {
    const entries = this.#ledger.entriesOf(this.key);
    const booked = `the ledger has ${JSON.stringify(entries)}`;
    if (this.machine === 'order' && entries.filter(({ position }) => position === 0).length > 1)
      throw new Violated(defaultsLaws.workflows, booked);
    const tokens = this.machine === 'order' ? this.#ledger.tokensOf(this.key) : [];
    if (!isIncreasing(tokens))
      throw new Violated(defaultsLaws.tokens, `${this.key} has had the tokens ${tokens.join()}`);
    if (tokens.some((token) => token > 2 ** 32)) this.#world.reach(situations.timedToken);
    for (const { ref, success, wasUnknown } of this.calls) {
      const { length } = entries.filter((it) => it.ref === ref);
      const isInDoubt = success === undefined && wasUnknown;
      if (isInDoubt ? length <= 1 : length === Number(success?.hasEffect ?? false)) continue;
      const outcome = success ? JSON.stringify(success) : 'no success';
      throw new Violated(defaultsLaws.effects, `${ref} had ${outcome}, and ${booked}`);
    }
    if (entries.some((it, n) => it.position !== n || !this.calls.some(({ ref }) => ref === it.ref)))
      throw new Violated(defaultsLaws.effects, `an effect has no call: ${booked}`);
    for (const { by, value, refs } of this.#shown) {
      const states = this.machine === 'order' ? orderStates[refs?.length] : ['open'];
      const isPrefix = refs?.every((ref: string, n: number) => ref === entries[n]?.ref);
      // A read or a watcher shows a wallet before its first deposit, but no order before its start.
      const mayBeEmpty = by === 'a read' || this.machine !== 'order';
      if (isPrefix && states?.includes(value) && (refs.length > 0 || mayBeEmpty)) continue;
      const state = JSON.stringify({ value, refs });
      throw new Violated(defaultsLaws.states, `${by} has shown ${state}, and ${booked}`);
    }
  }

  /** The number of effects that callers have been told of. */
  get #effectCount(): number {
    return this.calls.filter(({ success }) => success?.hasEffect).length;
  }

  #show(by: string, { value, context: { refs } }: any, effectCount: number): void {
    this.#shown.push({ by, value, refs });
    if (refs?.length < effectCount) {
      const problem = `${by} of ${this.key} shows ${refs.length} of ${effectCount} effects`;
      throw new Violated(defaultsLaws.states, problem);
    }
  }

  /** `effectCount` is that from before the request. A read has no `call`. */
  #checkRejection({ reason, message }: RaftError, effectCount: number, call?: Call): void {
    const isOrder = this.machine === 'order';
    const isTrue: Partial<Record<string, boolean>> = {
      missing: isOrder && effectCount === 0,
      unhandled: this.calls.some(({ type, isSent }) => type === 'start' && isSent),
      ended: isOrder && this.#ledger.entriesOf(this.key).length >= 3,
      idReused: this.calls.some((it) => it !== call && it.id === call?.id && it.isSent),
      // An activity fails its instance if it loses too many processes.
      failed: true,
    };
    if (!isTrue[reason!])
      throw new Violated(defaultsLaws.rejections, `${call?.ref ?? 'a read'}: ${message}`);
    if (reason === 'ended' && (call === undefined || call.type === 'start'))
      return this.#world.reach(call ? situations.restart : situations.unread);
    if (call === undefined || !Object.hasOwn(situations, reason!)) return;
    if (reason === 'missing' || reason === 'unhandled') call.wasEarly = true;
    this.#world.reach(situations[reason as keyof typeof situations]);
  }
}
