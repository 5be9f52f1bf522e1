"use strict";
const rows = [...document.querySelectorAll(".row")];
const current = () => rows.findIndex((row) => "#" + row.id === location.hash);
// Replaces the address, so that the history stays short and :target follows.
const go = (row) => { if (row) location.replace("#" + row.id); };
const step = (by, wanted) => {
  let at = current() + by;
  while (rows[at] && !wanted(rows[at])) at += by;
  go(rows[at]);
};
const any = () => true;
const related = (row) => row.classList.contains("in");
const expand = document.getElementById("expand");
expand.addEventListener("change", () => {
  for (const records of document.querySelectorAll("details.text")) records.open = expand.checked;
});
const keys = {
  j: () => step(1, any),
  k: () => step(-1, any),
  n: () => step(1, related),
  p: () => step(-1, related),
  v: () => go(rows.find((row) => row.classList.contains("violation"))),
  o: () => rows[current()]?.querySelector("summary")?.click(),
  e: () => expand.click(),
  a: () => document.getElementById("all").click(),
};
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || !Object.hasOwn(keys, event.key)) return;
  event.preventDefault();
  keys[event.key]();
});
