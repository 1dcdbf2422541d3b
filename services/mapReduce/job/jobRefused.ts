/** The error for invalid job requests. */

/** A job request was rejected. The one-line message names the problem and a remedy. */
export class JobRefused extends Error {
  constructor(line: string, options?: ErrorOptions) {
    super(line, options);
    this.name = 'JobRefused';
  }
}
