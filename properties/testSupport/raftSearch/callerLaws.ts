/** The invariants on what a server returns to the program that embeds it. They wrap its methods. */
import type { ServerActor, ServerStep } from '../../../actors/serverActor.js';
import type { ProposedEntry, ServerId } from '../../../machines/entry.js';
import type { Law } from '../../../sim/law.js';

/** Begins to observe a server that has started. Returns a check of each further step. */
type Observe = (
  actor: ServerActor,
  report: (problem: string) => void,
) => (step: ServerStep) => void;

export function callerLaws(actorOf: (id: ServerId) => ServerActor): readonly Law[] {
  const law = (name: string, sentence: string, observe: Observe): Law => ({
    name,
    sentence,
    watch() {
      const checks = new Map<ServerId, (step: ServerStep) => void>();
      let problem: string | undefined;
      return {
        sometimes: {},
        started(id): undefined {
          const report = (text: string) => (problem ??= `${id} ${text}`);
          checks.set(id, observe(actorOf(id), report));
        },
        step(id, step) {
          checks.get(id)?.(step);
          return problem;
        },
        ended: () => problem,
      };
    },
  });
  return [
    law('Own Results', 'A proposal becomes the entry whose result it gets.', observeProposals),
    law('Honest Transfers', 'A transfer starts exactly if it was accepted.', observeTransfers),
    law('Clean Stop', 'A server that has stopped sends, writes and applies nothing.', observeStop),
  ];
}

const observeProposals: Observe = (actor, report) => {
  let promised: { index: number; term: number; proposal: ProposedEntry }[] = [];
  const propose = actor.propose.bind(actor);
  actor.propose = (proposal, settle) => {
    let isSettled = false;
    const position = propose(proposal, (outcome) => {
      if (isSettled) report('gave a proposal two outcomes');
      isSettled = true;
      settle(outcome);
    });
    if ('index' in position) promised.push({ ...position, proposal });
    return position;
  };
  return ({ event, after }) => {
    if (promised.length === 0 || event!.type === 'ReadRequest') return;
    for (const { index, term, proposal } of promised) {
      const entry = after.context.log.entryAt(index);
      if (entry?.term !== term || entry.bytes !== proposal.bytes)
        report(`promised index ${index} to a proposal, but lacks it after ${event!.type}`);
    }
    promised = [];
  };
};

const observeTransfers: Observe = (actor, report) => {
  let [acceptedCount, startedCount, runningCalls] = [0, 0, 0];
  const transfer = actor.transferLeadership.bind(actor);
  actor.transferLeadership = (to) => {
    runningCalls++;
    const rejection = transfer(to);
    runningCalls--;
    if (rejection === undefined) acceptedCount++;
    return rejection;
  };
  return ({ event, before, after }) => {
    const hasStarted = after.context.leadership?.transfer && !before!.context.leadership?.transfer;
    if (event!.type === 'TransferLeadership' && hasStarted) startedCount++;
    if (runningCalls > 0 || event!.type === 'ClientRequest' || event!.type === 'ReadRequest')
      return;
    if (acceptedCount !== startedCount)
      report(`accepted ${acceptedCount} transfers, but started ${startedCount}`);
  };
};

const observeStop: Observe = (actor, report) => {
  const stop = actor.stop.bind(actor);
  actor.stop = (done) => {
    stop(done);
    const { store, transport } = actor.dependencies;
    const forbid = (what: string) => () => report(`${what} after it had stopped`);
    store.append = store.compact = store.createSnapshot = forbid('used its store');
    transport.send = forbid('sent a message');
    actor.stateMachine.apply = forbid('applied a command');
  };
  return () => actor.isStopped && report('took a step after it had stopped');
};
