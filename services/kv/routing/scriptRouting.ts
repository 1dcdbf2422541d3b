/**
 * Makes the scripts of all groups look like one cache.
 *
 * Each group stores its own scripts, and they do not migrate with slots. A client cannot be asked
 * to repair that: ioredis does not recover from NOSCRIPT inside MULTI. So before an EVALSHA goes to
 * a group for the first time, this process finds the source in any group and loads it there. The
 * command waits meanwhile, and the shard router keeps later commands for its slots behind it.
 *
 * A transaction may also use a source that a client of this process has sent, so it survives the
 * removal of the only group that had the script. SCRIPT LOAD, EXISTS and FLUSH go to all groups.
 */

import { sha1Hex } from '../../../actors/basics/sha1.js';
import type { OnOutcome, PortOutcome } from '../../platform/redis/commandPort.js';
import {
  CommandReader,
  commandFromFields,
  commandHeaderBytes,
  encodeCommand,
} from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { array, type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import { nestedCommandReader, unlessMalformed } from '../store/commands/commandTraits.js';
import { noScript, scriptOpcode, shaLength } from '../store/commands/scriptCommands.js';
import { sourceBytesMax } from '../store/groupState/scriptSources.js';
import { isContainer, operation } from '../store/kvCommand.js';
import { slotsOf } from '../store/slots.js';
import type { RoutingEnvironment } from './routingSupervisor.js';
import { outcomeWithReply } from './slotRouter.js';

export interface ScriptRoutingOptions extends RoutingEnvironment {
  readonly groups: () => readonly string[];
  readonly sent: SentScripts;
}

/** Timeout for finding a script's source in the groups, in ms. */
const searchTimeoutMs = 3_000;
const knownScriptsMax = 10_000;
const sentBytesMax = 8 * 1024 * 1024;
const sentOverheadBytes = 512;
const inlinedBytesMax = 8 * 1024 * 1024;

/** For each EVALSHA command, the EVAL command that does the same. */
const evalOpcodes: Readonly<Record<number, number>> = {
  [scriptOpcode.evalSha]: scriptOpcode.eval,
  [scriptOpcode.evalShaReadOnly]: scriptOpcode.evalReadOnly,
};
/** The outcome if a script cannot be fetched. Running without it could apply half an EXEC. */
const unreachableOutcome: PortOutcome = { type: 'notDone', reason: 'a script could not be loaded' };
const noItems: readonly never[] = [];

/** Whether a command's result depends on the scripts of every group. */
export function coversAllScripts(command: Uint8Array): boolean {
  return command[0] === scriptOpcode.flush || command[0] === scriptOpcode.exists;
}

/** The script sources that the clients of this process have sent most recently. */
export class SentScripts {
  readonly #bySha = new Map<string, { readonly source: Uint8Array; inFlightCount: number }>();
  #byteCount = 0;

  /** Remembers the script sources in a command. Returns a wrapper to call in place of `done`. */
  track(command: Uint8Array, done: OnOutcome): OnOutcome {
    if (command[0] === scriptOpcode.flush) this.#shrinkTo(0);
    const sourceCommands = commandsIn(command, carriesSource);
    if (sourceCommands.length === 0) return done;
    const sources = sourceCommands
      .map(scriptField)
      .filter(({ length }) => length <= sourceBytesMax);
    const items = sources.map((source) => {
      const sha = sha1Hex(source);
      const item = this.#bySha.get(sha) ?? { source: new Uint8Array(source), inFlightCount: 0 };
      if (!this.#bySha.delete(sha)) this.#byteCount += source.length + sentOverheadBytes;
      this.#bySha.set(sha, item);
      item.inFlightCount++;
      return item;
    });
    this.#shrinkTo(sentBytesMax);
    return (outcome) => {
      for (const item of items) item.inFlightCount--;
      done(outcome);
    };
  }

  /**
   * Returns a cached script source. Unless `mayBeStale` is set, it does so only while a command
   * with that source is in flight. Otherwise another process could have flushed the script.
   */
  get(sha: string, mayBeStale: boolean): Uint8Array | undefined {
    const item = this.#bySha.get(sha);
    return item && (mayBeStale || item.inFlightCount > 0) ? item.source : undefined;
  }

  #shrinkTo(bytesMax: number): void {
    for (const [sha, { source }] of this.#bySha) {
      if (this.#byteCount <= bytesMax) break;
      this.#bySha.delete(sha);
      this.#byteCount -= source.length + sentOverheadBytes;
    }
  }
}

/**
 * The result of looking up a script: its source, `absent` if no group has it, or `unreachable` if
 * some group did not respond.
 */
type SourceLookup = Uint8Array | 'absent' | 'unreachable';
/** The result of loading a script into a group. `failed` means that this group is unavailable. */
type LoadResult = SourceLookup | 'failed';

export class ScriptRouting {
  readonly #options: ScriptRoutingOptions;
  /** For each group, the SHA-1s of the scripts that the group is known to have. */
  readonly #knownShas = new Map<string, Set<string>>();
  /** The callbacks that wait for a script to be loaded into a group, by group and SHA-1. */
  readonly #loadCallbacks = new Map<string, ((loaded: LoadResult) => void)[]>();
  /** Unsent commands without keys. They queue here, as the shard router does not order them. */
  readonly #keylessQueue: ((onSent: () => void) => void)[] = [];
  #isKeylessWaiting = false;

  constructor(options: ScriptRoutingOptions) {
    this.#options = options;
  }

  /**
   * Runs a command in a group, once the group has the scripts that the command names. Returns
   * false, and does nothing, if it names none.
   */
  tryExecute(group: string, command: Uint8Array, done: OnOutcome, onSent?: () => void): boolean {
    const shas = shasIn(command);
    if (shas.length > 0) this.#loadAndExecute(group, command, shas, done, onSent);
    return shas.length > 0;
  }

  #loadAndExecute(
    group: string,
    command: Uint8Array,
    shas: readonly string[],
    done: OnOutcome,
    onSent?: () => void,
  ): void {
    const { access } = this.#options;
    const knownShas = this.#knownShasOf(group);
    const isTransaction = command[0] === operation.transaction;
    let mayRun = true;
    const load = (sha: string, next: () => void) =>
      this.#load(group, sha, isTransaction, (loaded) => {
        // Give up if the load failed, or the command would block its slots for another timeout.
        if (loaded === 'failed' || (loaded === 'unreachable' && isTransaction)) mayRun = false;
        next();
      });
    const onOutcome: OnOutcome = (outcome) => {
      // NOSCRIPT means that the group has flushed or evicted scripts, so forget which ones it has.
      if (outcome.type === 'done' && hasNoScript(outcome.value)) knownShas.clear();
      done(outcome);
    };
    const missingShas = shas.filter((sha) => !knownShas.has(sha));
    forEachConcurrently(missingShas, load, () => {
      if (mayRun) access(group).execute(command, onOutcome);
      else done(unreachableOutcome);
      onSent?.();
    });
  }

  /**
   * Passes a cross-group command to `run`, with EVAL in place of EVALSHA. A transaction's
   * coordinator may change, and the new coordinator would not load the scripts.
   */
  withSources(command: Uint8Array, run: (command: Uint8Array) => void, fail: OnOutcome): void {
    const shas = isContainer(command[0]) ? shasIn(command) : noItems;
    if (shas.length === 0) return run(command);
    const sources = new Map<string, SourceLookup>();
    const find = (sha: string, next: () => void) =>
      this.#findSource(sha, true, (found) => {
        sources.set(sha, found);
        next();
      });
    forEachConcurrently(shas, find, () => {
      if ([...sources.values()].includes('unreachable')) fail(unreachableOutcome);
      else run(inlineSources(command, sources));
    });
  }

  /** Runs keyless commands in order. SCRIPT goes to all groups, and other commands to `group`. */
  executeWithoutKeys(group: string, command: Uint8Array, done: OnOutcome): void {
    this.#keylessQueue.push((onSent) => {
      if (this.runInAllGroups('execute', command, done)) return onSent();
      if (this.tryExecute(group, command, done, onSent)) return;
      this.#options.access(group).execute(command, done);
      onSent();
    });
    this.#sendKeyless();
  }

  #sendKeyless(): void {
    while (!this.#isKeylessWaiting && this.#keylessQueue.length > 0) {
      let hasReturned = false;
      this.#isKeylessWaiting = true;
      this.#keylessQueue.shift()!(() => {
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
    if (opcode === flush) this.#knownShas.clear();
    const outcomes: PortOutcome[] = [];
    let isDone = false;
    const finish = (outcome: PortOutcome) => {
      if (!isDone) done(outcome.type === 'done' ? outcomeWithReply(outcome.value) : outcome);
      isDone = true;
    };
    const send = (group: string, onResponse: () => void) =>
      this.#options.access(group)[kind](command, (outcome) => {
        // SCRIPT LOAD succeeds as soon as one group has stored the script.
        if (opcode === load && isSuccess(outcome)) finish(outcome);
        outcomes.push(outcome);
        onResponse();
      });
    forEachConcurrently(this.#options.groups(), send, () =>
      finish(mergeOutcomes(opcode, outcomes)),
    );
    return true;
  }

  #knownShasOf(group: string): Set<string> {
    const knownShas = this.#knownShas.get(group) ?? new Set();
    if (knownShas.size > knownScriptsMax) knownShas.clear();
    this.#knownShas.set(group, knownShas);
    return knownShas;
  }

  /** Loads a script into a group, if any group has it. */
  #load(group: string, sha: string, mayBeStale: boolean, done: (loaded: LoadResult) => void): void {
    const key = `${sha} ${mayBeStale} ${group}`;
    const waiting = this.#loadCallbacks.get(key);
    if (waiting !== undefined) return void waiting.push(done);
    const callbacks = [done];
    this.#loadCallbacks.set(key, callbacks);
    const finish = (loaded: LoadResult) => {
      this.#loadCallbacks.delete(key);
      for (const callback of callbacks) callback(loaded);
    };
    const send = (source: Uint8Array, mayRetry: boolean): void => {
      const command = encodeCommand(scriptOpcode.load, 0, latin1Bytes('load'), source);
      this.#options.access(group).execute(command, (outcome) => {
        if (outcome.type === 'unknown' && mayRetry) return send(source, false);
        if (isSuccess(outcome)) this.#knownShasOf(group).add(sha);
        finish(outcome.type === 'done' ? source : 'failed');
      });
    };
    this.#findSource(sha, mayBeStale, (found) =>
      typeof found === 'string' ? finish(found) : send(found, true),
    );
  }

  #findSource(sha: string, mayBeStale: boolean, done: (found: SourceLookup) => void): void {
    const { groups, access, sent, clock } = this.#options;
    const source = sent.get(sha, mayBeStale);
    if (source !== undefined) return done(source);
    let isDone = false;
    let haveAllAnswered = true;
    const finish = (found: SourceLookup) => {
      if (isDone) return;
      isDone = true;
      cancelTimeout();
      done(found);
    };
    const cancelTimeout = clock.schedule(searchTimeoutMs, () => finish('unreachable'));
    const query = encodeCommand(scriptOpcode.source, 0, latin1Bytes(sha));
    const search = (group: string, next: () => void) =>
      access(group).query(query, (outcome) => {
        if (outcome.type !== 'done') haveAllAnswered = false;
        else if (outcome.value[0] === replyType.bulk) finish(outcome.value.subarray(1));
        next();
      });
    forEachConcurrently(groups(), search, () => finish(haveAllAnswered ? 'absent' : 'unreachable'));
  }
}

function forEachConcurrently<T>(
  items: readonly T[],
  start: (item: T, done: () => void) => void,
  done: () => void,
): void {
  let pendingCount = items.length + 1;
  const onEnd = () => {
    if (--pendingCount === 0) done();
  };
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
  for (const reader = new FieldReader(reply, 1); reader.hasMore;) elements.push(reader.field());
  return elements;
}

const noScriptText = latin1(noScript);

/** Whether a reply is NOSCRIPT, or is a transaction's or batch's reply that contains NOSCRIPT. */
function hasNoScript(reply: Reply, isNested = false): boolean {
  if (reply[0] !== replyType.array || isNested)
    return reply.length === noScript.length && latin1(reply) === noScriptText;
  return elementsOf(reply).some((element) => hasNoScript(element, true));
}

const isEvalSha = (opcode: number): boolean => evalOpcodes[opcode] !== undefined;
const carriesSource = (opcode: number): boolean =>
  opcode === scriptOpcode.eval ||
  opcode === scriptOpcode.evalReadOnly ||
  opcode === scriptOpcode.load;

/** Returns the commands with a matching opcode: `command` itself, or those nested in it. */
function commandsIn(
  command: Uint8Array,
  isMatch: (opcode: number) => boolean,
): readonly Uint8Array[] {
  if (!isContainer(command[0])) return isMatch(command[0]!) ? [command] : noItems;
  return unlessMalformed(noItems, () => {
    const found: Uint8Array[] = [];
    for (const reader = nestedCommandReader(command); reader.hasMore;) {
      reader.next();
      if (isMatch(command[reader.start]!)) found.push(command.subarray(reader.start, reader.end));
    }
    return found as readonly Uint8Array[];
  });
}

/** Returns the script argument of a command: the script's source or its SHA-1. */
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
  const evalShaCommands = commandsIn(command, isEvalSha);
  return evalShaCommands.length === 0
    ? noItems
    : [...new Set(evalShaCommands.map(shaOf))].filter((sha) => sha !== '');
}

function inlineSources(
  transaction: Uint8Array,
  sources: ReadonlyMap<string, SourceLookup>,
): Uint8Array {
  const reader = nestedCommandReader(transaction);
  const watched = transaction.subarray(0, reader.offset);
  const commands: Uint8Array[] = [];
  const inlinedKeys = new Set<string | undefined>();
  let bytesLeft = inlinedBytesMax;
  while (reader.hasMore) {
    const command = reader.field();
    const sha = isEvalSha(command[0]!) ? shaOf(command) : '';
    const found = sources.get(sha);
    const source = found instanceof Uint8Array ? found : undefined;
    // Inline the source only once per slot. That EVAL stores the script in the slot's group.
    const inlinedKey = source && `${sha} ${slotsOf(command)[0]}`;
    if (source === undefined || inlinedKeys.has(inlinedKey) || source.length > bytesLeft) {
      commands.push(command);
      continue;
    }
    inlinedKeys.add(inlinedKey);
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
