/**
 * Checks that every mutant still applies to the code. A mutant whose target was renamed would
 * change nothing. These checks are fast, so `npm test` runs them for all mutants.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { server } from '../../../machines/server.js';
import { implementationsOf } from '../../../machines/xstate/xstateInternals.js';
import { job } from '../../../services/mapReduce/job/job.js';
import { mapReduceMutants } from '../../../services/mapReduce/testSupport/mapReduceMutants.fixture.js';
import { allMutants } from './allMutants.js';
import { type Mutant, withMutant } from './mutant.js';
import { applyTextChange } from './sourceReplacement.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** Returns an error line for each mutant for which `check` throws. */
function failuresOf(check: (mutant: Mutant) => void): string[] {
  return allMutants.flatMap((mutant) => {
    try {
      check(mutant);
      return [];
    } catch (error) {
      return `${mutant.id}: ${(error as Error).message}`;
    }
  });
}

/** Returns the guards, actions, delays and actors that `mutant` provides and `original` lacks. */
function unknownNames(mutant: AnyStateMachine, original: AnyStateMachine): string[] {
  return (['guards', 'actions', 'delays', 'actors'] as const).flatMap((kind) =>
    Object.keys(implementationsOf(mutant)[kind]).filter(
      (name) => !Object.hasOwn(implementationsOf(original)[kind], name),
    ),
  );
}

describe('every mutant', () => {
  it('has a unique id', () => {
    expect(new Set(allMutants.map(({ id }) => id)).size).toBe(allMutants.length);
  });

  it('changes only text that occurs exactly once in its file', () => {
    const failures = failuresOf(({ text = [] }) => {
      for (const file of new Set(text.map((change) => change.file))) {
        const changes = text.filter((change) => change.file === file);
        changes.reduce(applyTextChange, readFileSync(join(root, file), 'utf8'));
      }
    });
    expect(failures).toEqual([]);
  });

  it('replaces only a method that exists', () => {
    expect(failuresOf((mutant) => withMutant(mutant, () => {}))).toEqual([]);
  });

  it('provides only guards and actions that the server has', () => {
    const unknown = allMutants.flatMap(({ id, machine = server }) =>
      unknownNames(machine, server).map((name) => `${id}: ${name}`),
    );
    expect(unknown).toEqual([]);
  });

  it('names a unit test if it violates no invariant', () => {
    const untested = allMutants.filter(({ breaks, unitTest }) => !breaks.length && !unitTest);
    expect(untested.map(({ id }) => id)).toEqual([]);
  });

  it('names only a unit test that exists', () => {
    const stale = allMutants.filter(
      ({ unitTest }) => unitTest && !existsSync(join(root, unitTest)),
    );
    expect(stale.map(({ id, unitTest }) => `${id}: ${unitTest}`)).toEqual([]);
  });
});

describe('every MapReduce mutant', () => {
  it('provides only guards and actions that the job has', () => {
    const unknown = Object.entries(mapReduceMutants).flatMap(([bug, machine]) =>
      unknownNames(machine, job).map((name) => `${bug}: ${name}`),
    );
    expect(unknown).toEqual([]);
  });
});

describe('a stale mutant', () => {
  it('is detected if it replaces a missing method', () => {
    const part = { target: Map.prototype, method: 'renamed', wrap: () => () => {} };
    expect(() => withMutant({ part }, () => {})).toThrow('Map has no method renamed');
  });

  it('is detected if it provides an unknown guard', () => {
    const stale = server.provide({ guards: { renamed: () => true } } as never);
    expect(unknownNames(stale, server)).toEqual(['renamed']);
  });
});
