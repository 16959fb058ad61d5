/** A map that needs no other server. It shows all its marks until the user moves it. */
import './map.css';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Position } from '../../../src/core/model/spec/service.ts';
import { useSize } from '../components/use-size.ts';
import { gestures } from './gestures.ts';
import { MarkLayer } from './mark-layer.tsx';
import type { MapMark } from './marks.ts';
import type { Outlines } from './outlines.ts';
import {
  type Camera,
  fitCamera,
  type MapPoint,
  type MapSize,
  project,
  toScreen,
  zoomCamera,
} from './projection.ts';

interface WorldMapProps {
  readonly label: string;
  readonly marks: readonly MapMark[];
  /** Additional positions to include in the initial view, such as those of the overlay. */
  readonly include?: readonly Position[];
  /** Returns SVG elements, which are drawn below the marks. `locate` returns pixels. */
  readonly overlay?: (locate: (position: Position) => MapPoint) => ComponentChildren;
  /** The legend. */
  readonly children?: ComponentChildren;
}

export function WorldMap({ label, marks, include, overlay, children }: WorldMapProps) {
  const [frame, size] = useSize();
  const [chosen, setChosen] = useState<Camera | null>(null);
  const placed = useMemo(() => marks.map((mark) => ({ mark, ...project(mark.position) })), [marks]);
  const fitted = useMemo(
    () => fitCamera([...placed, ...(include ?? []).map(project)], size),
    [placed, include, size],
  );
  const camera = chosen ?? fitted;
  const move = (change: (camera: Camera) => Camera) => setChosen((last) => change(last ?? fitted));
  return (
    <div class="map">
      <div class="map-frame" ref={frame}>
        {/* biome-ignore lint/a11y/useSemanticElements: SVG has no element for it */}
        <svg role="group" aria-label={label} tabindex={0} {...gestures(move)}>
          <Land camera={camera} size={size} />
          {overlay?.((position) => toScreen(project(position), camera, size))}
          <MarkLayer placed={placed} camera={camera} size={size} onZoom={setChosen} />
        </svg>
        <div class="map-buttons">
          <button
            type="button"
            aria-label="Zoom in"
            onClick={() => setChosen(zoomCamera(camera, 2))}
          >
            +
          </button>
          <button
            type="button"
            aria-label="Zoom out"
            onClick={() => setChosen(zoomCamera(camera, 0.5))}
          >
            −
          </button>
          <button type="button" onClick={() => setChosen(null)}>
            Fit
          </button>
        </div>
      </div>
      {children && <div class="legend">{children}</div>}
    </div>
  );
}

function Land({ camera, size }: { readonly camera: Camera; readonly size: MapSize }) {
  const [outlines, setOutlines] = useState<Outlines | null>(null);
  useEffect(() => {
    // Ignore a failure to load the outlines, because the marks are still useful without them.
    import('./outlines.ts').then((loaded) => setOutlines(loaded.outlines)).catch(() => undefined);
  }, []);
  if (outlines === null) return null;
  const { x, y } = toScreen({ x: 0, y: 0 }, camera, size);
  return (
    <g transform={`translate(${x} ${y}) scale(${camera.scale / outlines.size})`}>
      <path class="land" d={outlines.land} />
      <path class="borders" d={outlines.borders} />
    </g>
  );
}
