/** Validates the body of a request. Only the fields that are copied here reach the cluster. */
import type { EventObject } from 'xstate';
import { defaultTimeoutMs } from '../../../actors/time/retry.js';
import { limits } from '../model/limits.js';
import { pack, unpack } from '../model/packing/pack.js';
import { rejectsUnhandled } from '../model/state/instanceCommand.js';
import { badRequest } from './clientError.js';
import {
  type Address,
  type ClientRequest,
  type Cursor,
  eventsMax,
  idLengthMax,
  idOf,
  type PollRequest,
  type SendRequest,
} from './protocol.js';

type Fields = Readonly<Record<string, unknown>>;

/** The longest wait of a poll, in ms. It is below the idle timeout of common proxies. */
const waitMsMax = 25_000;
/** The shortest timeout, in ms. The events of other users may share a batch and its refusal. */
const timeoutMsMin = 250;

export function parseRequest(body: string): ClientRequest {
  const fields = asFields(parseJson(body), 'the body');
  switch (fields['op']) {
    case 'read':
      return { op: 'read', ...parseAddress(fields), ...flagOf(fields, 'strict') };
    case 'send':
      return parseSend(fields);
    case 'poll':
      return parsePoll(fields);
    default:
      throw badRequest('op must be read, send or poll');
  }
}

function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    throw badRequest('the body is not JSON');
  }
}

function asFields(value: unknown, name: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw badRequest(`${name} must be an object`);
}

function asText(value: unknown, name: string, lengthMax: number): string {
  if (typeof value === 'string' && value !== '' && value.length <= lengthMax) return value;
  throw badRequest(`${name} must be a string of 1 to ${lengthMax} characters`);
}

function asCount(value: unknown, name: string): number {
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number;
  throw badRequest(`${name} must be an integer of at least 0`);
}

function flagOf<Name extends string>(fields: Fields, name: Name): Partial<Record<Name, true>> {
  return fields[name] === true ? ({ [name]: true } as Record<Name, true>) : {};
}

export function parseAddress({ machine, key }: Fields): Address {
  const { keyLengthMax } = limits;
  return {
    machine: asText(machine, 'machine', keyLengthMax),
    key: asText(key, 'key', keyLengthMax),
  };
}

function parseSend(fields: Fields): SendRequest {
  const { id, start, events, timeoutMs } = fields;
  const countMin = start === undefined || start === false ? 1 : 0;
  if (!Array.isArray(events) || events.length < countMin || events.length > eventsMax) {
    throw badRequest(`events must be a list of ${countMin} to ${eventsMax} events`);
  }
  const address = parseAddress(fields);
  const version = fields['version'] !== undefined && {
    version: asCount(fields['version'], 'version'),
  };
  const request = {
    op: 'send',
    ...address,
    id: asText(id, 'id', idLengthMax),
    events,
    ...version,
    ...flagOf(fields, 'isBrief'),
    ...flagOf(fields, 'strict'),
    ...flagOf(fields, 'omitsState'),
    ...(timeoutMs !== undefined && { timeoutMs: parseTimeout(timeoutMs) }),
  } as const;
  if (start === undefined) return request;
  if (start === false || (rejectsUnhandled(start) && events.length === 1))
    return { ...request, start };
  const { input } = asFields(start, 'start');
  return { ...request, start: input === undefined ? {} : { input: input as never } };
}

function parseTimeout(value: unknown): number {
  return Math.min(defaultTimeoutMs, Math.max(timeoutMsMin, asCount(value, 'timeoutMs')));
}

function parsePoll({ waitMs, cursors }: Fields): PollRequest {
  if (!Array.isArray(cursors) || cursors.length === 0) {
    throw badRequest('cursors must be a list of at least one cursor');
  }
  const parsed = cursors.map((item): Cursor => {
    const fields = asFields(item, 'a cursor');
    const { after } = fields;
    return {
      ...parseAddress(fields),
      after: after === undefined ? after : asCount(after, 'after'),
      ...flagOf(fields, 'untilEnd'),
    };
  });
  const addresses = new Set(parsed.map(idOf));
  if (addresses.size < parsed.length) throw badRequest('cursors must name distinct instances');
  return { op: 'poll', waitMs: Math.min(asCount(waitMs, 'waitMs'), waitMsMax), cursors: parsed };
}

/** Decodes a value from a client. Throws unless the value can be encoded again. */
export function decodeValue(packed: unknown, name: string): unknown {
  try {
    const value = unpack(packed, name);
    pack(value, name);
    return value;
  } catch (error) {
    throw badRequest((error as Error).message);
  }
}

/** Decodes an event from a client. Throws if its type is reserved by XState or this library. */
export function decodeEvent(packed: unknown): EventObject {
  const event = asFields(decodeValue(packed, 'event'), 'an event');
  const type = asText(event['type'], 'the type of an event', limits.keyLengthMax);
  if (/^(?:xstate\.|@|\*$)/u.test(type)) {
    throw badRequest(`event type ${type} is internal: a client cannot send it`);
  }
  return event as unknown as EventObject;
}
