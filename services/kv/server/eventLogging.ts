/** The logging of events, for the key-value service. */
export { EventNotices, noticeIntervalMs } from '../../monitoring/eventLogging.js';
