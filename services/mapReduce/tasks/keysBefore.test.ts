import { describe, expect, it } from 'vitest';
import { KeysBefore } from './keysBefore.js';

describe('the keys of a streaming reducer', () => {
  it('may come in any order, but must not reappear', () => {
    const keys = new KeysBefore();
    for (const key of ['b', 'a', 'c', '\ud800', '\ud801']) keys.begin(key);
    expect(() => keys.begin('a')).toThrow(/the key a reappears .* LC_ALL=C/u);
  });

  it('are forgotten oldest first when there are many', () => {
    const keys = new KeysBefore({ lengthMax: 1_000 });
    for (let number = 0; number < 100; number++) keys.begin(`key ${number}`);
    expect(() => keys.begin('key 0')).not.toThrow();
    expect(() => keys.begin('key 80')).toThrow('key 80 reappears');
  });
});
