"use strict";
// Keeps a document current by loading it again each second, and marks it as old as soon as the node is not heard.
// A stream of events would keep a connection for each tab, and a browser opens only six to one server.
(() => {
  const interval = 1000; // milliseconds
  const silenceLimit = 5000;
  const answerLimit = 15000; // a machine that has lost its power ends no request
  const hiddenPause = 20; // times what the last answer has taken
  const liveParts = ["lost", "head", "main"];
  const lost = document.getElementById("lost");
  const ended = document.getElementById("ended");
  const age = document.getElementById("age");

  // Only what differs is touched, so a selection, the focus and open details stay wherever their content does.
  // A row of a list needs one of these attributes. Otherwise it gets its neighbour's text when a row comes or goes above it.
  const keyAttributes = ["data-key", "data-code", "data-node", "data-tree", "href"];
  const keyOf = (node) => [node.nodeName, ...keyAttributes.map((name) => node.getAttribute?.(name))].join(" ");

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

  let title = document.title;
  let heardAt = new Date();

  // markOld shows the banner that says why the page is old. Without a banner, the page is current.
  const markOld = (banner) => {
    document.body.classList.toggle("old", Boolean(banner));
    document.title = banner ? `? ${title.replace(/^[✓!] /, "")}` : title;
    lost.hidden = banner !== lost;
    ended.hidden = banner !== ended;
    age.hidden = !banner;
    age.textContent = `What follows is old. It is from ${heardAt.toLocaleString()}.`;
  };

  const show = (fresh) => {
    for (const id of liveParts) updateChildren(document.getElementById(id), fresh.getElementById(id));
    title = fresh.title;
    heardAt = new Date();
    markOld(null);
  };

  // load returns the document as it is now, or null if the browser may not see it any more.
  const load = async () => {
    const address = location.origin + location.pathname + location.search; // fetch refuses one with a password
    const answer = await fetch(address, { cache: "no-store", signal: AbortSignal.timeout(answerLimit) });
    if (answer.status === 401 || answer.status === 403) return null;

    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
    if (!liveParts.every((id) => fresh.getElementById(id))) throw new Error("this is an error page, such as a proxy's");
    return fresh;
  };

  // A tab rests as long as its answer has taken, so that ten slow ones leave a connection free. A view of a large tree
  // is costly, so a hidden one rests longer, until it is shown. All overviews share one look, and their titles must stay true.
  const rest = (took, isHeard) => {
    const isSpared = isHeard && document.hidden && !document.getElementById("verdict");
    const wake = () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", wake);
      refresh();
    };
    const cost = took < silenceLimit ? took : 0; // a node that has hung is not busy with this page
    const timer = setTimeout(wake, Math.max(interval, isSpared ? hiddenPause * took : cost));
    document.addEventListener("visibilitychange", wake);
  };

  const refresh = async () => {
    const begun = performance.now();
    const silence = setTimeout(markOld, silenceLimit, lost);
    try {
      const fresh = await load();
      if (!fresh) return markOld(ended);
      show(fresh);
    } catch {
      markOld(lost);
    } finally {
      clearTimeout(silence);
    }

    rest(performance.now() - begun, lost.hidden);
  };

  setTimeout(refresh, interval);
})();
