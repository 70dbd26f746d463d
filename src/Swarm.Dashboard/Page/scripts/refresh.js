// SPDX-License-Identifier: Apache-2.0
// Re-renders the page when its data changes, at most once per frame and five times per second.

const minInterval = 200;
let draw = () => {};
let frame = 0;
let timer = 0;
let last = -minInterval;

/** Sets the render callback. */
export function onRefresh(action) {
  draw = action;
}

/** Renders right away, for user changes. */
export function refresh() {
  frame ||= requestAnimationFrame(run);
}

/** Schedules a throttled render, for cluster changes. */
export function refreshLater() {
  if (frame || timer) return;
  timer = setTimeout(refresh, Math.max(0, last + minInterval - performance.now()));
}

function run() {
  clearTimeout(timer);
  frame = timer = 0;
  last = performance.now();
  draw();
}
