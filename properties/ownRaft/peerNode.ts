/** One server of a user's Raft, with its persister and the service that it replicates. */
import { decoder, encoder } from '../../actors/wire/utf8.js';
import type { Message } from '../../machines/messages.js';
import type { Deed } from '../../sim/faults/trigger.js';
import type { MessageCodec } from '../../sim/network/network.js';
import { type NodeEnvironment, SimulatedNode, type StepInput } from '../protocols/simulatedNode.js';
import {
  indexOfSnapshot,
  type PeerInvariants,
  type PeerView,
  snapshotAt,
  textOf,
} from './peerInvariants.js';
import type { ApplyMessage, MakePeer, PeerEntry, RaftHost, RaftPeer } from './raftPeer.js';

/** A user's message on the network. The envelope keeps `from` apart from the user's own fields. */
export interface Envelope {
  readonly type: string;
  readonly json: string;
}

export const envelopeCodec: MessageCodec = {
  encode: (message) => encoder.encode(`${message.type}\n${(message as unknown as Envelope).json}`),
  decode(bytes, from) {
    const text = decoder.decode(bytes);
    const end = text.lastIndexOf('\n');
    return { type: text.slice(0, end), json: text.slice(end + 1), from } as unknown as Message;
  },
};

/** What the servers of one run share. */
export interface PeerContext {
  readonly make: MakePeer;
  readonly invariants: PeerInvariants;
  /** The service takes a snapshot when the number of its next command is a multiple of this. */
  readonly snapshotEvery: number | undefined;
  /** For each type of message that was sent, whether it is a request. */
  readonly isRequestByType: Map<string, boolean>;
  onSituation(name: string): void;
}

/** A wrong use of the adapter. It ends the test, because no schedule is needed to explain it. */
class AdapterError extends TypeError {}

/** JSON text, or bytes. */
type Stored = string | Uint8Array | undefined;

const toStored = (value: unknown): Stored =>
  value instanceof Uint8Array ? new Uint8Array(value) : JSON.stringify(value ?? undefined);
const fromStored = (stored: Stored): unknown =>
  typeof stored === 'string' ? JSON.parse(stored) : stored?.slice();

const stackLinesMax = 4;

export class PeerNode extends SimulatedNode implements PeerView {
  term = 0;
  isLeader = false;
  lastApplied = 0;
  log: PeerEntry[] | undefined;
  readonly #context: PeerContext;
  #host: RaftHost | undefined;
  #peer: RaftPeer | undefined;
  #raftState: Stored;
  #snapshot: Stored;
  #snapshotIndex = 0;
  #input: StepInput = { event: 'Restart' };
  #applyQueue: ApplyMessage[] = [];
  #triggers: Deed[] = [];

  constructor(environment: NodeEnvironment, number: number, context: PeerContext) {
    super(environment, number);
    this.#context = context;
  }

  get state(): string {
    return this.isLeader ? 'leader' : 'follower';
  }

  get variables(): object {
    const { term, lastApplied } = this;
    const entries = this.log
      ?.slice(-6)
      .map((entry) => `${entry.index}: ${textOf(entry.command)} (term ${entry.term})`);
    const saved = typeof this.#raftState === 'string' ? fromStored(this.#raftState) : undefined;
    return { term, lastApplied, 'end of log': entries?.join(', '), saved };
  }

  get hasSnapshot(): boolean {
    return this.#snapshot !== undefined;
  }

  get raftStateBytes(): number {
    return this.#raftState?.length ?? 0;
  }

  /** Calls the server's `start`. Returns undefined if the server is down or rejects the command. */
  submit(command: unknown): { readonly index: number; readonly term: number } | undefined {
    if (this.#peer === undefined) return undefined;
    this.#context.invariants.submitted.add(command);
    // No earlier event causes a client's request.
    this.environment.clock.origin = 0;
    let position: ReturnType<PeerNode['submit']>;
    this.step({ event: `start(${textOf(command)})` }, () => {
      const { index, term, isLeader } = Object(this.#call('start', command));
      if (isLeader === false) return;
      if (!(isLeader === true && Number.isInteger(index) && Number.isInteger(term)))
        throw new AdapterError('start must return { index, term, isLeader }');
      position = { index, term };
    });
    return position;
  }

  protected boot(): unknown {
    // As in the labs, the service restores its own snapshot from the persister.
    this.lastApplied = this.#snapshotIndex;
    // A crashed server may still hold its host, which must have no effect any more.
    const ifAlive =
      <A, B>(run: (a: A, b: B) => void) =>
      (a: A, b?: B): void => {
        if (this.#host === host) run(a, b as B);
      };
    const host: RaftHost = {
      me: this.number,
      peers: [...this.environment.ids.keys()],
      persister: {
        save: ifAlive((raftState, snapshot) => this.#save(raftState, snapshot)),
        readRaftState: () => fromStored(this.#raftState),
        readSnapshot: () => fromStored(this.#snapshot),
      },
      send: ifAlive((to: number, message: { type: string }) => this.#send(to, message)),
      apply: ifAlive((message: ApplyMessage) => void this.#applyQueue.push(copyOf(message))),
    };
    this.#host = host;
    return (this.#peer = this.#context.make(host));
  }

  protected receive(message: Message): unknown {
    const from = this.environment.ids.indexOf(message.from);
    return this.#call('receive', JSON.parse((message as unknown as Envelope).json), from);
  }

  protected halt(): void {
    this.#host = undefined;
    this.#peer = undefined;
    this.isLeader = false;
  }

  protected execute(run: () => unknown, input: StepInput): readonly Deed[] {
    this.#input = input;
    this.#triggers = [];
    this.#applyQueue = [];
    try {
      synchronous(input.event === 'Restart' ? 'make' : "a timer's callback", run());
      this.#observe();
    } catch (error) {
      if (error instanceof AdapterError) throw error;
      const text = (error instanceof Error && error.stack) || String(error);
      const detail = `${input.event}: ${text.split('\n', stackLinesMax).join('\n')}`;
      this.#context.invariants.fail('No Exception', this.id, detail);
    }
    return this.#triggers;
  }

  #call(name: keyof RaftPeer, ...args: unknown[]): unknown {
    const method: unknown = Reflect.get(Object(this.#peer), name);
    if (typeof method === 'function') return synchronous(name, method.apply(this.#peer, args));
    const earlierLab = ({ start: '2A', snapshot: '2C' } as Record<string, string>)[name];
    const remedy = earlierLab === undefined ? '' : `; add it, or set lab: '${earlierLab}'`;
    throw new AdapterError(`make returned no method ${name}${remedy}`);
  }

  #observe(): void {
    const { term, isLeader } = Object(this.#call('getState'));
    if (!(Number.isInteger(term) && typeof isLeader === 'boolean'))
      throw new AdapterError('getState must return { term, isLeader }: an integer and a boolean');
    const isElected = isLeader && !(this.isLeader && this.term === term);
    if (this.isLeader && !isLeader) this.#triggers.push('deposed');
    this.term = term;
    this.isLeader = isLeader;
    for (const message of this.#applyQueue) this.#apply(message);
    if (this.#peer!.getLog !== undefined) this.#observeLog(this.#call('getLog') as PeerEntry[]);
    if (!isElected) return;
    this.#triggers.push('elected');
    this.#context.invariants.onElected(this);
    if (this.#context.invariants.leaders.size > 1) this.#context.onSituation('a second election');
  }

  /** Updates the copy of the log, and checks the entries from the first that has changed. */
  #observeLog(entries: readonly PeerEntry[]): void {
    const usage = 'getLog must return an array of { index, term, command }';
    if (!Array.isArray(entries)) throw new AdapterError(usage);
    const log = (this.log ??= []);
    let length = 0;
    for (const entry of entries) {
      // Many logs begin with a placeholder for the snapshot's last entry.
      if (entry.index <= this.#snapshotIndex) continue;
      const { index, term } = entry;
      const command: unknown = entry.command ?? undefined;
      const known = log[length++];
      if (
        known !== undefined &&
        known.index === index &&
        known.term === term &&
        known.command === command
      )
        continue;
      if (!(Number.isInteger(index) && Number.isInteger(term))) throw new AdapterError(usage);
      if (known?.index === index) this.#triggers.push('truncator');
      log.length = length - 1;
      log.push({ index, term, command });
      this.#context.invariants.onLogged(this.id, log.at(-1)!, log.at(-2));
      this.#context.onSituation('an entry in getLog');
    }
    log.length = length;
  }

  #apply(message: ApplyMessage): void {
    const { invariants, snapshotEvery } = this.#context;
    const { index } = message;
    invariants.onApplied(this, message);
    this.lastApplied = index;
    if ('snapshot' in message) return this.#context.onSituation('an applied snapshot');
    if (this.isLeader) this.#triggers.push('committer');
    if (message.command === undefined) return;
    this.#context.onSituation('an applied command');
    if (snapshotEvery !== undefined && (invariants.commandCountAt(index) + 1) % snapshotEvery === 0)
      this.stepSoon({ event: `snapshot(${index})` }, () =>
        this.#call('snapshot', index, snapshotAt(index)),
      );
  }

  #save(raftState: unknown, snapshot: unknown): void {
    const [newState, newSnapshot] = [toStored(raftState), toStored(snapshot)];
    if (newState !== this.#raftState) this.#triggers.push('writer');
    if (newSnapshot !== this.#snapshot) this.#triggers.push('snapshotter');
    this.#raftState = newState;
    this.#snapshot = newSnapshot;
    this.#snapshotIndex = indexOfSnapshot(snapshot);
  }

  #send(number: number, message: { readonly type: string }): void {
    const to = this.environment.ids[number];
    if (typeof to !== 'string')
      throw new AdapterError(`send: ${JSON.stringify(number)} is not one of peers`);
    if (typeof message?.type !== 'string')
      throw new AdapterError('send: a message needs a string type');
    const { isRequestByType } = this.#context;
    // Some implementations give a response the type of its request.
    const { event, from } = this.#input;
    const type = from === to && event === message.type ? `${event} reply` : message.type;
    if (!isRequestByType.has(type)) isRequestByType.set(type, this.#isRequest(type, to));
    this.outbox.push({ to, message: { type, json: JSON.stringify(message) } });
  }

  /** A response has such a name, or returns to the sender of the request that is being handled. */
  #isRequest(type: string, to: string): boolean {
    if (/reply|response|result/iu.test(type)) return false;
    const { event, from } = this.#input;
    return from !== to || this.#context.isRequestByType.get(event) !== true;
  }
}

function copyOf(message: ApplyMessage): ApplyMessage {
  const { index, command, snapshot } = Object(message);
  if (!Number.isInteger(index))
    throw new AdapterError('apply takes { index, command } or { index, snapshot }');
  return (snapshot ?? undefined) === undefined
    ? { index, command: command ?? undefined }
    : { index, snapshot };
}

/** A promise never settles within a run, so the code after an `await` would go untested. */
function synchronous<T>(name: string, result: T): T {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  const remedy = 'wait with setTimeout, and handle each response in receive';
  throw new AdapterError(`${name} returned a promise, which cannot be simulated: ${remedy}`);
}
