/** Defines a scenario: a scripted test, ported from the MIT 6.824 labs. */

import type { Lab } from './lab.js';
import type { LabSettings } from './labSettings.js';

export interface Scenario<L extends Lab> extends LabSettings {
  run(lab: L): void;
}

/** Creates a scenario from its id (`row`), its name in the labs, its settings and its body. */
export function scenario<L extends Lab>(
  row: string,
  name: string,
  settings: Omit<LabSettings, 'row' | 'name'>,
  run: Scenario<L>['run'],
): Scenario<L> {
  return { row, name, ...settings, run };
}
