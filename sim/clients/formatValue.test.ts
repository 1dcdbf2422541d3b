import { describe, expect, it } from 'vitest';
import { valueText } from './formatValue.js';

describe('valueText', () => {
  it('formats values as JSON', () => {
    expect(valueText({ key: 'x', add: [1, null] })).toBe('{"key":"x","add":[1,null]}');
    expect(valueText(undefined)).toBeUndefined();
  });

  it('shows UTF-8 bytes as text', () => {
    const { buffer } = new TextEncoder().encode('grüße');
    expect(valueText(new Uint8Array(buffer))).toBe('"grüße"');
    expect(valueText({ value: Buffer.from('hello') })).toBe('{"value":"hello"}');
    expect(valueText([new Uint8Array()])).toBe('[""]');
  });

  it('shows other bytes as hexadecimal', () => {
    expect(valueText(new Uint8Array([0, 10, 255]))).toBe('"0x000aff"');
    expect(valueText(new Uint8Array([104, 255]))).toBe('"0x68ff"');
  });
});
