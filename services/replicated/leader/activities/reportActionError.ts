/** Prints an error to the console when one of a machine's plain function actions throws. */

interface Platform {
  readonly console: { error(label: string, error: unknown): void };
}

export function reportActionError(error: unknown, address: string): void {
  (globalThis as unknown as Platform).console.error(`An action of ${address} threw:`, error);
}
