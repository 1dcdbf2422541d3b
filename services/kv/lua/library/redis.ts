/** The `redis` library, through which a script runs commands. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { sha1Hex } from '../../../../actors/basics/sha1.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { type Reply, replyType } from '../../../platform/redis/protocol/reply.js';
import { LuaError } from '../callStack.js';
import { allocate, charge, meter } from '../meter.js';
import { numberToString } from '../numbers.js';
import { toNumber, toText } from '../operators.js';
import { isPauseDue, runSteps } from '../pausing.js';
import { type Results, Table, type Value } from '../values.js';
import { library } from './builtin.js';
import { errorTable, type RespVersion, toValue, toValueInSteps } from './replies.js';

/**
 * A script's interface to the store. A command is a list of strings with one byte per character.
 */
export interface ScriptHost {
  /**
   * Runs a command, at once or in steps. Passes its cost to `charge`, which throws if the step
   * budget runs out.
   */
  call(command: readonly string[], charge: (steps: number) => void): Reply | Steps<Reply>;
  /** Whether the script's user may run a command. Returns undefined for an unknown command. */
  isPermitted(command: readonly string[]): boolean | undefined;
  /** Returns a number in [0, 1) that is the same on every server. */
  random(): number;
}

/** A script's connection to the store. */
export interface ScriptClient {
  readonly host: ScriptHost;
  version: RespVersion;
}

const callSteps = 80;
/** A reply up to this size is converted without a pause. */
const shortReplyBytesMax = 4_096;

function raise(message: string): never {
  throw new LuaError(errorTable(`ERR ${message}`));
}

/** Converts Lua arguments to a command, or returns an error table. Numbers keep full precision. */
function commandOf(args: readonly Value[]): string[] | Table {
  if (args.length === 0) {
    return errorTable('ERR Please specify at least one argument for this redis lib call');
  }
  const words: string[] = [];
  for (const arg of args) {
    const word = typeof arg === 'number' ? numberToString(arg, 17) : arg;
    if (typeof word !== 'string') {
      return errorTable('ERR Lua redis lib command arguments must be strings or integers');
    }
    allocate(word.length);
    charge(8 + (word.length >> 2));
    words.push(word);
  }
  return words;
}

function runCommand({ host, version }: ScriptClient, args: Value[], shouldRaise: boolean): Results {
  const command = commandOf(args);
  if (command instanceof Table) {
    if (shouldRaise) throw new LuaError(command);
    return command;
  }
  charge(callSteps);
  meter.hiddenStateUses++;
  const result = host.call(command, charge);
  if (result instanceof Uint8Array && result.length <= shortReplyBytesMax && !isPauseDue())
    return raiseIfError(result, toValue(version, result), shouldRaise);
  return runSteps(finishCommand(version, result, shouldRaise));
}

function* finishCommand(
  version: RespVersion,
  result: Reply | Steps<Reply>,
  shouldRaise: boolean,
): Steps<Value> {
  yield;
  const reply = result instanceof Uint8Array ? result : yield* result;
  return raiseIfError(reply, yield* toValueInSteps(version, reply), shouldRaise);
}

function raiseIfError(reply: Reply, value: Value, shouldRaise: boolean): Value {
  if (shouldRaise && reply[0] === replyType.error) throw new LuaError(value);
  return value;
}

const replyHelper = (convert: (text: string) => Table) => (args: Value[]) =>
  args.length === 1 && typeof args[0] === 'string'
    ? convert(args[0])
    : errorTable('ERR wrong number or type of arguments');

function sha1hex(args: Value[]): string {
  if (args.length !== 1) raise('wrong number of arguments');
  const text = toText(args[0]) ?? '';
  charge(300 + 2 * text.length);
  return sha1Hex(latin1Bytes(text));
}

/** Validates the arguments of `redis.log` but logs nothing, as every replay would log again. */
function log(args: Value[]): Results {
  if (args.length < 2) raise('redis.log() requires two arguments or more.');
  const level = toNumber(args[0]) ?? raise('First argument must be a number (log level).');
  return level > -1 && level < 4 ? [] : raise('Invalid debug level.');
}

/** Validates the argument of `redis.set_repl` and ignores it, as every write is replicated. */
function setRepl(args: Value[]): Results {
  if (args.length !== 1) raise('redis.set_repl() requires one argument.');
  if (((toNumber(args[0]) ?? 0) & ~3) === 0) return [];
  return raise('Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
}

/** Builds the `redis` table. `client` returns the running script's connection to the store. */
export const redisLibrary = (client: () => ScriptClient): Table =>
  library({
    LOG_DEBUG: 0,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: 3,
    // Scripts can read these version numbers, so changing them requires a new feature level.
    REDIS_VERSION: '7.4.0',
    REDIS_VERSION_NUM: 0x07_04_00,
    REPL_NONE: 0,
    REPL_AOF: 1,
    REPL_REPLICA: 2,
    REPL_SLAVE: 2,
    REPL_ALL: 3,
    acl_check_cmd(args) {
      const command = commandOf(args);
      if (command instanceof Table) throw new LuaError(command);
      charge(callSteps);
      const isPermitted = client().host.isPermitted(command);
      return isPermitted ?? raise('Invalid command passed to redis.acl_check_cmd()');
    },
    breakpoint: () => false,
    call: (args) => runCommand(client(), args, true),
    debug: () => [],
    error_reply: replyHelper((text) => errorTable(text.startsWith('-') ? text.slice(1) : text)),
    log,
    pcall: (args) => runCommand(client(), args, false),
    replicate_commands: () => true,
    set_repl: setRepl,
    setresp(args) {
      if (args.length !== 1) raise('redis.setresp() requires one argument.');
      const version = Math.trunc(toNumber(args[0]) ?? 0);
      if (version !== 2 && version !== 3) raise('RESP version must be 2 or 3.');
      client().version = version;
      return [];
    },
    sha1hex,
    status_reply: replyHelper((ok) => Table.of({ ok })),
  });
