/** A group's state machine that tests drive as a leader and its applier do, with entry limits. */
import type { Steps } from '../../../actors/applying/slicing.js';
import { capabilities } from '../../../actors/capabilities.js';
import {
  type GroupStateMachine,
  groupStateMachine,
} from '../../platform/host/group/groupStateMachine.js';
import {
  commandFromFields,
  firstQueryOpcode,
} from '../../platform/redis/protocol/commandEncoding.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { workMeter } from '../../platform/redis/protocol/workMeter.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { EntryLimiter } from '../service/entryLimiter.js';
import type { EntryLimits } from '../store/entryLimits.js';
import { operation } from '../store/kvCommand.js';
import { TestStore } from './testStore.fixture.js';

type Command = string | readonly string[];

/** What the meter has counted for one request. */
export interface Cost {
  steps: number;
  bytes: number;
  /** The most steps between two chances to send a heartbeat. */
  blockSteps: number;
  pauseCount: number;
}

export class LimitedStore extends TestStore {
  readonly group: GroupStateMachine;
  limits: Partial<EntryLimits> = {};
  /** Below level 5, the store writes the entries of release 0.3.0, which have no limits. */
  featureLevel: number = capabilities.boundedEntries;
  /** If unset, the slicing hooks are never called. */
  usesSlicing = true;
  /** Called at each pause of an entry or query. */
  onPause: (() => void) | undefined;
  cost: Cost = { steps: 0, bytes: 0, blockSteps: 0, pauseCount: 0 };

  constructor(longWorkMin?: number) {
    super(longWorkMin);
    const neighbours = { execute: () => Promise.reject(new Error('unused')) };
    const options = { group: 'a', isFirst: true, neighbours, codec: slotCodec };
    const limiter = new EntryLimiter({
      store: this.machine,
      limits: () => this.limits,
    });
    this.group = groupStateMachine(sharded(this.machine, options), [], undefined, limiter);
  }

  override submit(command: Uint8Array): Reply {
    this.cost = { steps: 0, bytes: 0, blockSteps: 0, pauseCount: 0 };
    const steps = command[0]! >= firstQueryOpcode ? this.#query(command) : this.#execute(command);
    for (const { cost } = this; ; cost.pauseCount++) {
      const before = { ...workMeter };
      const step = steps.next();
      cost.steps += workMeter.steps - before.steps;
      cost.bytes += workMeter.bytes - before.bytes;
      cost.blockSteps = Math.max(cost.blockSteps, workMeter.steps - before.steps);
      if (step.done === true) return step.value;
      this.onPause?.();
    }
  }

  transaction(commands: readonly Command[]): Uint8Array {
    const encoder = new TransactionEncoder();
    for (const command of this.#encodeAll(commands)) encoder.add(command);
    return encoder.encode([]).command;
  }

  batch(commands: readonly Command[]): Uint8Array {
    return commandFromFields(operation.batch, 0, this.#encodeAll(commands));
  }

  /** The snapshot's bytes. */
  get state(): Buffer {
    return Buffer.concat([...this.group.snapshot()]);
  }

  #encodeAll(commands: readonly Command[]): Uint8Array[] {
    return commands.flatMap((command) => {
      const encoded = this.encode(command);
      if (encoded instanceof Uint8Array) return [encoded];
      return 'command' in encoded ? [encoded.command] : [];
    });
  }

  *#query(query: Uint8Array): Steps<Reply> {
    const steps = this.usesSlicing ? this.group.slicing!.read(query) : undefined;
    return steps === undefined ? this.group.query!(query) : yield* steps;
  }

  *#execute(command: Uint8Array): Steps<Reply> {
    const { group } = this;
    const limited =
      this.featureLevel < capabilities.boundedEntries ? undefined : group.withLimits!(command);
    const bytes = limited ?? command;
    const featureLevel = limited ? capabilities.boundedEntries : capabilities.level4Commands;
    const entry = { index: ++this.index, term: 1, at: this.nowMs, featureLevel, random: () => 0 };
    if (!this.usesSlicing) return group.apply(bytes, entry);
    yield* group.slicing!.prepare(bytes, entry.index, entry.at) ?? [];
    const steps = group.slicing!.read(bytes, entry);
    return steps === undefined ? group.apply(bytes, entry) : yield* steps;
  }
}
