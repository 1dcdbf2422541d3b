/**
 * How many times, by default, a failing run is forked at each point in time. Each fork ("future")
 * continues with different random numbers.
 */
export const failureFutures = 5;
