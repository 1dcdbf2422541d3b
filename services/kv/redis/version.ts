/**
 * The Redis version whose commands and messages the front end follows. Clients use it to decide
 * which commands to send.
 */
export const redisVersion = '7.4.0';
