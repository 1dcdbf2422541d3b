/** The default number of forks ("futures") of a failing run at each point in time. */
export const failureFutures = 5;
