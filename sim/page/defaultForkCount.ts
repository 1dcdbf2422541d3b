/** How many forks of a failing run are tried at each point in time, by default. */
export const defaultForkCount = 5;
