/**
 * Turns the randomly generated requests of a schedule into command lines, by filling these
 * placeholders in the command templates ("forms") of `kvCommands.ts`:
 *
 * - `key`, `volatile`, `counter`: a key with a string, one that may expire, and one with a number.
 * - The names in `families`: a key with a collection or bitmap. `collection` stands for each type
 *   in use.
 * - `value`, `element`: a unique string or element, which may be large.
 * - `name`, `score`: one of a few fields or members, and a small number.
 * - `ttl`, `seconds`, `ms`: a time to live in ms, and the timeout of a blocking command.
 */
import type { GroupLoadItem } from '../../../sim/groups/groupsSchedule.js';
import type { ClusterFaults, DraftTime } from '../shards/clusterFaults.js';
import { backupRequest } from './kvBackups.js';
import { kvCommands } from './kvCommands.js';

export type Pipeline = readonly string[];

/** For each placeholder of a string key, the keys that may be substituted for it. */
export const keyPools: Readonly<Record<string, readonly string[]>> = {
  key: ['a', 'b', '{b}2', 'c', 'd', '{a}2'],
  // WATCH never uses these keys, since one could expire between the WATCH check and EXEC.
  volatile: ['t', '{b}t'],
  counter: ['n', '{a}n'],
};

/** Hash tags for collection keys. They hash to the slots of `keyPools`, which get migrated. */
const tags = ['a', 'b', 'c', 'd'];

const types = ['list', 'hash', 'set', 'zset', 'stream'] as const;

/**
 * The placeholders for keys of collections. Any command may change a key such as `list` or `hash`.
 * Only pushes, moves and pops change a `queue` or `priorityQueue`, and only RPUSH a `journal`.
 */
const families = [...types, 'volatileList', 'queue', 'priorityQueue', 'journal', 'bitmap'] as const;
type Family = (typeof families)[number];

/** The kind of commands on which a simulated run focuses. */
export type Theme = 'strings' | 'scripts' | 'collections' | 'listAppend' | 'queues';

/** For each theme, the sets of key placeholders. A run picks one of these sets. */
const familySets: Readonly<Record<Theme, readonly (readonly Family[])[]>> = {
  strings: [[]],
  scripts: [[], ['list'], ['list', 'hash']],
  collections: [
    ...types.map((type) => [type]),
    ['list', 'volatileList'],
    ['hash', 'zset', 'bitmap'],
    ['set', 'stream'],
  ],
  listAppend: [['journal']],
  queues: [['queue'], ['queue'], ['queue', 'priorityQueue'], ['priorityQueue', 'stream']],
};

export const clientCount = 6;
/** The first client number for blocking pops. Each client sends one pipeline, as it may hang. */
const firstConsumerId = 10;

/** The most padding bytes in all elements of a run together. The limit keeps the run fast. */
const elementBytesMax = 900_000;

const commandOf = (form: string) => kvCommands[form.split(' ')[0]!]!;
const isFamily = (word: string): word is Family => families.some((family) => family === word);
const isBlocking = (form: string) => commandOf(form).blocking !== undefined;
const isScript = (form: string) => commandOf(form).script !== undefined;
const addsElements = (form: string) => form.includes('element') && !isScript(form);
const isRead = (form: string) => !commandOf(form).isWrite;

const allForms = Object.entries(kvCommands).flatMap(([name, command]) =>
  command.forms.map((form) => `${name} ${form}`),
);

/** Returns the command templates whose collection placeholders are all in `chosen`. */
function formsUsingOnly(chosen: readonly Family[]): string[] {
  const chosenTypes = types.filter((type) => chosen.includes(type));
  return allForms
    .flatMap((form) =>
      form.includes('collection')
        ? chosenTypes.map((type) => form.replaceAll('collection', type))
        : form,
    )
    .filter((form) => form.split(' ').every((word) => !isFamily(word) || chosen.includes(word)));
}

export const stringForms: readonly string[] = formsUsingOnly([]).filter((form) => !isScript(form));

const groupForms = allForms.filter((form) => /^X(ACK|CLAIM|AUTOCLAIM|PENDING|TRIM) /u.test(form));
const firstDeliveryForms = ['XGROUP', 'XADD', 'XREADGROUP'].map(
  (name) => allForms.find((form) => form.startsWith(name))!,
);

/** The kinds of request. `watch` is a pair of requests: WATCH, and later a transaction. */
export const shapes = [
  ...(['pipeline', 'pipeline', 'pipeline', 'pipeline', 'reads', 'transaction', 'watch'] as const),
  ...(['KEYS *', 'SCAN', 'FLUSHALL', 'READONLY'] as const),
];
type Shape = (typeof shapes)[number] | 'consumer' | 'consumerGroup';

/** The command templates and request kinds of a run. Listing an item twice doubles its odds. */
interface RequestMix {
  readonly forms: readonly string[];
  readonly readForms: readonly string[];
  readonly watchForms: readonly string[];
  readonly shapes: readonly Shape[];
}

interface DraftRequest {
  readonly time: DraftTime;
  readonly client: number;
  /** The seed for the request's random choices. */
  readonly choices: number;
  /** The number of commands. */
  readonly length: number;
}

/** The random parameters that `kvSchedules.ts` generates for the requests of a run. */
interface WorkloadDraft {
  readonly theme: Theme;
  /** The seed for choosing the run's command templates and request kinds. */
  readonly choices: number;
  /** The templates of the string commands that the run may use. */
  readonly forms: readonly string[];
  readonly shapes: readonly Shape[];
  readonly keyCount: number;
  readonly fillerBytes: number;
  readonly elementBytes: number;
  readonly requests: readonly DraftRequest[];
}

export class LoadWriter {
  readonly #draft: WorkloadDraft;
  readonly #timeOf: ClusterFaults['timeOf'];
  readonly #requestMix: RequestMix;
  #randomState: number;
  #valueCount = 0;
  #largeCount = 0;
  #elementBytes = 0;
  #consumerCount = 0;

  constructor(draft: WorkloadDraft, timeOf: ClusterFaults['timeOf']) {
    this.#draft = draft;
    this.#timeOf = timeOf;
    this.#randomState = draft.choices;
    this.#requestMix = this.#chooseRequestMix();
  }

  write(): GroupLoadItem<Pipeline>[] {
    const items = this.#draft.requests.flatMap((request) => [
      ...this.#itemsOf(request),
      ...this.#backupsAt(request),
    ]);
    return this.#consumerCount === 0 ? items : [...items, this.#lastPushes()];
  }

  /** Pushes elements at the very end, so that blocked clients depend on being woken up. */
  #lastPushes(): GroupLoadItem<Pipeline> {
    const pushes = this.#requestMix.forms.filter(addsElements);
    const command = Array.from({ length: 6 }, () => this.#fill(this.#pick(pushes), []));
    const at = this.#timeOf({ moment: null, ms: Number.POSITIVE_INFINITY });
    return { at, client: firstConsumerId + this.#consumerCount, command };
  }

  #chooseRequestMix(): RequestMix {
    const { theme } = this.#draft;
    const chosen = this.#pick(familySets[theme]);
    const available = formsUsingOnly(chosen);
    const familyForms = available.filter((form) => form.split(' ').some(isFamily));
    const readForms = (chosen.length === 0 ? stringForms : familyForms).filter(isRead);
    const watched = chosen.find((family) => family !== 'volatileList') ?? 'key';
    const common = {
      readForms: readForms.filter((form) => !isBlocking(form)),
      watchForms: [`WATCH ${watched}`, `WATCH ${watched} ${watched}`],
    };
    // WATCH makes every snapshot bigger, so avoid it when large elements make snapshots frequent.
    const mayWatch = chosen.length === 0 || this.#draft.elementBytes === 0;
    const drawnShapes = this.#draft.shapes.filter((shape) => mayWatch || shape !== 'watch');
    const shapes: Shape[] = [...drawnShapes, 'pipeline', 'pipeline', 'reads'];
    if (chosen.includes('stream')) shapes.push('consumerGroup', 'consumerGroup');
    // The checks of list-append transactions and of deliveries do not apply after FLUSHALL.
    const harmless = shapes.filter((shape) => shape !== 'FLUSHALL');
    const addingForms = familyForms.filter(addsElements);
    const copies = familyForms.filter((form) => form.startsWith('COPY'));
    const sample = [...addingForms, ...copies, ...familyForms.filter(() => this.#below(3) > 0)];
    const forms = [...sample, ...familyForms.filter(isBlocking)];
    const consumers: Shape[] = forms.some(isBlocking) ? ['consumer'] : [];
    switch (theme) {
      case 'strings':
        return { ...common, shapes, forms: this.#draft.forms };
      case 'scripts': {
        const scripts = (chosen.length === 0 ? available : familyForms).filter(isScript);
        const others = chosen.length === 0 ? this.#draft.forms : sample;
        return { ...common, shapes, forms: [...scripts, ...scripts, ...others] };
      }
      case 'collections':
        return { ...common, shapes: [...shapes, ...consumers], forms };
      case 'listAppend': {
        const transactions = harmless.map((): Shape => 'transaction');
        return { ...common, shapes: [...harmless, ...transactions], forms: familyForms };
      }
      default:
        theme satisfies 'queues';
        return { ...common, shapes: [...harmless, ...harmless.flatMap(() => consumers)], forms };
    }
  }

  /** Sometimes starts a backup at a request's time, so that it meets the same faults and moves. */
  #backupsAt({ time, client }: DraftRequest): GroupLoadItem<Pipeline>[] {
    if (this.#below(12) > 0) return [];
    const abort = this.#below(5) === 0 && { abortAfterMs: this.#pick([2, 10, 30]) };
    return [{ at: this.#timeOf(time), client, command: [backupRequest], ...abort }];
  }

  #itemsOf(request: DraftRequest): GroupLoadItem<Pipeline>[] {
    const { time, client, length } = request;
    const { forms, readForms, watchForms, shapes } = this.#requestMix;
    this.#randomState = request.choices;
    const at = this.#timeOf(time);
    const item = (command: Pipeline, abortOdds = 20) => ({
      at,
      client,
      command,
      ...(this.#below(abortOdds) === 0 && { abortAfterMs: this.#pick([2, 10, 200]) }),
      ...(this.#below(8) === 0 && { stallMs: this.#pick([5, 30]) }),
    });
    const commands = (count: number, allowed = forms, timeoutsMs = [5, 20]) =>
      Array.from({ length: count }, () => this.#fill(this.#pick(allowed), timeoutsMs));
    const transaction = () => ['MULTI', ...commands(Math.min(length + 1, 4)), 'EXEC'].join('; ');
    const shape = this.#pick(shapes);
    switch (shape) {
      case 'pipeline':
        return [item(commands(length))];
      case 'reads':
        return [item(commands(length, readForms))];
      case 'transaction':
        return [item([...commands(this.#below(2)), transaction(), ...commands(this.#below(2))])];
      case 'watch': {
        const watch = item(commands(1, watchForms));
        return [watch, { at: at + this.#pick([0, 10, 40]), client, command: [transaction()] }];
      }
      case 'consumer': {
        const waits = commands(Math.min(length, 2), forms.filter(isBlocking), [0, 0, 0, 50, 500]);
        return [{ ...item(waits, 6), client: firstConsumerId + this.#consumerCount++ }];
      }
      case 'consumerGroup': {
        // Commands on one stream, which first give its group a pending entry.
        const key = this.#fill('stream', []);
        const drawn = Array.from({ length }, () => this.#pick(groupForms));
        const onKey = (form: string) => this.#fill(form.replace('stream', key), [5]);
        return [item([...firstDeliveryForms, ...drawn].map(onKey))];
      }
      case 'READONLY':
        // A cluster-aware connection lists only some keys, so a dedicated client sends READONLY.
        return [{ ...item([shape, ...commands(length)]), client: clientCount }];
      default:
        return [item([...commands(this.#below(2)), shape])];
    }
  }

  #fill(form: string, timeoutsMs: readonly number[]): string {
    const { keyCount, theme } = this.#draft;
    let tag: string | undefined;
    let suffix = '';
    const fillWord = (word: string): string => {
      if (isFamily(word)) {
        // Use few hash tags, since most multi-key collection commands need their keys in one group.
        const tagCount = theme === 'listAppend' ? keyCount : Math.ceil(keyCount / 2);
        const otherSuffix = suffix === '' ? '2' : '';
        suffix = this.#pick(tag === undefined ? ['', '', '2'] : [suffix, otherSuffix, otherSuffix]);
        if (tag === undefined || this.#below(3) === 0) tag = this.#pick(tags.slice(0, tagCount));
        return `{${tag}}${word}${suffix}`;
      }
      switch (word) {
        case 'ttl':
          return String(this.#pick([3, 10, 30, 100, 400]));
        case 'ms':
          return String(this.#pick(timeoutsMs));
        case 'seconds':
          return String(this.#pick(timeoutsMs) / 1_000);
        case 'name':
          return this.#pick(['x', 'y', 'z']);
        case 'score':
          return String(1 + this.#below(5));
        case 'value':
          return this.#token(this.#valueFillerBytes());
        case 'element':
          return this.#token(this.#elementFillerBytes());
        default:
          return this.#pick(keyPools[word]?.slice(0, keyCount) ?? [word]);
      }
    };
    return form.split(' ').map(fillWord).join(' ');
  }

  #token(fillerBytes: number): string {
    return `v${++this.#valueCount}.${fillerBytes > 0 ? `<${fillerBytes}>` : ''}`;
  }

  #valueFillerBytes(): number {
    const { fillerBytes } = this.#draft;
    return fillerBytes > 0 && this.#below(3) === 0 && ++this.#largeCount <= 5 ? fillerBytes : 0;
  }

  #elementFillerBytes(): number {
    const bytes = this.#draft.elementBytes;
    if (this.#below(3) === 0 || this.#elementBytes + bytes > elementBytesMax) return 0;
    this.#elementBytes += bytes;
    return bytes;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#below(items.length)]!;
  }

  /** Returns a pseudo-random integer in [0, `bound`), from a Lehmer generator. */
  #below(bound: number): number {
    this.#randomState = (this.#randomState * 48_271) % 2_147_483_647;
    return this.#randomState % bound;
  }
}
