/** Chooses how steps are evaluated, by the version of the semantics that a log uses. */
import { supports } from '../../../actors/capabilities.js';
import { currentSteps, type StepSemantics } from '../step/evaluation/stepSemantics.js';
import { legacySteps, level7Steps } from './legacy/legacySteps.js';

const legacyByRules: StepSemantics[] = [];

export function stepSemanticsOf(rules: number): StepSemantics {
  if (supports(rules, 'invocationKeys')) return currentSteps;
  if (supports(rules, 'loggedResults')) return level7Steps;
  return (legacyByRules[rules] ??= legacySteps(rules));
}
