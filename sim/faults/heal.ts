/** A function that ends a fault. */
export type Heal = () => void;

/** A no-op heal function, for a fault that has no lasting effect. */
export function noopHeal(): void {}
