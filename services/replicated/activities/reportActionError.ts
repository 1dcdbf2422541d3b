/** Logs the errors that a machine's plain function actions throw to the console. */

interface Platform {
  readonly console: { error(label: string, error: unknown): void };
}

export function reportActionError(error: unknown, address: string): void {
  (globalThis as unknown as Platform).console.error(`An action of ${address} threw:`, error);
}
