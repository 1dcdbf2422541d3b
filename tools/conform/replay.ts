/**
 * Model-based testing, the other direction of trace validation: Quint generates a run of
 * `replay.qnt`, and each of its inputs is given to the real statechart of that server. After each
 * step of a statechart, its state and its responses must equal those of the specification.
 *
 * The specification has no clocks, so the run also supplies the results of the guards that read
 * one. Messages come from the specification, and carry the entries that the real leader created.
 */
import {
  type TracedMessage,
  tracedEntry,
  tracedMessages,
  tracedState,
} from '../../actors/serverParts/protocolTrace.js';
import { pushAll } from '../../machines/basics/arrays.js';
import { server } from '../../machines/server.js';
import { configuration, type Member, noConfiguration } from '../../machines/state/configuration.js';
import {
  latestConfiguration,
  type ServerEvent,
  type ServerInput,
  type Snapshot,
} from '../../machines/state/context.js';
import type { Effect } from '../../machines/state/effects.js';
import { type Entry, proposal, type ServerId } from '../../machines/state/entry.js';
import { logStart } from '../../machines/state/log.js';
import type { Message } from '../../machines/state/messages.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { createStepper, type Stepper } from '../../machines/stepper.js';
import {
  type Config,
  differences,
  fromSpecEntry,
  fromSpecMessage,
  fromSpecServer,
  isSameMessage,
  type Specification,
  type SpecMessage,
  type SpecServer,
  type Variant,
} from './specification.js';

interface Action {
  readonly server: ServerId;
  readonly input: Variant;
  readonly rule: string;
  readonly messages: readonly SpecMessage[];
}

interface Delivery {
  readonly message: SpecMessage;
  readonly leaderIsAlive: boolean;
}

const member = (id: ServerId): Member => ({ id, storeId: '', address: id, role: 'voter' });
const founders = ['s1', 's2', 's3'];
const serverIds = [...founders, 's4'];
const atMs = 0;

/** Replays one generated run. Returns the first disagreement, if any, and adds to `rules`. */
export function replay(
  specification: Specification,
  { seed, steps, machine = server }: { seed: number; steps: number; machine?: typeof server },
  rules = new Set<string>(),
): string | undefined {
  const cluster = new ReplayedCluster(machine);
  specification.seed(seed);
  specification.perform('init');
  let expectedMessages: SpecMessage[] = [];
  for (let step = 1; step <= steps; step++) {
    if (!specification.perform('replayStep')) specification.perform('restartOne');
    const action = specification.read('lastAction') as Action;
    rules.add(action.rule);
    pushAll(expectedMessages, action.messages);
    let problems: string[] = [];
    try {
      cluster.perform(action);
      // One step of a statechart may be several of the specification.
      if (!specification.read('isSettled')) continue;
      problems = cluster.compare(specification.read('actor') as SpecServer, expectedMessages);
    } catch (error) {
      problems = [(error as Error).message];
    }
    if (problems.length > 0)
      return `run ${seed}, step ${step} (${action.rule}): ${problems.join('; ')}`;
    expectedMessages = [];
  }
  return undefined;
}

class ReplayedCluster {
  readonly #machine: typeof server;
  readonly #steppers = new Map<ServerId, Stepper>();
  readonly #disks = new Map<ServerId, ServerInput>();
  /** The entries by index and term, and the snapshots by index, as the statecharts made them. */
  readonly #entries = new Map<string, Entry>();
  readonly #snapshots = new Map<number, Snapshot>();
  #action: Action | undefined;
  #effects: Effect[] = [];

  constructor(machine: typeof server) {
    const isAlive = () => (this.#action!.input.value as Delivery).leaderIsAlive;
    const isDisturbing = () => this.#action!.rule === 'disregardCandidate';
    const is = (tag: string) => () => this.#action!.input.tag === tag;
    this.#machine = machine.provide({
      guards: {
        hearsFromLeader: isAlive,
        hearsFromQuorum: isAlive,
        isDisturbing,
        isDisturbingQuorum: isDisturbing,
        hasLostQuorum: is('StepDownWithoutQuorum'),
        isTransferOverdue: is('AbortTransfer'),
        isChangeDue: is('ChangeConfiguration'),
        shouldHandOver: () => false,
      },
    }) as typeof server;
    for (const id of serverIds) {
      const first = founders.includes(id)
        ? configuration(0, founders.map(member))
        : noConfiguration;
      this.#disks.set(id, {
        id,
        settings: defaultSettings,
        currentTerm: 0,
        votedFor: undefined,
        base: logStart,
        entries: [],
        snapshot: { base: logStart, configuration: first },
        nowMs: atMs,
      });
      this.#restart(id);
    }
  }

  #restart(id: ServerId): void {
    this.#steppers.set(id, createStepper(this.#disks.get(id)!, this.#machine).stepper);
  }

  perform(action: Action): void {
    this.#action = action;
    if (action.input.tag === 'Restart') return this.#restart(action.server);
    const stepper = this.#steppers.get(action.server)!;
    const event = this.#eventOf(action, stepper);
    if (event === undefined) return;
    pushAll(this.#effects, stepper.step(event));
    for (const effect of this.#effects.slice()) {
      if (effect.type === 'persist')
        for (const entry of effect.entries)
          this.#entries.set(`${entry.index} ${entry.term}`, entry);
      if (effect.type !== 'storeChunk') continue;
      const snapshot = this.#snapshots.get(effect.base.index)!;
      pushAll(this.#effects, stepper.step({ type: 'snapshotStored', snapshot, atMs }));
    }
  }

  /** Returns the event for an input, or undefined if the statechart uses that rule by itself. */
  #eventOf({ input, rule }: Action, stepper: Stepper): ServerEvent | undefined {
    const { context } = stepper.snapshot;
    const { id, currentTerm, votedFor, log, snapshot } = context;
    switch (input.tag) {
      case 'Receive':
        return this.#messageOf((input.value as Delivery).message);
      case 'Persist': {
        const entries = log.slice(log.firstIndex, log.length);
        const durable = { currentTerm, votedFor, base: log.base, entries, snapshot };
        this.#disks.set(id, { ...this.#disks.get(id)!, ...durable });
        return { type: 'persisted', number: context.writeNumber, lastIndex: log.lastIndex, atMs };
      }
      case 'Timeout':
        return { type: 'timer.election', atMs };
      case 'StepDownWithoutQuorum':
      case 'AbortTransfer':
        return { type: 'timer.heartbeat', atMs };
      case 'ClientRequest': {
        const proposals = [proposal('command', new TextEncoder().encode(input.value as string))];
        return { type: 'ClientRequest', proposals, wallMs: 0, atMs };
      }
      case 'ReadIndex':
        return { type: 'ReadRequest', batch: input.value as number, atMs };
      case 'TransferLeadership':
        return { type: 'TransferLeadership', to: input.value as ServerId, atMs };
      case 'ChangeConfiguration': {
        const continues = rule === 'leaveJointConsensus' || context.configuration.wanted.length > 0;
        if (continues) return { type: 'timer.heartbeat', atMs };
        const { voters, nonVoters } = input.value as Config;
        const [wanted, known] = [[...voters, ...nonVoters], serverIds.map(member)];
        return { type: 'ChangeMembers', wanted, known, founding: '', ifIndex: undefined, atMs };
      }
      case 'TakeSnapshot': {
        const index = input.value as number;
        const taken = {
          base: log.compact(index).base,
          configuration: latestConfiguration(log.truncate(index + 1), snapshot),
        };
        this.#snapshots.set(index, taken);
        return { type: 'snapshotTaken', snapshot: taken, dropsEntries: true, atMs };
      }
      default:
        return undefined;
    }
  }

  #messageOf(message: SpecMessage): Message {
    const { type } = fromSpecMessage(message);
    const { src: from, term, index, logTerm, success, round } = message;
    const head = { from, term, atMs, sentMs: 0 };
    const lastLog = { lastLogIndex: index, lastLogTerm: logTerm };
    switch (type) {
      case 'PreVoteRequest':
      case 'RequestVoteRequest':
      case 'TimeoutNowRequest':
        return { type, ...head, ...lastLog, isTransfer: message.transfer };
      case 'PreVoteResponse':
        // The specification's grant omits the sender's own term, which is below the proposed one.
        return { type, ...head, term: success ? 0 : term, forTerm: term, voteGranted: success };
      case 'RequestVoteResponse':
        return { type, ...head, voteGranted: success };
      case 'AppendEntriesRequest': {
        const entries = message.entries.map(
          (entry, n) => this.#entries.get(`${index + n + 1} ${entry.term}`)!,
        );
        const previous = { prevLogIndex: index, prevLogTerm: logTerm };
        return { type, ...head, ...previous, entries, leaderCommit: message.leaderCommit, round };
      }
      case 'AppendEntriesResponse': {
        const hints = { conflictTerm: 0, conflictIndex: 1, configurationIndex: 0 };
        return { type, ...head, ...hints, success, matchIndex: index, round };
      }
      case 'InstallSnapshotRequest': {
        const { base } = this.#snapshots.get(message.snapshot.index)!;
        return { type, ...head, base, offset: 0, bytes: new Uint8Array(1), isLast: true };
      }
      default:
        return { type, ...head, baseIndex: index, offset: 0, isInstalled: success };
    }
  }

  /** Returns how the statechart's last step differs from the specification's. */
  compare(expected: SpecServer, messages: readonly SpecMessage[]): string[] {
    const { snapshot } = this.#steppers.get(expected.id)!;
    const { log, leadership } = snapshot.context;
    const sent = tracedMessages(this.#effects);
    this.#effects = [];
    const actualState = {
      ...tracedState(snapshot),
      entries: log.slice(log.firstIndex, log.length).map(replayedEntry),
      reads: leadership?.reads.map(({ batch, readIndex }) => [batch, readIndex]) ?? [],
    };
    const expectedState = {
      ...fromSpecServer(expected),
      entries: expected.log.entries.map(fromSpecEntry),
      reads: expected.pendingReads.map(({ id, index }) => [id, index]),
    };
    // When a leader sends which request is its own choice. Trace validation checks those requests.
    const isRequired = ({ kind }: SpecMessage) =>
      /Vote|Response/u.test(kind) && this.#action!.rule !== 'disregardCandidate';
    const { tag, value } = this.#action!.input;
    const isHeartbeat = tag === 'Receive' && (value as Delivery).message.entries.length === 0;
    const isSent = (message: SpecMessage) => sent.some((own) => isSame(own, message, isHeartbeat));
    const missing = messages
      .filter((message) => isRequired(message) && !isSent(message))
      .map((message) => `${JSON.stringify(fromSpecMessage(message))} is not sent`);
    return [...differences(actualState, expectedState), ...missing];
  }
}

function replayedEntry(entry: Entry): object {
  if (entry.kind !== 'command') return tracedEntry(entry);
  return { term: entry.term, content: new TextDecoder().decode(entry.bytes) };
}

/** The response to a heartbeat may acknowledge less, by the departure `acknowledgePrefix`. */
function isSame(own: TracedMessage, expected: SpecMessage, isHeartbeat: boolean): boolean {
  const isPrefix =
    isHeartbeat && own.type === 'AppendEntriesResponse' && own.index! < expected.index;
  return isSameMessage(isPrefix ? { ...own, index: expected.index } : own, expected);
}
