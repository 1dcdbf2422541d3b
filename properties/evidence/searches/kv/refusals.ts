/**
 * Checks the refusals of the store: a refusal has a cause and no effect, and a request that exceeds
 * a limit is refused. Requests that fail because a group is unavailable need no cause here.
 */
import type { CommandPort, DataMemory } from '../../../../services/platform/redis/commandPort.js';
import { sitesOf } from '../../../../sim/groups/groupPlacement.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import type { KvOperation } from '../../../services/kv/kvClients.js';
import { bodyOf, keysOf, kvCommands } from '../../../services/kv/kvCommands.js';
import { slotOfKey } from '../../../services/kv/kvHistory.js';
import { tokenNamesIn } from '../../../services/kv/observedValues.js';
import { sendOnNewConnection } from '../../../services/kv/plainConnection.js';
import { byteLengthOf, isError } from '../../../services/kv/respClient.js';
import { hasPermanentFault } from '../../../services/shards/groupSituations.js';
import { Causes } from '../causes/causes.js';
import { periodOf } from '../causes/periods.js';
import type { AdminSchedule } from './adminSchedules.js';

/** An upper bound on the bytes that the log's encoding adds to a word of a request. */
const wordOverheadBytes = 16;
/** A transaction counts this much for a command whose reply the front end makes or converts. */
const queuedOverheadBytes = 250;
const growingCommands = new Set(['SET', 'APPEND', 'INCR', 'MSET', 'RPUSH', 'HSET', 'SADD', 'ZADD']);
const shrinkingCommands = new Set(['GET', 'MGET', 'DEL', 'GETDEL', 'LPOP', 'RPOP', 'FLUSHALL']);

const isOverLimit = ({ usedBytes, maxBytes }: DataMemory): boolean => usedBytes > maxBytes;

export class Refusals {
  readonly law: GroupsLaw;
  readonly #schedule: AdminSchedule;
  readonly #context: WorkloadContext;
  /** The memory of each process, by its number. */
  readonly #memories = new Map<number, DataMemory>();
  /** The periods in which some process was above its limit. */
  readonly #partlyFullPeriods: { readonly fromMs: number; untilMs: number }[] = [];
  /** The periods in which all were. */
  readonly #fullPeriods: { readonly fromMs: number; toMs?: number }[] = [];
  readonly #sometimes = {
    'a write met only full servers': 0,
    'a write exceeded the size limit': 0,
  };

  constructor(schedule: AdminSchedule, context: WorkloadContext) {
    this.#schedule = schedule;
    this.#context = context;
    this.law = {
      name: 'Justified Refusals',
      sentence: 'A request beyond a limit is refused, and a refusal has a cause and no effect.',
      watch: () => ({
        sometimes: this.#sometimes,
        appliedIn: () => this.#sampleMemory(),
        faultsEnded: () => this.#restoreLimits(),
        isWaiting: () => this.#findLastingRefusal() !== undefined,
        allLeftAlone: () => this.#findLastingRefusal(),
        ended: (history) => this.#check(history as readonly KvOperation[]),
      }),
    };
  }

  /** Must be called whenever a process starts. */
  observe(port: CommandPort, processNumber: number): void {
    const memory = port.memory!;
    const [setMaxBytes, execute] = [memory.setMaxBytes.bind(memory), port.execute.bind(port)];
    memory.setMaxBytes = (bytes) => {
      setMaxBytes(bytes);
      this.#sampleMemory();
    };
    port.execute = (...args) => {
      this.#sampleMemory();
      execute(...args);
    };
    this.#memories.set(processNumber, memory);
    this.#sampleMemory();
  }

  #sampleMemory(): undefined {
    const { nowMs } = this.#context.clock;
    const memories = this.#runningMemories();
    const fullCount = memories.filter(isOverLimit).length;
    const latest = this.#partlyFullPeriods.at(-1);
    if (latest?.untilMs === Infinity) {
      if (fullCount === 0) latest.untilMs = nowMs;
    } else if (fullCount > 0) this.#partlyFullPeriods.push({ fromMs: nowMs, untilMs: Infinity });
    const period = this.#fullPeriods.at(-1);
    if (fullCount === 0 || fullCount < memories.length) {
      if (period !== undefined) period.toMs ??= nowMs;
    } else if (period === undefined || period.toMs !== undefined)
      this.#fullPeriods.push({ fromMs: nowMs });
  }

  #runningMemories(): DataMemory[] {
    return this.#context
      .processes()
      .flatMap(({ listeningIncarnation }, number) =>
        listeningIncarnation === undefined ? [] : this.#memories.get(number)!,
      );
  }

  /** Repeats the requests of the schedule that faults have kept from their process. */
  #restoreLimits(): void {
    for (const [number, { maxBytes, startupMaxBytes }] of this.#memories)
      if (maxBytes !== startupMaxBytes)
        sendOnNewConnection(this.#context, number, ['CONFIG', 'SET', 'maxmemory', '0'], () => {});
    this.#context.clock.schedule(500, () => this.#restoreLimits());
  }

  /** A server that stays cut off cannot learn that another has free memory again. */
  #findLastingRefusal(): string | undefined {
    const memories = this.#runningMemories();
    if (hasPermanentFault(this.#schedule) || memories.some(isOverLimit)) return undefined;
    const refusing = memories.find(({ isFull }) => isFull);
    return refusing && 'a process still refuses writes, although no server is full';
  }

  #check(history: readonly KvOperation[]): string | undefined {
    const setup = { ...this.#schedule, sites: sitesOf(this.#schedule) };
    const causes = new Causes(setup, this.#context.tracer.timeline.incidents);
    const accepted = history.filter(({ outcome }) => outcome !== 'notDone');
    const written = new Set(accepted.flatMap(({ input }) => tokenNamesIn(input!)));
    const reads = accepted.filter(({ commands }) => keysOf(commands).length > 0);
    const read = new Set(tokenNamesIn(JSON.stringify(reads.map(({ output }) => output))));
    for (const operation of history) {
      const { input, client, called, output, outcome } = operation;
      const text = () =>
        `${input} of client ${client} at ${called} ms got ${JSON.stringify(output)}`;
      const limit = this.#exceededLimitOf(operation);
      if (outcome === 'done' && limit !== undefined) return `${text()}, although ${limit}`;
      if (outcome !== 'notDone') continue;
      const trace = tokenNamesIn(input!).find((token) => read.has(token) && !written.has(token));
      if (trace !== undefined) return `${text()}, but a client has read ${trace}`;
      if (isError(output) && !this.#hasCause(operation, output.error, history, causes))
        return `${text()} without a cause`;
    }
    return undefined;
  }

  #exceededLimitOf({ commands, called, returned = Infinity }: KvOperation): string | undefined {
    const growing = bodyOf(commands).filter(([name]) => growingCommands.has(name!));
    if (growing.length === 0) return undefined;
    const values = growing.flat().filter((word) => tokenNamesIn(word).length > 0);
    if (byteLengthOf(values.join('')) > this.#commandBytesMax) {
      this.#sometimes['a write exceeded the size limit']++;
      return 'it is too large';
    }
    if (
      !this.#fullPeriods.some(({ fromMs, toMs = Infinity }) => fromMs < called && returned < toMs)
    )
      return undefined;
    this.#sometimes['a write met only full servers']++;
    return 'all servers were full';
  }

  get #commandBytesMax(): number {
    return this.#schedule.redisLimits?.commandBytesMax ?? Number.POSITIVE_INFINITY;
  }

  #hasCause(
    operation: KvOperation,
    error: string,
    history: readonly KvOperation[],
    causes: Causes,
  ): boolean {
    const { watches, returned, connection } = operation;
    const commands = [operation, ...watches].flatMap((item) => item.commands);
    const words = commands.flat().map((word) => kvCommands[word]?.script ?? word);
    const wasSent = (matches: (other: KvOperation) => boolean) =>
      history.some((other) => other.called <= returned! && matches(other));
    const isScript = ({ input }: KvOperation) => input!.includes('EVAL');
    const queuedBytes = queuedOverheadBytes * Math.max(0, operation.commands.length - 2);
    const isLarge =
      byteLengthOf(words.join('')) + wordOverheadBytes * words.length + queuedBytes >
      this.#commandBytesMax;
    const mayGrow = bodyOf(operation.commands).some(([name]) => !shrinkingCommands.has(name!));
    const isFull = mayGrow && causes.mayBeRemembered(this.#partlyFullPeriods, periodOf(operation));
    const isBusy = causes.mayBeRemembered(
      history.filter(isScript).map(periodOf),
      periodOf(operation),
    );
    if (/\bOOM /u.test(error)) return isFull;
    if (/\bBUSY /u.test(error)) return isBusy;
    if (error.includes('the command takes')) return isLarge;
    if (error.includes('previous errors')) return isFull || isBusy || isLarge;
    if (error.includes('because of a limit')) return isScript(operation);
    if (error.startsWith('MOVED '))
      return wasSent((other) => other.connection === connection && other.input === 'READONLY');
    if (!error.startsWith('CROSSSLOT ')) return true;
    return this.#schedule.groups.length > 1 && new Set(keysOf(commands).map(slotOfKey)).size > 1;
  }
}
