"use strict";
// Keeps the overview current, and marks it as old as soon as the node is not heard.
(() => {
  const silenceLimit = 5000; // milliseconds; the node sends an event each second
  const retryDelay = 1000;
  const lost = document.getElementById("lost");
  const ended = document.getElementById("ended"); // only a page with a session has it

  // Only what differs is touched, so a selection, the focus and open details stay wherever their content does.
  const keyOf = (node) => `${node.nodeName} ${node.dataset?.key ?? node.dataset?.code ?? node.getAttribute?.("href")}`;

  const counterpart = (wanted, first) => {
    for (let node = first; node; node = node.nextSibling) {
      if (keyOf(node) === keyOf(wanted)) return node;
      if (wanted.nodeType !== Node.ELEMENT_NODE) break; // the search for a line break must not pass over elements
    }
    return null;
  };

  const update = (node, wanted) => {
    if (node.nodeType !== Node.ELEMENT_NODE) {
      if (node.data !== wanted.data) node.data = wanted.data;
      return;
    }
    for (const name of node.getAttributeNames()) {
      if (name !== "open" && !wanted.hasAttribute(name)) node.removeAttribute(name);
    }
    for (const { name, value } of wanted.attributes) {
      if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    }
    updateChildren(node, wanted);
  };

  const updateChildren = (parent, source) => {
    let next = parent.firstChild;
    const removeUpTo = (end) => {
      while (next !== end) {
        const outdated = next;
        next = next.nextSibling;
        outdated.remove();
      }
    };

    for (const wanted of [...source.childNodes]) {
      const kept = counterpart(wanted, next);
      if (!kept) {
        parent.insertBefore(wanted, next);
        continue;
      }
      removeUpTo(kept);
      next = kept.nextSibling;
      update(kept, wanted);
    }
    removeUpTo(null);
  };

  let currentTitle = document.title;

  // markOld shows the banner that says why the page is old. Without a banner, the page is current.
  const markOld = (banner) => {
    document.body.classList.toggle("old", Boolean(banner));
    document.title = banner ? currentTitle.replace(/^\S+/, "?") : currentTitle;
    lost.hidden = banner !== lost;
    if (ended) ended.hidden = banner !== ended;
  };

  const show = (parts) => {
    markOld(null);
    for (const [id, html] of Object.entries(parts)) {
      const part = document.getElementById(id);
      const source = part.cloneNode(false);
      source.innerHTML = html;
      updateChildren(part, source);
    }
    currentTitle = document.title;
  };

  const hasSessionEnded = async () => {
    if (!ended) return false;
    const answer = await fetch(".", { method: "HEAD", signal: AbortSignal.timeout(silenceLimit) }).catch(() => null);
    return answer?.status === 403;
  };

  // The browser itself would give up after an error page of a proxy, and would not notice a machine that has lost its power.
  const listen = () => {
    const events = new EventSource("events");
    let silence;

    const startAgain = async () => {
      clearTimeout(silence);
      events.close();
      markOld(lost);
      if (await hasSessionEnded()) {
        markOld(ended);
        return;
      }
      setTimeout(listen, retryDelay);
    };
    const awaitNext = () => {
      clearTimeout(silence);
      silence = setTimeout(startAgain, silenceLimit);
    };

    events.onerror = startAgain;
    events.onmessage = (event) => {
      awaitNext();
      show(JSON.parse(event.data));
    };
    events.addEventListener("lost", () => {
      awaitNext();
      markOld(lost);
    });
    awaitNext();
  };

  listen();
})();
