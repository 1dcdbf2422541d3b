/** The demo believes the name that a page sends. A real application looks up a session here. */

export const customers = ['ann', 'bob'];

export function customerOf(authorization: string | undefined): string | undefined {
  return customers.find((name) => authorization === `Bearer ${name}`);
}
