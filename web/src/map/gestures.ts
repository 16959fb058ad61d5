/** Moves a camera by pointer, wheel and keyboard. */
import type { TargetedKeyboardEvent, TargetedPointerEvent, TargetedWheelEvent } from 'preact';
import { type Camera, panCamera, zoomCamera } from './projection.ts';

const STEP_PX = 60;
const KEYS: Readonly<Record<string, (camera: Camera) => Camera>> = {
  ArrowLeft: (camera) => panCamera(camera, { x: STEP_PX, y: 0 }),
  ArrowRight: (camera) => panCamera(camera, { x: -STEP_PX, y: 0 }),
  ArrowUp: (camera) => panCamera(camera, { x: 0, y: STEP_PX }),
  ArrowDown: (camera) => panCamera(camera, { x: 0, y: -STEP_PX }),
  '+': (camera) => zoomCamera(camera, 2),
  '-': (camera) => zoomCamera(camera, 0.5),
};

export function gestures(move: (change: (camera: Camera) => Camera) => void) {
  return {
    onPointerDown(event: TargetedPointerEvent<SVGSVGElement>): void {
      if (event.target instanceof Element && event.target.closest('a') === null)
        event.currentTarget.setPointerCapture(event.pointerId);
    },
    onPointerMove(event: TargetedPointerEvent<SVGSVGElement>): void {
      if (event.currentTarget.hasPointerCapture(event.pointerId))
        move((camera) => panCamera(camera, { x: event.movementX, y: event.movementY }));
    },
    onWheel(event: TargetedWheelEvent<SVGSVGElement>): void {
      // Let the wheel scroll the page until the user has clicked on the map. Pinch gestures, which
      // set ctrlKey, always zoom.
      if (!event.ctrlKey && !event.currentTarget.matches(':focus-within')) return;
      event.preventDefault();
      const { left, top, width, height } = event.currentTarget.getBoundingClientRect();
      const fixed = { x: event.clientX - left - width / 2, y: event.clientY - top - height / 2 };
      move((camera) => zoomCamera(camera, 2 ** (-event.deltaY / 200), fixed));
    },
    onKeyDown(event: TargetedKeyboardEvent<SVGSVGElement>): void {
      const change = KEYS[event.key];
      if (change === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      move(change);
    },
  };
}
