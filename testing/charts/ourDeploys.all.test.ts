/** A model-based test of the chart for deploys, against the rules as the manual states them. */
import { expect, it } from 'vitest';
import {
  type DeployEvent,
  type DeployFacts,
  deployMachine,
} from '../../services/replicated/leader/deploys/deployMachine.js';
import { testPaths } from './testPaths.js';

/** Only the leader has its code, which the instances fit, and no member has the active one. */
const alone: DeployFacts = {
  hasPolled: true,
  isInformed: true,
  hasMajority: false,
  hasSuccessor: false,
  mayHold: false,
  canCheck: true,
  hasResult: true,
  fits: true,
  isCurrent: true,
  hasFitted: true,
  lacksRoom: false,
  isReversible: true,
};

const cases: readonly (readonly [Partial<DeployFacts>, decision: string])[] = [
  [{ hasPolled: false }, 'polling'],
  [{ hasMajority: true, hasSuccessor: true, mayHold: true }, 'activating'],
  [{ hasMajority: true, isCurrent: false }, 'checking'],
  [{ hasSuccessor: true, mayHold: true }, 'handingOver'],
  [{ isInformed: false, mayHold: true }, 'polling'],
  [{ isInformed: false }, 'refusing'],
  [{ canCheck: false, hasResult: false, fits: false }, 'refusing'],
  [{ hasResult: false, fits: false }, 'checking'],
  [{ lacksRoom: true }, 'refusing'],
  [{ hasFitted: false }, 'checking'],
  [{ fits: false, hasFitted: false }, 'refusing'],
  [{ fits: false, hasSuccessor: true }, 'refusing'],
  [{ fits: false, hasMajority: true, isReversible: false }, 'activating'],
  [{ hasSuccessor: true }, 'activating'],
  [{ isReversible: false }, 'refusing'],
];
const decisions = new Map(cases.map(([facts, it]) => [JSON.stringify({ ...alone, ...facts }), it]));

it('the chart for deploys follows its rules on every transition', async () => {
  const coverage = await testPaths(deployMachine, {
    sut: () => {
      const expected = { role: 'following', standing: 'quiet', decision: 'polling' };
      return {
        send(event) {
          if (event.type === 'decide')
            expected.decision = decisions.get(JSON.stringify(event.facts))!;
          else if (event.type === 'deposed') expected.role = 'following';
          else if (event.type === 'replaced') expected.standing = 'superseded';
          else if (event.type === 'elected') {
            if (expected.role === 'following')
              expected.role = event.hasBefore ? 'staging' : 'leading';
          } else if (expected.standing !== 'superseded')
            expected.standing = event.type === 'blocked' ? 'warned' : 'quiet';
        },
        check: ({ value }) => expect(value).toEqual(expected),
      };
    },
    events: (): readonly DeployEvent[] => [
      ...[true, false].map((hasBefore) => ({ type: 'elected', hasBefore }) as const),
      ...(['deposed', 'blocked', 'activated', 'replaced'] as const).map((type) => ({ type })),
      ...cases.map(([facts]) => ({ type: 'decide', facts: { ...alone, ...facts } }) as const),
    ],
  });
  expect(coverage.untaken).toEqual([]);
});
