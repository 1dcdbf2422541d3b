/** The error for invalid job requests. */

/** A job request was rejected. The one-line message names the problem and a remedy. */
export class JobRefused extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'JobRefused';
  }
}
