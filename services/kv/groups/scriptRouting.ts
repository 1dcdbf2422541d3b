/**
 * Makes the scripts of all groups look like one cache.
 *
 * Each group stores its own scripts, and they do not migrate with slots. A client cannot be asked
 * to repair that: ioredis does not recover from NOSCRIPT inside MULTI. So before an EVALSHA goes to
 * a group for the first time, this process finds the source in any group and loads it there. The
 * command waits meanwhile, and the shard router keeps later commands for its slots behind it.
 *
 * SCRIPT LOAD, EXISTS and FLUSH go to all groups.
 */
import type { Clock } from '../../../actors/time/clock.js';
import { FieldReader } from '../protocol/fields.js';
import { latin1, latin1Bytes } from '../protocol/latin1.js';
import { array, type Reply, replyType } from '../protocol/reply.js';
import { sha1Hex } from '../protocol/sha1.js';
import type { OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { nestedCommandReader, unlessMalformed } from '../store/commands/commandTraits.js';
import { noScript, scriptOpcode, shaLength } from '../store/commands/scriptCommands.js';
import {
  CommandReader,
  commandFromFields,
  commandHeaderBytes,
  encodeCommand,
  isContainer,
} from '../store/kvCommand.js';
import { slotsOf } from '../store/slots.js';
import type { GroupAccess } from './hostedGroup.js';
import { outcomeWithReply } from './slotRouter.js';

export interface ScriptRoutingOptions {
  /** The names of all groups. */
  readonly groups: () => readonly string[];
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
}

/** After this long, a group that has not answered counts as lacking the script, in ms. */
const searchTimeoutMs = 3_000;
const knownScriptsMax = 10_000;
const inlinedBytesMax = 8 * 1024 * 1024;

/** For each EVALSHA command, the EVAL command that does the same. */
const evalOpcodes: Readonly<Record<number, number>> = {
  [scriptOpcode.evalSha]: scriptOpcode.eval,
  [scriptOpcode.evalShaReadOnly]: scriptOpcode.evalReadOnly,
};
const none: readonly never[] = [];

export class ScriptRouting {
  readonly #options: ScriptRoutingOptions;
  /** For each group, the scripts that it is known to have. */
  readonly #known = new Map<string, Set<string>>();
  /** The callbacks that wait for a script to be loaded into a group, by group and SHA-1. */
  readonly #loading = new Map<string, (() => void)[]>();
  /** The sources of the commands in flight, which no group may have yet. */
  readonly #sourcesInFlight = new Set<{ readonly source: Uint8Array; sha?: string }>();
  /** The commands without keys that have not been sent. The shard router does not order them. */
  readonly #keyless: ((onSent: () => void) => void)[] = [];
  #isKeylessWaiting = false;

  constructor(options: ScriptRoutingOptions) {
    this.#options = options;
  }

  /** Notes the sources in a client's command until the returned callback has been called. */
  track(command: Uint8Array, done: OnOutcome): OnOutcome {
    const carriers = commandsIn(command, carriesSource);
    if (carriers.length === 0) return done;
    const items = carriers.map((carrier) => ({ source: scriptField(carrier) }));
    for (const item of items) this.#sourcesInFlight.add(item);
    return (outcome) => {
      for (const item of items) this.#sourcesInFlight.delete(item);
      done(outcome);
    };
  }

  /** Runs a command in a group, once the group has the scripts that the command names. */
  execute(group: string, command: Uint8Array, done: OnOutcome, onSent?: () => void): void {
    const { access } = this.#options;
    const shas = shasIn(command);
    if (shas.length === 0) {
      access(group).execute(command, done);
      return onSent?.();
    }
    const known = this.#knownIn(group);
    const missing = shas.filter((sha) => !known.has(sha));
    forEachThen(
      missing,
      (sha, loaded) => this.#load(group, sha, loaded),
      () => {
        access(group).execute(command, (outcome) => {
          // The group has flushed or evicted scripts.
          if (outcome.type === 'done' && hasNoScript(outcome.value)) known.clear();
          done(outcome);
        });
        onSent?.();
      },
    );
  }

  /**
   * Replaces each EVALSHA of a transaction by EVAL. The coordinator of a transaction across groups
   * may change, and the next one would not load the scripts.
   */
  inlineSources(transaction: Uint8Array, done: (transaction: Uint8Array) => void): void {
    const shas = isContainer(transaction[0]) ? shasIn(transaction) : none;
    if (shas.length === 0) return done(transaction);
    const sources = new Map<string, Uint8Array | undefined>();
    const find = (sha: string, found: () => void) =>
      this.#findSource(sha, (source) => {
        sources.set(sha, source);
        found();
      });
    forEachThen(shas, find, () => done(withSources(transaction, sources)));
  }

  /** Runs a command without keys in `group`, behind the earlier ones, or else in all groups. */
  executeWithoutKeys(group: string, command: Uint8Array, done: OnOutcome): void {
    this.#keyless.push((onSent) => {
      if (this.runInAllGroups('execute', command, done)) onSent();
      else this.execute(group, command, done, onSent);
    });
    this.#sendKeyless();
  }

  #sendKeyless(): void {
    while (!this.#isKeylessWaiting && this.#keyless.length > 0) {
      let hasReturned = false;
      this.#isKeylessWaiting = true;
      this.#keyless.shift()!(() => {
        this.#isKeylessWaiting = false;
        if (hasReturned) this.#sendKeyless();
      });
      hasReturned = true;
    }
  }

  /** Runs a SCRIPT command in all groups. Returns false for any other command. */
  runInAllGroups(kind: 'execute' | 'query', command: Uint8Array, done: OnOutcome): boolean {
    const opcode = command[0];
    const { load, exists, flush } = scriptOpcode;
    if (opcode !== load && opcode !== exists && opcode !== flush) return false;
    if (opcode === flush) this.#known.clear();
    const outcomes: PortOutcome[] = [];
    let isDone = false;
    const finish = (outcome: PortOutcome) => {
      if (!isDone) done(outcome.type === 'done' ? outcomeWithReply(outcome.value) : outcome);
      isDone = true;
    };
    const send = (group: string, answered: () => void) =>
      this.#options.access(group)[kind](command, (outcome) => {
        // One group is enough to keep a script.
        if (opcode === load && isSuccess(outcome)) finish(outcome);
        outcomes.push(outcome);
        answered();
      });
    forEachThen(this.#options.groups(), send, () => finish(mergeOutcomes(opcode, outcomes)));
    return true;
  }

  #knownIn(group: string): Set<string> {
    const known = this.#known.get(group) ?? new Set();
    if (known.size > knownScriptsMax) known.clear();
    this.#known.set(group, known);
    return known;
  }

  /** Loads a script into a group, if any group has it. */
  #load(group: string, sha: string, done: () => void): void {
    const key = `${sha} ${group}`;
    const waiting = this.#loading.get(key);
    if (waiting !== undefined) return void waiting.push(done);
    const callbacks = [done];
    this.#loading.set(key, callbacks);
    const finish = () => {
      this.#loading.delete(key);
      for (const callback of callbacks) callback();
    };
    const send = (source: Uint8Array, attemptsLeft: number): void => {
      const command = encodeCommand(scriptOpcode.load, 0, latin1Bytes('load'), source);
      this.#options.access(group).execute(command, (outcome) => {
        if (outcome.type !== 'done' && attemptsLeft > 1) return send(source, attemptsLeft - 1);
        if (isSuccess(outcome)) this.#knownIn(group).add(sha);
        finish();
      });
    };
    this.#findSource(sha, (source) => (source === undefined ? finish() : send(source, 2)));
  }

  #findSource(sha: string, done: (source: Uint8Array | undefined) => void): void {
    for (const item of this.#sourcesInFlight) {
      if ((item.sha ??= sha1Hex(item.source)) === sha) return done(item.source);
    }
    const { groups, access, clock } = this.#options;
    let isDone = false;
    const finish = (source?: Uint8Array) => {
      if (isDone) return;
      isDone = true;
      cancelTimeout();
      done(source);
    };
    const cancelTimeout = clock.schedule(searchTimeoutMs, () => finish());
    const query = encodeCommand(scriptOpcode.source, 0, latin1Bytes(sha));
    const search = (group: string, answered: () => void) =>
      access(group).query(query, (outcome) => {
        const reply = outcome.type === 'done' ? outcome.value : undefined;
        if (reply?.[0] === replyType.bulk) finish(reply.subarray(1));
        answered();
      });
    forEachThen(groups(), search, finish);
  }
}

/** Starts an action for each item, and calls `done` when all have ended. */
function forEachThen<T>(
  items: readonly T[],
  start: (item: T, done: () => void) => void,
  done: () => void,
): void {
  let pendingCount = items.length + 1;
  const onEnd = () => void (--pendingCount === 0 && done());
  for (const item of items) start(item, onEnd);
  onEnd();
}

const isSuccess = (outcome: PortOutcome): boolean =>
  outcome.type === 'done' && outcome.value[0] !== replyType.error;

function mergeOutcomes(opcode: number, outcomes: readonly PortOutcome[]): PortOutcome {
  const replies = outcomes.flatMap((item) =>
    item.type === 'done' && isSuccess(item) ? [item.value] : [],
  );
  if (opcode === scriptOpcode.exists && replies.length > 0) {
    const lists = replies.map(elementsOf);
    const isStored = (reply: Reply) => latin1(reply, 1) === '1';
    const merged = lists[0]!.map((no, i) => lists.map((list) => list[i]!).find(isStored) ?? no);
    return outcomeWithReply(array(merged));
  }
  const failure = outcomes.find((outcome) => !isSuccess(outcome));
  if (failure === undefined) return outcomes[0]!;
  const isPartial = replies.length > 0 || outcomes.some(({ type }) => type === 'unknown');
  return isPartial ? { type: 'unknown', reason: 'not all groups were reached' } : failure;
}

function elementsOf(reply: Reply): Reply[] {
  const elements: Reply[] = [];
  for (const reader = new FieldReader(reply, 1); reader.hasMore; ) elements.push(reader.field());
  return elements;
}

const noScriptText = latin1(noScript);

/** Whether the reply of a command, or one in that of a transaction or batch, is NOSCRIPT. */
function hasNoScript(reply: Reply, isNested = false): boolean {
  if (reply[0] !== replyType.array || isNested)
    return reply.length === noScript.length && latin1(reply) === noScriptText;
  return elementsOf(reply).some((element) => hasNoScript(element, true));
}

const namesSha = (opcode: number): boolean => evalOpcodes[opcode] !== undefined;
const carriesSource = (opcode: number): boolean =>
  opcode === scriptOpcode.eval ||
  opcode === scriptOpcode.evalReadOnly ||
  opcode === scriptOpcode.load;

/** Returns the command itself, or those of its transaction or batch, if their opcodes match. */
function commandsIn(
  command: Uint8Array,
  isMatch: (opcode: number) => boolean,
): readonly Uint8Array[] {
  if (!isContainer(command[0])) return isMatch(command[0]!) ? [command] : none;
  return unlessMalformed(none, () => {
    const found: Uint8Array[] = [];
    for (const reader = nestedCommandReader(command); reader.hasMore; ) {
      reader.next();
      if (isMatch(command[reader.start]!)) found.push(command.subarray(reader.start, reader.end));
    }
    return found as readonly Uint8Array[];
  });
}

/** Returns the source or the SHA-1 of a command. */
function scriptField(command: Uint8Array): Uint8Array {
  const reader = new CommandReader(command);
  if (reader.opcode === scriptOpcode.load) reader.next();
  return reader.field();
}

function shaOf(command: Uint8Array): string {
  const field = scriptField(command);
  return field.length === shaLength ? latin1(field).toLowerCase() : '';
}

function shasIn(command: Uint8Array): readonly string[] {
  const callers = commandsIn(command, namesSha);
  return callers.length === 0 ? none : [...new Set(callers.map(shaOf))].filter((sha) => sha !== '');
}

function withSources(
  transaction: Uint8Array,
  sources: ReadonlyMap<string, Uint8Array | undefined>,
): Uint8Array {
  const reader = nestedCommandReader(transaction);
  const watched = transaction.subarray(0, reader.offset);
  const commands: Uint8Array[] = [];
  const uses = new Set<string | undefined>();
  let bytesLeft = inlinedBytesMax;
  while (reader.hasMore) {
    const command = reader.field();
    const sha = namesSha(command[0]!) ? shaOf(command) : '';
    const source = sources.get(sha);
    // The first use in a slot stores the script in that slot's group.
    const use = source && `${sha} ${slotsOf(command)[0]}`;
    if (source === undefined || uses.has(use) || source.length > bytesLeft) {
      commands.push(command);
      continue;
    }
    uses.add(use);
    bytesLeft -= source.length;
    const fields = elementsOf(command.subarray(commandHeaderBytes - 1)).with(0, source);
    commands.push(commandFromFields(evalOpcodes[command[0]!]!, command[1]!, fields));
  }
  const body = commandFromFields(0, 0, commands).subarray(commandHeaderBytes);
  const joined = new Uint8Array(watched.length + body.length);
  joined.set(watched);
  joined.set(body, watched.length);
  return joined;
}
