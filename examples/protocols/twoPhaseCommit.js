/**
 * Two-phase commit with presumed abort.
 *
 * The bug: a participant that has voted yes aborts when the decision is late. The coordinator may
 * have committed by then, so a prepared participant can only keep asking.
 */
import { assign, createMachine, emit } from 'xstate';

const participants = ['p1', 'p2', 'p3'];
const send = (to, type) => emit({ type: 'send', to, message: { type } });
const reply = (type) => emit(({ event }) => ({ type: 'send', to: event.from, message: { type } }));
const wasIn = (state, target = state) => ({
  guard: ({ context }) => context.saved === state,
  target,
});

const coordinator = createMachine({
  context: ({ input }) => ({ saved: input.saved, votes: [] }),
  initial: 'starting',
  states: {
    starting: {
      always: [
        wasIn('committed'),
        wasIn('aborted'),
        wasIn('collecting', 'aborted'),
        { target: 'collecting' },
      ],
    },
    collecting: {
      entry: send(participants, 'prepare'),
      on: {
        yes: { actions: assign({ votes: ({ context, event }) => [...context.votes, event.from] }) },
        no: 'aborted',
      },
      always: {
        guard: ({ context }) => participants.every((id) => context.votes.includes(id)),
        target: 'committed',
      },
      after: { 100: 'aborted' },
    },
    committed: { entry: send(participants, 'commit'), on: { ask: { actions: reply('commit') } } },
    aborted: { entry: send(participants, 'abort'), on: { ask: { actions: reply('abort') } } },
  },
});

const participantMachine = (hasBug) =>
  createMachine({
    context: ({ input }) => ({ saved: input.saved }),
    initial: 'starting',
    states: {
      starting: {
        always: [wasIn('prepared'), wasIn('committed'), wasIn('aborted'), { target: 'working' }],
      },
      working: {
        on: { prepare: { target: 'prepared', actions: reply('yes') }, abort: 'aborted' },
        after: { 150: 'aborted' },
      },
      prepared: {
        on: { commit: 'committed', abort: 'aborted' },
        after: {
          150: hasBug
            ? 'aborted'
            : { target: 'prepared', reenter: true, actions: send('coordinator', 'ask') },
        },
      },
      committed: {},
      aborted: { on: { prepare: { actions: reply('no') } } },
    },
  });

const persist = ({ value }) => value;
const isIn = (state) => (node) => node.snapshot.matches(state);

export function twoPhaseCommit({ hasBug = false } = {}) {
  const participant = { machine: participantMachine(hasBug), persist };
  return {
    nodes: {
      coordinator: { machine: coordinator, persist },
      ...Object.fromEntries(participants.map((id) => [id, participant])),
    },
    invariants: {
      Atomicity: (nodes) => !(nodes.some(isIn('committed')) && nodes.some(isIn('aborted'))),
    },
    eventually: {
      Termination: (nodes) => nodes.every(isIn('committed')) || nodes.every(isIn('aborted')),
    },
    sometimes: {
      'all commit': (nodes) => nodes.every(isIn('committed')),
      'all abort': (nodes) => nodes.every(isIn('aborted')),
    },
  };
}
