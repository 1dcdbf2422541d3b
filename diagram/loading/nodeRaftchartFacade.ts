/**
 * What an application's module gets when it imports `raftchart`: the package, with a `replicate`
 * that only remembers its machines.
 */
import { placeholder } from './placeholder.js';

type Values = Readonly<Record<string, unknown>>;

const machinesByResult = new WeakMap<object, Values>();

export function raftchartFacade(exports: Values): Values {
  return { ...exports, replicate };
}

/** The real function validates machines by starting them, and adds nothing to a chart. */
function replicate(machines: Values): unknown {
  const result = placeholder('replicate()', 'machines are not replicated for a diagram');
  machinesByResult.set(Object(result), machines);
  return result;
}

/** Returns the machines of a result of `replicate` by name, and none for any other value. */
export function replicatedMachinesOf(value: unknown): Values {
  return machinesByResult.get(Object(value)) ?? {};
}
