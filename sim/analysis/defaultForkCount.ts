/** The default number of forks of a failing run that are tried at each point in time. */
export const defaultForkCount = 5;
