/** Partitions: faults that drop all messages on some links. */
import type { Fault } from './fault.js';
import type { FaultContext, FaultRules } from './onset.js';

type LinkPredicate = (from: number, to: number) => boolean;

function partitionRules<F extends Fault>(
  ids: readonly string[],
  cutsOf: (context: FaultContext<F>) => LinkPredicate,
) {
  const rules: FaultRules<F> = {
    ids,
    expected: 'masked',
    mattersWhen: 'it dropped a message',
    begin: (context) => context.weather.add({ cuts: cutsOf(context), mattered: context.mattered }),
  };
  return rules;
}

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

export const partition = partitionRules<Of<'partition'>>(['N7', 'N12'], ({ fault: { side } }) => {
  return (from, to) => side.includes(from) !== side.includes(to);
});

export const isolate = partitionRules<Of<'isolate'>>(['N8'], ({ host }) => linksOf(host!.number));

export const mute = partitionRules<Of<'mute'>>(['N9'], ({ host }) => {
  const { number } = host!;
  return (from) => from === number;
});

export const deafen = partitionRules<Of<'deafen'>>(['N9'], ({ host }) => {
  const { number } = host!;
  return (_from, to) => to === number;
});

export const bridge = partitionRules<Of<'bridge'>>(['N10'], ({ host, hosts }) => {
  const { number } = host!;
  const half = Math.floor(hosts.length / 2);
  /** Counts from the bridge, so that any server can be the bridge. */
  const isInFirstHalf = (server: number) => (server - number + hosts.length) % hosts.length <= half;
  return (from, to) =>
    from !== number && to !== number && isInFirstHalf(from) !== isInFirstHalf(to);
});

export const ring = partitionRules<Of<'ring'>>(['N11'], ({ hosts: { length } }) => {
  /** The number of neighbours on each side that, with the server itself, form a majority. */
  const reach = Math.ceil(Math.floor(length / 2) / 2);
  return (from, to) => {
    const distance = Math.abs(from - to);
    // A ring of three would be fully connected, so three servers form a line.
    return Math.min(distance, length > 3 ? length - distance : distance) > reach;
  };
});

export const flap: FaultRules<Of<'flap'>> = {
  ids: ['N13', 'N8'],
  expected: 'masked',
  mattersWhen: 'it dropped a message',
  begin: ({ host, fault: { everyMs }, clock, weather: activeFaults, mattered }) => {
    const startMs = clock.nowMs;
    const impairs = linksOf(host!.number);
    const isCut = () => Math.floor((clock.nowMs - startMs) / everyMs) % 2 === 0;
    return activeFaults.add({
      impairs,
      cuts: (from, to) => impairs(from, to) && isCut(),
      mattered,
    });
  },
};

function linksOf(server: number): LinkPredicate {
  return (from, to) => from === server || to === server;
}
