// Filters the event table of a violation page. The rest of the page works without JavaScript.
(function () {
  "use strict";
  const form = document.getElementById("filter");
  const table = document.getElementById("events");
  if (!form || !table) return;
  const rows = Array.from(table.tBodies[0].rows);
  const words = document.getElementById("filter-words");
  const who = document.getElementById("filter-who");
  const causes = document.getElementById("filter-causes");
  const count = document.getElementById("filter-count");
  function applyFilter() {
    const wanted = words.value.toLowerCase().split(/\s+/).filter(Boolean);
    let shown = 0;
    rows.forEach(function (row) {
      const text = row.textContent.toLowerCase();
      let matches = wanted.every(function (word) { return text.indexOf(word) >= 0; });
      if (who.value) {
        const names = " " + row.getAttribute("data-who") + " ";
        matches = matches && names.indexOf(" " + who.value + " ") >= 0;
      }
      if (causes.checked) matches = matches && row.classList.contains("is-cause");
      row.hidden = !matches;
      if (matches) shown += 1;
    });
    count.textContent = shown + " of " + rows.length;
  }
  // Scrolls to the row named in the URL fragment. Clears the filter if it hides that row.
  function reveal() {
    const id = decodeURIComponent(location.hash.slice(1));
    const row = id && document.getElementById(id);
    if (!row) return;
    const details = row.closest("details");
    if (details) details.open = true;
    if (row.hidden) {
      words.value = "";
      who.value = "";
      causes.checked = false;
      applyFilter();
    }
    row.scrollIntoView({ block: "center" });
  }
  form.hidden = false;
  form.addEventListener("submit", function (event) { event.preventDefault(); });
  form.addEventListener("input", applyFilter);
  window.addEventListener("hashchange", reveal);
  applyFilter();
  if (location.hash) reveal();
})();
