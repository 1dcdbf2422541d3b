/** A search box in plain React. It does not use the chart that specifies it. */
import { useEffect, useState } from 'react';

export function SearchBox({ load }) {
  const [status, setStatus] = useState('idle');
  useEffect(() => {
    if (status !== 'loading') return undefined;
    let isCurrent = true;
    load().then(
      () => isCurrent && setStatus('shown'),
      () => isCurrent && setStatus('failed'),
    );
    // Without this clean-up, both tests fail: a result arrives after "cancel".
    return () => {
      isCurrent = false;
    };
  }, [status, load]);
  return (
    <>
      <button type="button" name="search" onClick={() => setStatus('loading')}>
        search
      </button>
      <button type="button" name="cancel" onClick={() => status === 'loading' && setStatus('idle')}>
        cancel
      </button>
      <output>{status}</output>
    </>
  );
}
