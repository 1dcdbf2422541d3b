/** A function that ends a fault. */
export type Heal = () => void;

/** The function that ends a fault that has no lasting effect. It does nothing. */
export function noopHeal(): void {}
