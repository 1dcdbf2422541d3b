/** A function that ends a fault. */
export type Heal = () => void;

/** The `Heal` of a fault that has no lasting effect. */
export function nothingToHeal(): void {}
