/**
 * Measures the time scales of a protocol in a few trial runs. Every time in a schedule is a
 * multiple of a measured delay, so a protocol whose delays are all ten times as long gets the same
 * runs, ten times as slow.
 */
import type { AnyStateNode } from 'xstate';
import { maxOf } from '../../machines/basics/arrays.js';
import { benign } from '../../sim/schedule.js';
import { drawn } from '../search/campaign.js';
import { ProtocolSimulation } from './playProtocol.js';
import type { Protocol } from './protocol.js';
import {
  type ProtocolScheduleOptions,
  protocolSchedules,
  type TimeScales,
} from './protocolSchedules.js';

/** The scale of a protocol without timers. */
const defaultUnitMs = 100;
/** Delays within this factor of each other share a scale. */
const scaleFactor = 4;
/** A scale whose runs take more steps is not searched. */
const affordableSteps = 50_000;
/** A scale whose runs take more steps gets proportionally fewer runs. */
const cheapSteps = 300;
const trialsPerScale = 4;
/** A longer chain of messages counts as one that never ends. */
const hopsMax = 200;

export interface MeasuredScales extends TimeScales {
  /** How long a liveness property may take after the last fault. */
  readonly livenessMs: number;
  /** The delays that no affordable run lasts long enough for. */
  readonly skippedMs: readonly number[];
}

export function measureTimeScales(options: Protocol & ProtocolScheduleOptions): MeasuredScales {
  const protocol = { nodes: options.nodes, link: options.link };
  const machines = Object.values(protocol.nodes).map(({ machine }) => machine);
  const fixedDelays = machines.flatMap(({ root }) => fixedDelaysIn(root));
  const observedDelays = new Set<number>();
  const onTimer = (ms: number) => void observedDelays.add(ms);
  const hops = longestExchange(protocol, onTimer);
  const measure = (): MeasuredScales => {
    const delays = typicalDelays(fixedDelays, observedDelays);
    const shortestMs = delays.at(-1)!;
    // Without faults, an exchange of messages ends before any timer expires.
    const latencyMs = options.latencyMs ?? shortestMs / Math.max(10, 2 * hops);
    const stepsAt = (unitMs: number): number => {
      const schedules = protocolSchedules(options, { latencyMs, units: [{ unitMs, weight: 1 }] });
      const trial = { listeners: { onTimer }, stepsMax: affordableSteps };
      let steps = cheapSteps;
      for (let run = 0; run < trialsPerScale && steps < affordableSteps; run++) {
        const { events } = new ProtocolSimulation(
          protocol,
          drawn(schedules, 0, run),
          trial,
        ).finish();
        steps = Math.max(steps, events);
      }
      return steps;
    };
    const units: TimeScales['units'][number][] = [];
    const scales = scalesOf([...delays, Math.min(shortestMs, 10 * latencyMs)]);
    for (const unitMs of scales) {
      const steps = stepsAt(unitMs);
      if (steps >= affordableSteps && units.length > 0) break;
      units.push({ unitMs, weight: Math.ceil(affordableSteps / steps) });
    }
    const livenessMs = Math.max(20 * units.at(-1)!.unitMs, 500 * shortestMs);
    return { latencyMs, units, livenessMs, skippedMs: scales.slice(units.length) };
  };
  // Faults can reveal further computed delays.
  const knownCount = new Set([...fixedDelays, ...observedDelays]).size;
  const first = measure();
  return new Set([...fixedDelays, ...observedDelays]).size > knownCount ? measure() : first;
}

function fixedDelaysIn(state: AnyStateNode): number[] {
  const { delays } = state.machine.implementations;
  return [
    ...state.after.map(({ delay }) => (typeof delay === 'string' ? delays[delay] : delay)),
    ...Object.values(state.states).flatMap(fixedDelaysIn),
  ].filter((delay) => typeof delay === 'number');
}

/** Returns the delays, longest first. It omits the shortest of many, which are random outliers. */
function typicalDelays(fixed: readonly number[], observed: ReadonlySet<number>): number[] {
  const sorted = (list: readonly number[]) =>
    list.filter((ms) => ms > 0 && Number.isFinite(ms)).sort((a, b) => b - a);
  const computed = sorted([...observed]);
  const typical = computed.length > 32 ? computed.slice(0, 0.8 * computed.length) : computed;
  const delays = sorted([...fixed, ...typical]);
  return delays.length > 0 ? delays : [defaultUnitMs];
}

/** Groups descending delays, and returns the longest of each group, in ascending order. */
function scalesOf(delays: readonly number[]): number[] {
  const scales: number[] = [];
  for (const ms of delays) if (!(ms * scaleFactor >= scales[0]!)) scales.unshift(ms);
  return scales;
}

/** Returns the most messages that cause each other without a timer, on an instant network. */
function longestExchange(protocol: Protocol, onTimer: (ms: number) => void): number {
  const schedule = { ...benign(Object.keys(protocol.nodes).length, 2 ** 36), delayScale: 0 };
  const hopsByEvent = [0];
  new ProtocolSimulation(
    protocol,
    { schedule, seed: 0 },
    {
      stepsMax: 10 * hopsMax,
      listeners: {
        onTimer,
        onEvent: (event) =>
          void hopsByEvent.push('from' in event ? hopsByEvent[event.cause]! + 1 : 0),
      },
    },
  ).finish();
  const hops = maxOf(hopsByEvent);
  return hops > hopsMax ? 0 : hops;
}
