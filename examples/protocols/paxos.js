/**
 * Single-decree Paxos with two proposers and three acceptors. Each proposer proposes its own id.
 *
 * The bug: an acceptor saves what it has accepted, but not what it has promised. After a restart,
 * it accepts a ballot that it had promised to reject.
 */
import { assign, createMachine, emit } from 'xstate';

const proposers = ['ann', 'bob'];
const acceptors = ['a1', 'a2', 'a3'];

const send = (to, messageOf) =>
  emit((args) => ({ type: 'send', to: to ?? args.event.from, message: messageOf(args) }));
const reply = (messageOf) => send(undefined, messageOf);

const acceptor = createMachine({
  context: ({ input }) => ({ promised: 0, accepted: null, ...input.saved }),
  initial: 'listening',
  states: {
    listening: {
      on: {
        prepare: {
          guard: ({ context, event }) => event.ballot > context.promised,
          actions: [
            assign({ promised: ({ event }) => event.ballot }),
            reply(({ context: { promised, accepted } }) => ({
              type: 'promise',
              ballot: promised,
              accepted,
            })),
          ],
        },
        accept: {
          guard: ({ context, event }) => event.ballot >= context.promised,
          actions: [
            assign(({ event: { ballot, value } }) => ({
              promised: ballot,
              accepted: { ballot, value },
            })),
            reply(({ event: { ballot } }) => ({ type: 'accepted', ballot })),
          ],
        },
      },
    },
  },
});

/** Keeps one reply from each acceptor, and only replies to the current ballot. */
const collectReply = {
  guard: ({ context, event }) => event.ballot === context.ballot,
  actions: assign({
    replies: ({ context, event }) => ({ ...context.replies, [event.from]: event.accepted ?? null }),
  }),
};
const hasMajority = ({ context }) => Object.keys(context.replies).length > acceptors.length / 2;

/** Returns the value of the highest ballot that an acceptor has reported, or the proposer's own. */
function safeValue({ context: { replies, id } }) {
  const reported = Object.values(replies).filter(Boolean);
  return reported.sort((a, b) => b.ballot - a.ballot)[0]?.value ?? id;
}

const proposer = createMachine(
  {
    // One proposer has the odd ballots, and the other has the even ones.
    context: ({ input: { id, saved } }) => ({
      id,
      ballot: proposers.indexOf(id) - 1,
      decided: null,
      ...saved,
    }),
    initial: 'starting',
    states: {
      starting: {
        always: [
          { guard: ({ context }) => context.decided !== null, target: 'decided' },
          { target: 'preparing' },
        ],
      },
      preparing: {
        entry: [
          assign({ ballot: ({ context }) => context.ballot + proposers.length, replies: {} }),
          send(acceptors, ({ context: { ballot } }) => ({ type: 'prepare', ballot })),
        ],
        on: { promise: collectReply },
        always: { guard: hasMajority, target: 'proposing' },
        after: { retry: { target: 'preparing', reenter: true } },
      },
      proposing: {
        entry: [
          assign({ value: safeValue, replies: {} }),
          send(acceptors, ({ context: { ballot, value } }) => ({ type: 'accept', ballot, value })),
        ],
        on: { accepted: collectReply },
        always: {
          guard: hasMajority,
          target: 'decided',
          actions: assign({ decided: ({ context }) => context.value }),
        },
        after: { retry: 'preparing' },
      },
      decided: {},
    },
  },
  // Different timeouts end a duel between the proposers.
  { delays: { retry: ({ context }) => 60 + 50 * proposers.indexOf(context.id) } },
);

const decisions = (nodes) => nodes.flatMap(({ snapshot }) => snapshot.context.decided ?? []);

export function paxos({ hasBug = false } = {}) {
  const proposerNode = {
    machine: proposer,
    persist: ({ context: { ballot, decided } }) => ({ ballot, decided }),
  };
  const acceptorNode = {
    machine: acceptor,
    persist: ({ context }) => (hasBug ? { accepted: context.accepted } : context),
  };
  return {
    nodes: Object.fromEntries([
      ...proposers.map((id) => [id, proposerNode]),
      ...acceptors.map((id) => [id, acceptorNode]),
    ]),
    invariants: { Agreement: (nodes) => new Set(decisions(nodes)).size <= 1 },
    eventually: { Termination: (nodes) => decisions(nodes).length === proposers.length },
    sometimes: {
      'ann wins': (nodes) => decisions(nodes).includes('ann'),
      'bob wins': (nodes) => decisions(nodes).includes('bob'),
    },
  };
}
