// SPDX-License-Identifier: Apache-2.0
// Tooltip for the hovered task. Keyboard users get the same information on the node and task pages.

const distance = 10;

/** Shows a tooltip beside an element. */
export function showTip(element, text) {
  const tip = document.getElementById('tip');
  tip.textContent = text;
  tip.hidden = false;
  const at = element.getBoundingClientRect();
  const size = tip.getBoundingClientRect();
  const left = Math.min(at.left, innerWidth - size.width - distance);
  const top = at.bottom + distance + size.height > innerHeight ? at.top - distance - size.height : at.bottom + distance;
  tip.style.left = `${Math.max(distance, left)}px`;
  tip.style.top = `${top}px`;
}

/** Hides the tooltip. */
export function hideTip() {
  document.getElementById('tip').hidden = true;
}
