/**
 * Asks: request and response over a link (`links.ts`), whose id is the return address.
 *
 * The asker sends one message of the kind `ask`, and waits in an actor as a parent does. The
 * receiver keeps no trace of the link. It handles the event like any message, and the same log
 * entry sends an `outcome` with the reply or the rejection (`applying/answers.ts`).
 *
 * Invariant: an ask gets exactly one answer, because the outbox delivers each message once, and
 * whatever consumes an ask answers it. An ask is never cancelled, returned or kept as a dead
 * letter. A waiting asker still handles events and asks, so asks cannot deadlock.
 */
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { linkDefinitionOf } from '../../../../machines/xstate/replicatedParts.js';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import { childLogicsOf } from '../../model/packing/childLogic.js';
import { Rejection } from '../../model/rejection.js';
import type { Message } from '../../model/state/instance.js';

/** The computed arguments of `ask`. */
export interface Question {
  readonly key: string;
  readonly event: AnyEventObject;
}

const questions = new WeakSet<object>();

/** The `input` that the user has written, by the function that takes its place. */
const writtenInputs = new WeakMap<object, unknown>();

/**
 * Makes the question the `input` of each invocation of `ask`, because XState shows the context and
 * the event only to that function. Changes `copy` in place, so it must be a private one.
 */
export function computeQuestionsOf(copy: AnyStateMachine, original: AnyStateMachine): void {
  for (const definition of statesIn(copy.root).flatMap(({ invoke }) => invoke)) {
    const logic = childLogicsOf(original).get(definition.src as string);
    const { question } = linkDefinitionOf(logic) ?? {};
    if (question === undefined) continue;
    const input = (args: unknown): object => {
      const valueOf = (it: unknown): unknown => (typeof it === 'function' ? it(args) : it);
      const computed = { key: valueOf(question.key), event: valueOf(question.event) };
      questions.add(computed);
      return computed;
    };
    writtenInputs.set(input, definition.input);
    Object.assign(definition, { input });
  }
}

/** Returns the `input` of an invocation as its chart has it. */
export function writtenInputOf(input: unknown): unknown {
  return writtenInputs.has(input as object) ? writtenInputs.get(input as object) : input;
}

/** Returns the question of an actor of `ask`. Throws if the actor cannot ask. */
export function questionOf(machine: string, input: unknown, isSupported: boolean): Question {
  if (!isSupported) throw new Rejection('unsupported', `ask('${machine}') needs feature level 10`);
  if (questions.has(input as object)) return input as Question;
  throw new Rejection('invalid', `ask('${machine}') cannot be spawned; invoke it in a state`);
}

export function isAsk({ link }: Pick<Message, 'link'>): boolean {
  return link?.kind === 'ask';
}
