import { describe, expect, it } from 'vitest';
import { stateText } from '../../testing/charts/formatState.js';
import { slow } from '../../testSupport/sampling.js';
import { charts, machineOf } from './charts.js';
import { differs, mutantsOf } from './mutate.js';

describe('the mutants of a chart', () => {
  const chart = charts[0]!;
  const mutants = mutantsOf(chart);

  it('are of every kind, and are all distinct', () => {
    expect(new Set(mutants.map(({ kind }) => kind)).size).toBe(6);
    const configs = mutants.map(({ machine }) => JSON.stringify(machine.config));
    expect(new Set(configs).size).toBe(mutants.length);
  });

  it('differ from it if a guard or a delay changes, while the chart itself does not', slow, () => {
    expect(differs(chart, machineOf(chart.root), stateText)).toBe(false);
    const changed = mutants.filter(({ kind }) => kind === 'guard' || kind === 'delay');
    expect(changed.filter(({ machine }) => differs(chart, machine, stateText))).toHaveLength(6);
  });
});
