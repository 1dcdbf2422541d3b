/** Tracks faults from their start until they heal. Several may be active at the same time. */

/** A function that ends a fault. */
export type Heal = () => void;

/** The function that ends a fault that has no lasting effect. It does nothing. */
export function noopHeal(): void {}

/** Called when a fault has had an effect on the run. */
export type OnFaultEffect = () => void;

/** Adds `fault` to the set until it heals. Calls `onAllHealed` when the set becomes empty. */
export function addActiveFault<T>(activeFaults: Set<T>, fault: T, onAllHealed = () => {}): Heal {
  activeFaults.add(fault);
  return () => {
    if (activeFaults.delete(fault) && activeFaults.size === 0) onAllHealed();
  };
}

/** Like `addActiveFault`, but for a set of callbacks. The same callback may be added twice. */
export function addFaultCallback(
  activeFaults: Set<OnFaultEffect>,
  onEffect: OnFaultEffect,
  onAllHealed = () => {},
): Heal {
  return addActiveFault(activeFaults, () => onEffect(), onAllHealed);
}

/** Adds a one-shot hook that calls `startFault`. Returns a function that heals the fault. */
export function addOneShotFault(hooks: Set<() => void>, startFault: () => Heal): Heal {
  let heal = noopHeal;
  const hook = () => {
    hooks.delete(hook);
    heal = startFault();
  };
  hooks.add(hook);
  return () => {
    hooks.delete(hook);
    heal();
  };
}

/** Tells each of the active faults that it has had an effect on the run. */
export function reportFaultEffect(activeFaults: ReadonlySet<OnFaultEffect>): void {
  for (const onEffect of activeFaults) onEffect();
}
