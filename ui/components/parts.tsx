/** Small parts that the pages and their drawings share. */

import type { JSX, RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { toggleTheme } from './theme.js';

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Returns a ref for an element, and the element's size in CSS pixels. */
export function useSize(): [RefObject<HTMLDivElement | null>, Size] {
  const ref = useRef<HTMLDivElement>(null);
  const [size, setSize] = useState<Size>({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = ref.current!;
    const measure = () => setSize({ width: element.clientWidth, height: element.clientHeight });
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    measure();
    return () => observer.disconnect();
  }, []);
  return [ref, size];
}

/** Draws a path of a 24 × 24 grid as a decorative icon. */
export function Icon({ path }: { readonly path: string }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

/** Draws the leader's crown. `x` and `y` are the middle of its base. */
export function Crown(props: { x: number; y: number; scale: number; fill: string }): JSX.Element {
  const transform = `translate(${props.x} ${props.y}) scale(${props.scale})`;
  return <path transform={transform} d="M-12 0l2-12 6 6 4-9 4 9 6-6 2 12z" fill={props.fill} />;
}

/** Returns the attributes that make an SVG group a button, or an image if it has no action. */
export function actionProps(label: string, act: (() => void) | undefined): object {
  if (act === undefined) return { role: 'img', 'aria-label': label };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    act();
  };
  return { role: 'button', tabindex: 0, 'aria-label': label, onClick: act, onKeyDown };
}

export function ThemeButton(): JSX.Element {
  return (
    <button type="button" aria-label="Switch between light and dark" onClick={toggleTheme}>
      <Icon path="M20 14.5A8.5 8.5 0 1 1 9.5 4a7 7 0 0 0 10.5 10.5z" />
    </button>
  );
}
