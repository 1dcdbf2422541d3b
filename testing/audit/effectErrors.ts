/** Looks for errors of the actions and callbacks that a model skips, with a dry run of each. */
import type { BoundAction } from '../../machines/xstateInternals.js';
import { messageOf } from '../formatState.js';
import { argumentUsesOf } from '../model/argumentUses.js';
import { textOf } from './builtIns.js';
import { DryRun } from './dryRun.js';
import { valueAt } from './hiddenEffects.js';
import type { Closures } from './nodeClosures.js';
import { OutsideReads } from './outsideReads.js';

export class EffectErrors {
  readonly #closures: Closures;
  readonly #dryRun: DryRun;
  /** The actions whose outside variables have been declared unknown. */
  readonly #retried = new WeakSet<object>();

  constructor(closures: Closures) {
    this.#closures = closures;
    this.#dryRun = new DryRun(closures, 'quiet');
  }

  /** Returns whether an action is sure to return. Throws its error, if the run shows one. */
  actionReturns(action: BoundAction, hasUnknownPayload: boolean): boolean {
    const { exec, info, params } = action;
    if (exec === undefined || /^async\b/u.test(textOf(exec))) return true;
    const dryRun = this.#dryRun;
    const { context, event, self } = Object(info);
    const run = (): void => {
      const args = {
        context: dryRun.copy(context),
        event: hasUnknownPayload ? dryRun.withAnyPayload(dryRun.copy(event)) : dryRun.copy(event),
        self: dryRun.withAnyPayload({ id: self?.id, sessionId: self?.sessionId }),
        system: dryRun.placeholder,
      };
      dryRun.copy<any>(exec)(args, dryRun.copy(params));
    };
    try {
      return dryRun.runEffect(run, (error) => comesFromContext(action, messageOf(error)));
    } catch (error) {
      if (this.#retried.has(exec)) throw error;
      this.#retried.add(exec);
      // Actions run in the order of the search, so outside state may be that of another path.
      const reads = new OutsideReads(this.#closures, { entersPackages: false });
      reads.add(exec);
      // The arguments of an enclosing `enqueueActions` belong to this path.
      const known = hasUnknownPayload ? /^context\b/u : /^(?:context|event)\b/u;
      for (const [name, doubt] of reads.doubts)
        if ((doubt === 'variable' || doubt === 'object') && !known.test(name))
          dryRun.unknownNames.add(name.split('.')[0]!);
      return this.actionReturns(action, hasUnknownPayload);
    }
  }

  /** Whether the body of a callback actor, its listeners and its cleanup are sure to return. */
  callbackReturns(body: unknown, input: unknown): boolean {
    const dryRun = this.#dryRun;
    const { placeholder } = dryRun;
    const run = (): void => {
      const cleanup = dryRun.copy<any>(body)({
        input: dryRun.copy(input),
        self: placeholder,
        system: placeholder,
        receive: (listener: (event: unknown) => void) => listener(placeholder),
        sendBack() {},
        emit() {},
      });
      cleanup?.();
    };
    try {
      return dryRun.runEffect(run);
    } catch {
      return false;
    }
  }
}

/** Whether an error is about a member that the action uses, and that the context lacks. */
function comesFromContext({ exec, info }: BoundAction, message: string): boolean {
  return argumentUsesOf(exec!).some(({ path, name }) => {
    if (path[1] !== 'context') return false;
    return (name === undefined ? path : [...path, name]).some((key, index) => {
      const holder: any = valueAt([info], path.slice(0, index));
      return holder === undefined || holder === null
        ? message.endsWith(`of ${holder} (reading '${key}')`)
        : message.endsWith(`${path[index - 1]}.${key} is not a function`) &&
            !(key in Object(holder));
    });
  });
}
