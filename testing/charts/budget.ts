/**
 * Selects the most valuable tests within a budget of steps (budgeted maximum coverage).
 *
 * Each test has features, such as the transitions that it takes. The selection greedily takes the
 * tests with the most new weight for each step. It covers the transitions before anything else.
 */
import type { ModelPath } from './explore.js';
import { keyText } from './formatState.js';
import { timedSendsMax } from './timedPaths.js';

export type PathKind = 'shortest' | 'boundary' | 'late result' | 'separating' | 'pair' | 'slow';

/** A path, and why it is tested. Time passes between the events of a `slow` one. */
export interface TestCase {
  readonly path: ModelPath;
  readonly kind: PathKind;
}

type Features = ReadonlyMap<string, number>;

/** Returns the most steps that a test takes: the start of a system, and each call of `send`. */
export function costOf({ path: { steps }, kind }: TestCase): number {
  return 1 + (kind === 'slow' ? timedSendsMax(steps.length) : steps.length);
}

/** Each round accepts the tests that gain at least this share of what the best one gains. */
const acceptedShare = 0.8;

/** Returns the selected tests in their original order. */
export function withinBudget(cases: readonly TestCase[], stepsMax: number): readonly TestCase[] {
  if (cases.reduce((sum, testCase) => sum + costOf(testCase), 0) <= stepsMax) return cases;
  const selected = new Set<TestCase>();
  let stepsLeft = stepsMax;
  const take = (testCase: TestCase): void => {
    selected.add(testCase);
    stepsLeft -= costOf(testCase);
  };
  const fits = (testCase: TestCase) => !selected.has(testCase) && costOf(testCase) <= stepsLeft;
  for (const featuresOf of [transitionsOf, behavioursOf]) {
    const covered = new Set([...selected].flatMap((testCase) => [...featuresOf(testCase).keys()]));
    let open = cases
      .filter(fits)
      .map((testCase) => ({ testCase, features: featuresOf(testCase), gain: 0 }));
    const updateGain = (candidate: (typeof open)[number]): number => {
      let sum = 0;
      for (const [name, weight] of candidate.features) if (!covered.has(name)) sum += weight;
      return (candidate.gain = fits(candidate.testCase) ? sum / costOf(candidate.testCase) : 0);
    };
    for (;;) {
      open = open.filter((candidate) => updateGain(candidate) > 0).sort((a, b) => b.gain - a.gain);
      if (open.length === 0) break;
      const gainMin = acceptedShare * open[0]!.gain;
      for (const candidate of open) {
        if (candidate.gain < gainMin || updateGain(candidate) < gainMin) continue;
        take(candidate.testCase);
        for (const name of candidate.features.keys()) covered.add(name);
      }
    }
  }
  for (const testCase of cases) if (fits(testCase)) take(testCase);
  return cases.filter((testCase) => selected.has(testCase));
}

function transitionsOf({ path: { initial, steps }, kind }: TestCase): Features {
  // Waits can lead a slow test off its path.
  const names = kind === 'slow' ? [] : [initial, ...steps].flatMap(({ lines }) => lines);
  return new Map(names.map((name) => [name, 1]));
}

/** A feature weighs more if fewer other tests would find the faults that it finds. */
function behavioursOf({ path: { initial, steps }, kind }: TestCase): Features {
  const features = new Map<string, number>();
  for (const [index, { event, lines, isTimer }] of steps.entries()) {
    const before = steps[index - 1] ?? initial;
    const effect = lines.join() || event.type;
    if (kind === 'slow') {
      for (const timer of lines.length > 0 ? before.clock.timers : [])
        features.set(`${effect} during ${timer.event.type}`, isTimer === true ? 100 : 20);
      continue;
    }
    features.set(`${effect} in ${JSON.stringify(before.snapshot.value)}`, 10);
    features.set(`${effect} by ${keyText(event)}`, 10);
    features.set(`${effect} after ${before.lines.join()}`, 1);
    if (index === steps.length - 1 && (kind === 'boundary' || kind === 'late result'))
      features.set(`${kind} ${effect}`, 30);
  }
  return features;
}
