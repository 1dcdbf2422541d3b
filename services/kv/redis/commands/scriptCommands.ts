/**
 * The front end's handling of long scripts: the BUSY error, SCRIPT KILL and their limit.
 *
 * A script is a committed log entry, so every server must run it to the same end. No client can
 * stop it earlier: a faster server may have finished it already. SCRIPT KILL therefore waits until
 * the script ends, at the latest at its limit of steps, and replies with the outcome.
 *
 * Only commands that would wait for the script get BUSY. Those on the keys of other groups, and
 * those that need no store, such as PING and INFO, still run.
 */

import type {
  PortOutcome,
  RunningScript,
  ScriptOutcome,
} from '../../../platform/redis/commandPort.js';
import { command, container, noKeys } from '../../../platform/redis/commands/command.js';
import { asyncSubcommand } from '../../../platform/redis/commands/raftchartCommands.js';
import { runsInStore } from '../../../platform/redis/protocol/commandInfo.js';
import { keyIndexes } from '../../../platform/redis/protocol/keyPositions.js';
import { keySlot } from '../../../platform/redis/protocol/keySlot.js';
import { errorReply, ok, type Reply } from '../../../platform/redis/protocol/reply.js';
import type { Request } from '../../../platform/redis/protocol/request.js';
import { argumentText } from '../../../platform/redis/protocol/request.js';
import type {
  ClientState,
  CommandHandler,
  RedisCommand,
  RedisSession,
} from '../../../platform/redis/session.js';
import {
  encodeScriptLimit,
  invalidScriptLimit,
  isScriptLimit,
} from '../../store/groupState/groupSettings.js';
import { slotsOf } from '../../store/slots.js';

const busy = errorReply(
  'BUSY Redis is busy running a script. Nothing was done; try again, or wait with SCRIPT KILL.',
);
const notBusy = errorReply('NOTBUSY No scripts in execution right now.');
const ranToItsEnd = errorReply('UNKILLABLE The script ran to its end, and its writes remain.');
const cannotWait = errorReply('ERR SCRIPT KILL cannot wait for a script inside a transaction');

/** Returns BUSY if a command would wait for a script that has passed `busy-reply-threshold`. */
export function busyErrorFor(
  definition: RedisCommand,
  request: Request,
  { client, frontEnd }: RedisSession,
): Reply | undefined {
  const scripts = frontEnd.port.runningScripts?.();
  if (scripts === undefined || scripts.length === 0) return undefined;
  const thresholdMs = frontEnd.settings.busyReplyThresholdMs;
  const isBusy = thresholdMs > 0 && mustWait(definition, request, client, scripts, thresholdMs);
  return isBusy ? busy : undefined;
}

/** A function of its own, so that a command allocates no closure while no script is running. */
function mustWait(
  definition: RedisCommand,
  request: Request,
  client: ClientState,
  scripts: readonly RunningScript[],
  thresholdMs: number,
): boolean {
  const overdue = scripts.filter((script) => script.elapsedMs() > thresholdMs);
  const slots = overdue.length === 0 ? undefined : storeSlotsOf(definition, request, client);
  if (slots === undefined) return false;
  // A command without keys may need any group.
  if (slots === 'all' || slots.length === 0) return true;
  return slots.some((slot) => overdue.some((script) => script.holdsUp(slot)));
}

/** Returns the slots of a command's keys, or undefined if it does not use the store. */
function storeSlotsOf(
  definition: RedisCommand,
  request: Request,
  { transaction, watchedKeys }: ClientState,
): readonly number[] | 'all' | undefined {
  if (definition.name === 'exec') {
    if (transaction === undefined) return undefined;
    // An aborted transaction has dropped its commands. As in Redis, its error names BUSY.
    if (transaction.isAborted) return 'all';
    if (transaction.isLocal && watchedKeys === undefined) return undefined;
    return slotsOf(transaction.encode(watchedKeys?.entries ?? []).command);
  }
  if (!runsInStore(definition)) return undefined;
  const { bytes, starts, ends } = request;
  return keyIndexes(definition.keys, request).map((at) => keySlot(bytes, starts[at], ends[at]));
}

const killScripts: CommandHandler = (_request, session) => {
  const scripts = session.frontEnd.port.runningScripts?.() ?? [];
  if (scripts.length === 0) return session.reply(notBusy);
  if (session.isInTransaction === true) return session.reply(cannotWait);
  const resume = session.suspend();
  const outcomes: ScriptOutcome[] = [];
  const onEnded = session.guard((outcome: ScriptOutcome) => {
    if (outcomes.push(outcome) < scripts.length) return;
    resume();
    if (outcomes.includes('completed')) session.reply(ranToItsEnd);
    else session.reply(outcomes.includes('unknown') ? notBusy : ok);
  });
  for (const script of scripts) script.whenEnded(onEnded);
};

export const scriptCommands: readonly RedisCommand[] = [
  container('script', -2, 'Manages the stored scripts.', [
    command(
      'script|kill',
      2,
      'noscript',
      noKeys,
      'Waits for the running script. Returns OK if a limit has rolled it back.',
      killScripts,
    ),
  ]),
];

/** Each group logs the limit, so a failed call can be repeated. */
const setScriptLimit: CommandHandler = (request, session) => {
  const { groupLogs } = session.frontEnd.port;
  if (groupLogs === undefined) return session.reply(errorReply('ERR this server runs no scripts'));
  const text = argumentText(request, 2);
  if (!/^\d+$/u.test(text) || !isScriptLimit(Number(text)))
    return session.reply(invalidScriptLimit);
  const resume = session.suspend();
  const pending = new Set(groupLogs.names());
  const failures: string[] = [];
  for (const group of groupLogs.names()) {
    const onOutcome = session.guard((outcome: PortOutcome) => {
      if (outcome.type !== 'done') failures.push(`${group}: ${outcome.reason}`);
      else if (outcome.value[0] !== ok[0]) failures.push(`${group}: it is not ready; try again`);
      pending.delete(group);
      if (pending.size > 0) return;
      resume();
      const error = `ERR not every group has confirmed the limit; ${failures.join('; ')}`;
      session.reply(failures.length === 0 ? ok : errorReply(error));
    });
    groupLogs.execute(group, encodeScriptLimit(Number(text)), onOutcome);
  }
};

/** RAFTCHART SCRIPT-LIMIT steps. */
export const scriptLimitCommand: RedisCommand = asyncSubcommand(
  'script-limit steps',
  3,
  'Sets the most steps of a script in all groups. 0 restores the default.',
  setScriptLimit,
);
