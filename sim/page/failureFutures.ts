/** The default number of forks ("futures") to run from each point in time of a failing run. */
export const failureFutures = 5;
