/** The clients of the desks, with their own record of what they have sent. */
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { ActorConnection } from '../../../../../../services/replicated/client/followChanges.js';
import type { Client } from '../../../../../../services/replicated/clientTypes.js';
import { shardOf } from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { parseState } from '../../../../../../services/replicated/model/packing/packedState.js';
import type { Instance } from '../../../../../../services/replicated/model/state/instance.js';
import { shardCount } from '../../../../../../services/replicated/model/state/shardMapping.js';
import type { Replicated } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { patient, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames, type HostCluster } from '../../hostCluster.js';
import { deployLaws } from './deployLaws.js';
import { type DeskContext, payloadFor } from './deskMachines.js';
import type { Edition } from './editions.js';

/** At first, each group has two of these instances. */
export const deskKeys: readonly string[] = [0, 1].flatMap((half) =>
  Array.from({ length: 20 }, (_, n) => `d${n}`)
    .filter((key) => Math.floor((2 * shardOf('desk', key)) / shardCount) === half)
    .slice(0, 2),
);

interface Call {
  readonly key: string;
  readonly edition: Edition;
  readonly event: { readonly type: string; readonly id: string };
  readonly rejectUnhandled: false | undefined;
  outcome: string;
}

const contextOf = ({ text }: Instance) => parseState(text).context as unknown as DeskContext;

export class DeskClients {
  readonly #cluster: HostCluster;
  readonly #dice: Dice;
  readonly #codeOf: (edition: Edition) => Replicated<any>;
  readonly #connection: ActorConnection;
  readonly #withoutCode = new Map<Edition, Client>();
  readonly #calls: Call[] = [];
  readonly #pending: Promise<unknown>[] = [];

  constructor(cluster: HostCluster, dice: Dice, codeOf: (edition: Edition) => Replicated<any>) {
    this.#cluster = cluster;
    this.#dice = dice;
    this.#codeOf = codeOf;
    this.#connection = cluster.connect();
  }

  /** From here on, the clients of this edition have only its version, and not its code. */
  async connectWithoutCode(edition: Edition): Promise<void> {
    this.#withoutCode.set(edition, await this.#cluster.connectWithoutCode(edition.version));
  }

  /** The stored instances, except those of moving shards. */
  get desks(): readonly Instance[] {
    return deskKeys.flatMap((key) => this.#stored(key) ?? []);
  }

  /** Makes a random call with this edition, or one that sends a message to `receiver`. */
  call(edition: Edition, receiver?: string): void {
    const dice = this.#dice;
    const to = receiver ?? dice.pick(deskKeys);
    const key = dice.pick(deskKeys.filter((other) => other !== to));
    const newKey = `new${this.#pending.length}`;
    const send = (type: string, fields = {}) => this.#sendNew(edition, key, type, fields);
    const work = () =>
      this.#actor(edition, key).execute({ type: dice.pick(edition.places).name }, patient);
    const tell = () => send('tell', { to, isRefused: dice.oneIn(3) });
    const others = [
      () => send(`order${edition.lastType}`),
      () => send('remind', { delayMs: dice.pick([300, 2_000]) }),
      () => this.#actor(edition, newKey).start({ input: payloadFor('input', edition), ...patient }),
    ];
    const calls = receiver === undefined ? [work, work, work, tell, tell, tell, ...others] : [tell];
    this.#pending.push(dice.pick(calls)().catch(String));
  }

  /** Sends the newest event of an edition. */
  order(edition: Edition): void {
    this.#pending.push(
      this.#sendNew(edition, this.#dice.pick(deskKeys), `order${edition.lastType}`),
    );
  }

  /** Returns the numbers of the editions that handle an event at this moment, or errors. */
  probe(edition: Edition, keys = deskKeys): Promise<readonly unknown[]> {
    const send = (key: string) => this.#actor(edition, key).execute({ type: 'probe' });
    return Promise.all(
      keys.map((key) => send(key).then(({ snapshot }) => snapshot.context.edition, String)),
    );
  }

  /** A deploy takes no `always`, so a state that has lost its logic needs an event. */
  async nudge(edition: Edition): Promise<void> {
    const keys = deskKeys.filter((key) => {
      const desk = this.#stored(key);
      const hasWork = desk === undefined || desk.activities.length + desk.timers.length > 0;
      return !hasWork && parseState(desk.text).value !== 'idle';
    });
    await this.probe(edition, keys);
  }

  /** Checks that all work ends, once every process has `edition`. Returns the repeated calls. */
  async finish(edition: Edition): Promise<readonly string[]> {
    await Promise.all(this.#pending);
    const known = this.#calls.filter((call) => call.edition.number <= edition.number);
    const repeated = known.filter(({ outcome }) => outcome !== 'handled');
    const outcomes = repeated.map(({ outcome }) => outcome);
    await Promise.all(repeated.map((call) => this.#send(call)));
    await this.#cluster.until(deployLaws.progress, async () => {
      await this.nudge(edition);
      return this.#findWork();
    });
    const contexts = this.desks.map(contextOf);
    const handled = contexts.flatMap((context) => context.handled);
    const checkOnce = (law: string, id: string, note = ''): void => {
      const { length } = handled.filter((other) => other === id);
      if (length !== 1) throw new Violated(law, `${id} was handled ${length} times${note}`);
    };
    for (const id of contexts.flatMap(({ sent }) => sent)) checkOnce(deployLaws.messages, id);
    for (const call of this.#calls)
      if (known.includes(call) || call.outcome === 'handled')
        checkOnce(deployLaws.ids, call.event.id, `; its last call was ${call.outcome}`);
    return outcomes;
  }

  #findWork(): string | undefined {
    if (this.desks.length < deskKeys.length) return 'an instance is not served';
    for (const desk of this.desks) {
      const { address, text, timers, activities, reason } = desk;
      const workCount = timers.length + activities.length + contextOf(desk).spawned.length;
      if (workCount > 0 || reason !== undefined || parseState(text).value !== 'idle')
        return `${address} stays at ${text} ${JSON.stringify({ timers, activities, reason })}`;
    }
    const [message] = groupNames.flatMap((it) => this.#cluster.storeOf(it).outbox.messages());
    return message ? `${JSON.stringify(message)} waits` : this.#cluster.unfinishedMove;
  }

  #stored(key: string): Instance | undefined {
    const stores = groupNames.map((group) => this.#cluster.storeOf(group));
    return stores.find((store) => store.isServed(`desk/${key}`))?.get(`desk/${key}`);
  }

  #actor(edition: Edition, key: string) {
    return (
      this.#withoutCode.get(edition)?.actor('desk', key) ??
      this.#codeOf(edition).actor(this.#connection, 'desk', key)
    );
  }

  #sendNew(edition: Edition, key: string, type: string, fields = {}): Promise<void> {
    const event = {
      ...fields,
      type,
      id: `e${this.#calls.length}`,
      payload: payloadFor(type, edition),
    };
    const rejectUnhandled = this.#calls.length % 2 === 0 ? false : undefined;
    this.#calls.push({ key, edition, event, rejectUnhandled, outcome: 'pending' });
    return this.#send(this.#calls.at(-1)!);
  }

  async #send(call: Call): Promise<void> {
    call.outcome = await this.#actor(call.edition, call.key)
      .execute(call.event, { id: call.event.id, rejectUnhandled: call.rejectUnhandled, ...patient })
      .then(
        ({ handled }) => (handled ? 'handled' : 'ignored'),
        (error: RaftError) => (error.reason === 'unhandled' ? 'ignored' : String(error)),
      );
  }
}
