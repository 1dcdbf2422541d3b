/** Chooses how steps are evaluated, by the version of the semantics that a log uses. */
import { supports } from '../../../actors/capabilities.js';
import { currentSteps, type StepSemantics } from '../step/evaluation/stepSemantics.js';
import { legacySteps, level7Steps, level8Steps, level9Steps } from './legacy/legacySteps.js';

/** How an instance is adapted if its stored chart has no labels of actions. */
export const unlabelledSteps: StepSemantics = level8Steps;

const legacyByLevel: StepSemantics[] = [];

export function stepSemanticsOf(semanticsLevel: number): StepSemantics {
  if (supports(semanticsLevel, 'countedInvocations')) return currentSteps;
  if (supports(semanticsLevel, 'enteredStates')) return level9Steps;
  if (supports(semanticsLevel, 'invocationKeys')) return level8Steps;
  if (supports(semanticsLevel, 'loggedResults')) return level7Steps;
  return (legacyByLevel[semanticsLevel] ??= legacySteps(semanticsLevel));
}
