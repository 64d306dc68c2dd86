// @ts-check
// The console works without this script, except for one-time addresses. It keeps pages fresh and asks before actions.
"use strict";

const REFRESH_MS = 2000;

/** Posts the ticket of a one-time address, and takes it out of the browser's history. */
function logInByTicket() {
  const form = document.querySelector("#login");
  const field = document.querySelector("#login [name=ticket]");
  if (!(form instanceof HTMLFormElement) || !(field instanceof HTMLInputElement) || location.hash.length < 2) return;
  field.value = location.hash.slice(1);
  history.replaceState(null, "", location.pathname);
  form.submit();
}

/** Whether new content would take something away that the visitor is reading or about to click. */
function isInUse() {
  const selected = document.getSelection()?.toString();
  return Boolean(selected || document.querySelector("main details[open], main :active, .actions:hover, .commits:hover"));
}

/** Replaces the page's content with that of now. The server has escaped it, and parsing runs no script. */
async function refresh() {
  const answer = await fetch(location.href);
  if (answer.redirected) return location.assign(answer.url);
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html").querySelector("main");
  const shown = document.querySelector("main");
  if (!fresh || !shown || isInUse()) return;
  const offsets = [...shown.querySelectorAll(".scroll")].map((table) => table.scrollLeft);
  shown.replaceWith(fresh);
  fresh.querySelectorAll(".scroll").forEach((table, at) => table.scrollTo(offsets[at] ?? 0, 0));
}

async function keepFresh() {
  const offline = document.querySelector("#offline");
  for (;;) {
    await new Promise((wake) => setTimeout(wake, REFRESH_MS));
    if (document.hidden || isInUse()) continue;
    const hasAnswered = await refresh().then(
      () => true,
      () => false,
    );
    offline?.toggleAttribute("hidden", hasAnswered);
  }
}

document.addEventListener("submit", (event) => {
  const statement = event.target instanceof HTMLFormElement && event.target.dataset.confirm;
  if (statement && !confirm(`Run this statement?\n\n${statement}`)) event.preventDefault();
});
addEventListener("hashchange", logInByTicket);
logInByTicket();
if (document.querySelector("main[data-live]")) void keepFresh();
