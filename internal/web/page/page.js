"use strict";
// Puts the parts of the page that have changed into place. A part waits while text in it is
// selected. Open details stay open, and the keyboard stays where it is.
(() => {
  const waiting = new Map();
  const lost = document.getElementById("lost");
  let heard = Date.now();

  const inUse = (part) => {
    const s = getSelection();
    return !s.isCollapsed && part.contains(s.anchorNode);
  };
  const replace = (part, html) => {
    const open = new Set([...part.querySelectorAll("details[open]")].map((d) => d.dataset.key));
    const at = [...part.querySelectorAll("summary")].indexOf(document.activeElement);
    const key = at < 0 ? "" : document.activeElement.parentElement.dataset.key;
    const link = part.contains(document.activeElement) && document.activeElement.getAttribute("href");
    part.innerHTML = html;
    for (const d of part.querySelectorAll("details")) {
      d.open = open.has(d.dataset.key);
      if (key && d.dataset.key === key) d.querySelector("summary").focus({ preventScroll: true });
    }
    if (link) [...part.querySelectorAll("a")].find((a) => a.getAttribute("href") === link)?.focus({ preventScroll: true });
  };
  const events = new EventSource("events");
  events.onmessage = (e) => {
    heard = Date.now();
    lost.hidden = true;
    for (const [id, html] of Object.entries(JSON.parse(e.data))) waiting.set(id, html);
    for (const [id, html] of waiting) {
      const part = document.getElementById(id);
      if (inUse(part)) continue;
      waiting.delete(id);
      replace(part, html);
    }
  };
  events.addEventListener("lost", () => { lost.hidden = false; });
  setInterval(() => { if (Date.now() - heard > 12000) lost.hidden = false; }, 1000);
})();
