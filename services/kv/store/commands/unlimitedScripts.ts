/** Replays a script of an entry without limits: at once, and by the counts of release 0.3.0. */
import type { Reply } from '../../../platform/redis/protocol/reply.js';
import type { CompiledScript, ScriptInput } from '../../lua/engine.js';
import { loadEngine } from '../../lua/loadEngine.js';
import type { CommandContext, ScriptCaller } from './command.js';

/** The steps charged each time that a command pauses, which it does after about 256 elements. */
const stepsPerPause = 5_000;
/** The steps charged for starting the undo log, at a script's first write. */
const firstWriteSteps = 400;
const rollBackSteps = 500_000;

/** What these scripts share with those that have limits. */
interface SharedRules {
  readonly runSteps: number;
  readonly replyTooLong: Reply;
}

/** Runs a script, and rolls it back if it takes too many steps or its reply is too long. */
export function runWithoutLimits(
  compile: () => CompiledScript,
  input: ScriptInput,
  caller: ScriptCaller,
  context: CommandContext,
  { runSteps, replyTooLong }: SharedRules,
): Reply {
  try {
    const { reply, steps, isAborted } = loadEngine().runScript(compile(), input, {
      call: (command, chargeScript) => callCommand(caller, command, chargeScript),
      isPermitted: (command) => caller.isPermitted(command),
      random: () => context.random(),
    });
    context.scriptSteps += runSteps + steps;
    const isTooLong = reply.length > context.replyBytesMax;
    if (!isAborted && !isTooLong) return reply;
    caller.rollBack();
    if (caller.hasWritten) context.scriptSteps += rollBackSteps;
    return isTooLong ? replyTooLong : reply;
  } finally {
    caller.commit();
  }
}

function callCommand(
  caller: ScriptCaller,
  words: readonly string[],
  chargeScript: (steps: number) => void,
): Reply {
  const { hasWritten } = caller;
  const replyOrSteps = caller.call(words);
  if (caller.hasWritten !== hasWritten) chargeScript(firstWriteSteps);
  if (replyOrSteps instanceof Uint8Array) return replyOrSteps;
  for (let step = replyOrSteps.next(); ; step = replyOrSteps.next()) {
    if (step.done === true) return step.value;
    chargeScript(stepsPerPause);
  }
}
