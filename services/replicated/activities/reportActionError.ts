/** The adapter through which the errors of plain function actions reach the console. */

interface Platform {
  readonly console: { error(label: string, error: unknown): void };
}

export function reportActionError(error: unknown, address: string): void {
  (globalThis as unknown as Platform).console.error(`An action of ${address} threw:`, error);
}
