/** One server of a user's Raft, with its persister and the service that it replicates. */
import type { Cancel } from '../../../actors/time/clock.js';
import { decoder, encoder } from '../../../actors/wire/utf8.js';
import type { Message } from '../../../machines/state/messages.js';
import type { Deed } from '../../../sim/faults/trigger.js';
import type { MessageCodec } from '../../../sim/network/network.js';
import { type NodeEnvironment, SimulatedNode, type StepInput } from '../simulatedNode.js';
import { ServerLoop } from './nodeEventLoop.js';
import { PeerCalls } from './peerCalls.js';
import {
  entryAt,
  indexOfSnapshot,
  type PeerInvariants,
  type PeerView,
  snapshotAt,
  textOf,
} from './peerInvariants.js';
import {
  AdapterError,
  type ApplyMessage,
  type AsyncRaftHost,
  type AsyncRaftPeer,
  type MakePeer,
  type PeerEntry,
} from './raftPeer.js';

/** A user's message on the network. The envelope keeps `from` apart from the user's own fields. */
export interface Envelope {
  readonly type: string;
  readonly json: string;
  /** The id of a call in its request, the negated id in its response, and 0 for `send`. */
  readonly callId: number;
}

export const envelopeCodec: MessageCodec = {
  encode(message) {
    const { type, callId, json } = message as unknown as Envelope;
    return encoder.encode(`${type}\n${callId}\n${json}`);
  },
  decode(bytes, from) {
    const lines = decoder.decode(bytes).split('\n');
    const [json, callId] = [lines.pop(), Number(lines.pop())];
    return { type: lines.join('\n'), callId, json, from } as unknown as Message;
  },
};

/** The result of `start`, which an async server may return in a later step. */
export interface Submission {
  isPending: boolean;
  /** Undefined if the server is down or rejects the command. */
  position?: { readonly index: number; readonly term: number };
}

/** What the servers of one run share. */
export interface PeerContext {
  readonly make: MakePeer;
  readonly invariants: PeerInvariants;
  /** The service takes a snapshot when the number of its next command is a multiple of this. */
  readonly snapshotEvery: number | undefined;
  /** By server, how long a snapshot takes. The service abandons it if it gets a later one. */
  readonly snapshotDelaysMs: readonly number[];
  /** For each type of message that was sent, whether it is a request. */
  readonly isRequestByType: Map<string, boolean>;
  nodes(): readonly PeerNode[];
  onSituation(name: string): void;
}

/** JSON text, or bytes. */
type Stored = string | Uint8Array | undefined;

const toStored = (value: unknown): Stored =>
  value instanceof Uint8Array ? new Uint8Array(value) : JSON.stringify(value ?? undefined);
const fromStored = (stored: Stored): unknown =>
  typeof stored === 'string' ? JSON.parse(stored) : stored?.slice();

const stackLinesMax = 4;

export class PeerNode extends SimulatedNode implements PeerView {
  term = 0;
  /** Undefined until the server has started. */
  highestTerm: number | undefined;
  isLeader = false;
  lastApplied = 0;
  /** The last index of the saved snapshot, or 0 if the server saves it in a form of its own. */
  snapshotIndex = 0;
  log: PeerEntry[] | undefined;
  readonly calls: PeerCalls;
  readonly #context: PeerContext;
  readonly #loop: ServerLoop = new ServerLoop(this);
  readonly runsJobs = true;
  #host: AsyncRaftHost | undefined;
  #peer: AsyncRaftPeer | undefined;
  #raftState: Stored;
  #snapshot: Stored;
  /** What was saved when the latest step sent its last message, unless it applied more later. */
  #savedAtSend: [raftState: Stored, snapshot: Stored, snapshotIndex: number] | undefined;
  #input: StepInput = { event: 'Restart' };
  /** The index of the latest snapshot that the service has applied. */
  #installedIndex = 0;
  #applyQueue: ApplyMessage[] = [];
  #triggers: Deed[] = [];
  /** For each pending timer, a function that sets it again. */
  readonly #timers = new Set<() => void>();

  constructor(environment: NodeEnvironment, number: number, context: PeerContext) {
    super(environment, number);
    this.#context = context;
    this.calls = new PeerCalls(environment.seed, number);
    this.time.onRateChange = () => this.#timers.forEach((reset) => reset());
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

  /** Whether the server is up, and its `make` has finished. */
  get isReady(): boolean {
    return this.#peer !== undefined;
  }

  get hasSnapshot(): boolean {
    return this.#snapshot !== undefined;
  }

  get raftStateBytes(): number {
    return this.#raftState?.length ?? 0;
  }

  isRequestType(type: string): boolean {
    return this.#context.isRequestByType.get(type) === true;
  }

  /** Calls the server's `start`. */
  submit(command: unknown): Submission {
    if (!this.isReady) return { isPending: false };
    this.#context.invariants.submitted.add(command);
    // No earlier event causes a client's request.
    this.environment.clock.origin = 0;
    const submission: Submission = { isPending: true };
    this.step({ event: `start(${textOf(command)})` }, () =>
      this.#await(this.#invoke('start', command), (result) => {
        submission.isPending = false;
        const { index, term, isLeader } = Object(result);
        if (isLeader === false) return;
        if (!(isLeader === true && Number.isInteger(index) && Number.isInteger(term)))
          throw this.#loop.refuse('start must return { index, term, isLeader }');
        submission.position = { index, term };
      }),
    );
    return submission;
  }

  protected boot(): void {
    // As in the labs, the service restores its own snapshot from the persister.
    this.lastApplied = this.snapshotIndex;
    // A crashed server may still hold its host, which must have no effect any more.
    const ifAlive =
      <A, B>(run: (a: A, b: B) => void) =>
      (a: A, b?: B): void => {
        if (this.#host === host) run(a, b as B);
      };
    const host: AsyncRaftHost = {
      me: this.number,
      peers: [...this.environment.ids.keys()],
      persister: {
        save: ifAlive((raftState, snapshot) => this.#save(raftState, snapshot)),
        readRaftState: () => fromStored(this.#raftState),
        readSnapshot: () => fromStored(this.#snapshot),
      },
      send: ifAlive((to: number, message: { type: string }) => this.#send(to, message)),
      call: (to, request) =>
        this.#host === host ? this.#call(to, request) : new Promise(() => {}),
      apply: ifAlive((message: ApplyMessage) => this.#enqueueApply(message)),
    };
    this.#host = host;
    this.#await(this.#context.make(host), (peer) => (this.#peer = Object(peer)));
  }

  protected receive(message: Message): void {
    const { type, json, callId } = message as unknown as Envelope;
    if (callId < 0) return this.calls.resolve(-callId, JSON.parse(json));
    const sender = this.#context.nodes()[this.environment.ids.indexOf(message.from)]!;
    if (!this.isReady) return sender.calls.fail(callId);
    this.#await(this.#invoke('receive', JSON.parse(json), sender.number), (response) => {
      if (callId === 0) return;
      if (response === undefined)
        throw this.#loop.refuse(`receive returned no response to a call of ${type}`);
      sender.calls.onResponseSent(callId);
      const envelope = { type: `${type} reply`, json: JSON.stringify(response), callId: -callId };
      this.#post(sender.id, envelope, false);
    });
  }

  protected halt(): void {
    // No other server can tell that the process has lived beyond that message.
    if (this.#savedAtSend)
      [this.#raftState, this.#snapshot, this.snapshotIndex] = this.#savedAtSend;
    this.#host = undefined;
    this.#peer = undefined;
    this.isLeader = false;
    this.#applyQueue = [];
    this.#loop.stop();
    this.#timers.clear();
    this.calls.clear();
    for (const { calls } of this.#context.nodes()) calls.onCalleeCrash(this.id);
  }

  /** A drift also affects pending timers, so that the director can choose the next candidate. */
  protected override stepAfter(ms: number, input: StepInput, run: () => unknown): Cancel {
    const dueMs = this.monotonicMs() + ms;
    const fire = (): unknown => {
      this.#timers.delete(reset);
      return run();
    };
    let cancel = super.stepAfter(ms, input, fire);
    const reset = (): void => {
      cancel();
      cancel = super.stepAfter(Math.max(0, dueMs - this.monotonicMs()), input, fire);
    };
    this.#timers.add(reset);
    return () => {
      this.#timers.delete(reset);
      cancel();
    };
  }

  protected execute(run: () => unknown, input: StepInput): readonly Deed[] {
    this.#input = input;
    this.#savedAtSend = undefined;
    this.#triggers = [];
    try {
      this.#loop.step([() => this.#await(run()), () => this.#observe()]);
    } catch (error) {
      if (error instanceof AdapterError) throw error;
      const text = (error instanceof Error && error.stack) || String(error);
      const detail = `${input.event}: ${text.split('\n', stackLinesMax).join('\n')}`;
      this.#context.invariants.fail('No Exception', this.id, detail);
    }
    return this.#triggers;
  }

  /** Passes on what a server's function has returned. A rejection stays unhandled, and so fails. */
  #await(result: unknown, onResult?: (value: unknown) => void): void {
    if (!isThenable(result)) return onResult?.(result);
    void Promise.resolve(result).then(onResult);
  }

  #read(name: 'getState' | 'getLog'): unknown {
    const result = this.#invoke(name);
    if (!isThenable(result)) return result;
    throw this.#loop.refuse(
      `${name} returned a promise: it must be synchronous, and needs no lock`,
    );
  }

  #invoke(name: keyof AsyncRaftPeer, ...args: unknown[]): unknown {
    const method: unknown = Reflect.get(Object(this.#peer), name);
    if (typeof method === 'function') return method.apply(this.#peer, args);
    const earlierLab = ({ start: '2A', snapshot: '2C' } as Record<string, string>)[name];
    const remedy = earlierLab === undefined ? '' : `; add it, or set lab: '${earlierLab}'`;
    throw new AdapterError(`make returned no method ${name}${remedy}`);
  }

  #observe(): void {
    if (!this.isReady) return;
    const { term, isLeader } = Object(this.#read('getState'));
    if (!(Number.isInteger(term) && typeof isLeader === 'boolean'))
      throw new AdapterError('getState must return { term, isLeader }: an integer and a boolean');
    const isElected = isLeader && !(this.isLeader && this.term === term);
    if (this.isLeader && !isLeader) this.#triggers.push('deposed');
    this.term = term;
    this.highestTerm = Math.max(this.highestTerm ?? term, term);
    this.isLeader = isLeader;
    const applied = this.#applyQueue.splice(0);
    for (const message of applied) this.#apply(message);
    if (this.#peer!.getLog !== undefined) this.#observeLog(this.#read('getLog') as PeerEntry[]);
    for (const message of applied)
      if (!('snapshot' in message)) this.#context.invariants.checkAppliedTerm(this, message.index);
    if (applied.length > 0) this.#context.invariants.checkCommits(this, this.#context.nodes());
    if (!isElected) return;
    this.#triggers.push('elected');
    this.#context.invariants.onElected(this);
    this.#context.invariants.checkVotes(this, this.#context.nodes());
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
      if (entry.index <= this.snapshotIndex) continue;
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
    if (this.snapshotIndex > 0 && log[0]?.index === this.snapshotIndex + 1)
      this.#context.invariants.checkSnapshotEnd(this.id, log[0], entries.at(-length - 1));
  }

  #enqueueApply(message: ApplyMessage): void {
    const { index, command, snapshot } = Object(message);
    if (!Number.isInteger(index))
      throw this.#loop.refuse('apply takes { index, command } or { index, snapshot }');
    this.#savedAtSend = undefined;
    const isEntry = (snapshot ?? undefined) === undefined;
    this.#applyQueue.push(isEntry ? { index, command: command ?? undefined } : { index, snapshot });
  }

  #apply(message: ApplyMessage): void {
    const { invariants, snapshotEvery } = this.#context;
    const { index } = message;
    invariants.onApplied(this, message);
    this.lastApplied = index;
    if ('snapshot' in message) {
      this.#installedIndex = index;
      return this.#context.onSituation('an applied snapshot');
    }
    if (this.isLeader) this.#triggers.push('committer');
    if (message.command === undefined) return;
    this.#context.onSituation('an applied command');
    if (snapshotEvery !== undefined && (invariants.commandCountAt(index) + 1) % snapshotEvery === 0)
      this.#takeSnapshot(index);
  }

  #takeSnapshot(index: number): void {
    const input = { event: `snapshot(${index})` };
    const delayMs = this.#context.snapshotDelaysMs[this.number] ?? 0;
    const take = (): void => {
      this.#context.invariants.onSnapshotTaken(entryAt(this, index));
      this.#await(this.#invoke('snapshot', index, snapshotAt(index)));
    };
    if (delayMs === 0) this.stepSoon(input, take);
    else this.stepAfter(delayMs, input, () => index > this.#installedIndex && take());
  }

  #save(raftState: unknown, snapshot: unknown): void {
    const [newState, newSnapshot] = [toStored(raftState), toStored(snapshot)];
    if (newState !== this.#raftState) this.#triggers.push('writer');
    if (newSnapshot !== this.#snapshot) this.#triggers.push('snapshotter');
    this.#raftState = newState;
    this.#snapshot = newSnapshot;
    this.snapshotIndex = indexOfSnapshot(snapshot);
  }

  /** Validates the arguments of `send` or `call`, and returns the id of the receiver. */
  #receiverOf(name: string, number: number, message: { readonly type: string }): string {
    const to = this.environment.ids[number];
    if (typeof to !== 'string')
      throw this.#loop.refuse(`${name}: ${JSON.stringify(number)} is not one of peers`);
    if (typeof message?.type !== 'string')
      throw this.#loop.refuse(`${name}: a message needs a string type`);
    return to;
  }

  #call(number: number, request: { readonly type: string }): Promise<any> {
    const to = this.#receiverOf('call', number, request);
    const [{ type }, json] = [request, JSON.stringify(request)];
    return new Promise((resolve) => {
      const failAfter = (ms: number) =>
        this.stepAfter(ms, { event: `${type} to ${to} failed` }, () => resolve(undefined));
      this.#post(to, { type, json, callId: this.calls.add({ to, resolve, failAfter }) }, true);
    });
  }

  #send(number: number, message: { readonly type: string }): void {
    const to = this.#receiverOf('send', number, message);
    // Some implementations give a response the type of its request.
    const { event, from } = this.#input;
    const type = from === to && event === message.type ? `${event} reply` : message.type;
    this.#post(to, { type, json: JSON.stringify(message), callId: 0 });
  }

  #post(to: string, message: Envelope, isRequest?: boolean): void {
    const [{ isRequestByType }, { type }] = [this.#context, message];
    if (!isRequestByType.has(type))
      isRequestByType.set(type, isRequest ?? this.#isRequest(type, to));
    this.outbox.push({ to, message });
    this.#savedAtSend = [this.#raftState, this.#snapshot, this.snapshotIndex];
  }

  /** A response has such a name, or returns to the sender of the request that is being handled. */
  #isRequest(type: string, to: string): boolean {
    if (/reply|response|result/iu.test(type)) return false;
    const { event, from } = this.#input;
    return from !== to || !this.isRequestType(event);
  }
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';
}
