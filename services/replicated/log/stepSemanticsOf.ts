/** Chooses how steps are evaluated, by the version of the semantics that a log uses. */
import { supports } from '../../../actors/capabilities.js';
import { currentSteps, type StepSemantics } from '../step/evaluation/stepSemantics.js';
import { legacySteps, level7Steps } from './legacy/legacySteps.js';

const legacyByLevel: StepSemantics[] = [];

export function stepSemanticsOf(semanticsLevel: number): StepSemantics {
  if (supports(semanticsLevel, 'invocationKeys')) return currentSteps;
  if (supports(semanticsLevel, 'loggedResults')) return level7Steps;
  return (legacyByLevel[semanticsLevel] ??= legacySteps(semanticsLevel));
}
