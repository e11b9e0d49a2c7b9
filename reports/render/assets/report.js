// Filters the table rows that have `data-tags`, copies a finding, and reveals the target of a link.
(() => {
  "use strict";
  const form = document.getElementById("filter");
  const rows = [...document.querySelectorAll("tr[data-tags]")];

  // Shows the rows that contain every search word and every selected tag.
  function applyFilter() {
    const words = form.querySelector("[type=search]").value.toLowerCase().split(/\s+/);
    const tags = [...form.querySelectorAll(":checked")].map((input) => input.value).filter(Boolean);
    for (const row of rows) {
      row.hidden = !words.every((word) => searchText(row).includes(word)) ||
        !tags.every((tag) => row.dataset.tags.split(" ").includes(tag));
    }
    for (const group of new Set(rows.map((row) => row.parentNode))) {
      group.hidden = !group.querySelector("[data-tags]:not([hidden])");
    }
    form.querySelector("output").value = `${rows.filter((row) => !row.hidden).length} of ${rows.length}`;
  }

  // Omits collapsed lists, because they name every property in every row.
  function searchText(row) {
    const parts = row.querySelectorAll("td:not(:has(details)), .links, summary");
    return [...parts].map((part) => part.textContent).join(" ").toLowerCase();
  }

  function reveal(fragment) {
    const target = document.getElementById(fragment.slice(1));
    if (!target || target.closest("#causes")) return;
    target.closest("details")?.setAttribute("open", "");
    if (target.hidden) {
      form.reset();
      applyFilter();
    }
    target.scrollIntoView({ block: target.matches("tr") ? "center" : "start" });
  }

  // A run's page may have been copied alone, so it links to other files only if the index opened it.
  const isAlone = document.getElementById("timeline") && location.search !== "?index";
  for (const link of document.querySelectorAll("a[href]:not([href^='#'])")) {
    const file = link.getAttribute("href");
    if (isAlone) {
      link.removeAttribute("href");
      if (link.matches("nav a")) link.textContent = file === "index.html" ? "" : file;
    } else if (file.endsWith(".html") && file !== "index.html") {
      link.search = "index";
    }
  }

  // A page from a plain HTTP server has no clipboard, so the reader gets the selected text.
  const copy = document.getElementById("copy");
  copy?.removeAttribute("hidden");
  copy?.addEventListener("click", async () => {
    const markdown = document.getElementById("markdown");
    try {
      await navigator.clipboard.writeText(markdown.textContent);
      copy.textContent = "Copied";
    } catch {
      reveal("#markdown");
      getSelection().selectAllChildren(markdown);
    }
  });

  if (form) {
    form.hidden = false;
    form.addEventListener("submit", (event) => event.preventDefault());
    form.addEventListener("input", applyFilter);
    // On the way back, a browser fills in the form again only after this script has run.
    addEventListener("pageshow", () => setTimeout(applyFilter));
    applyFilter();
  }
  for (const type of ["load", "hashchange"]) addEventListener(type, () => reveal(location.hash));
  addEventListener("click", (event) => {
    // Following a link to the current fragment fires no event.
    if (event.target.closest("a")?.getAttribute("href") !== location.hash) return;
    event.preventDefault();
    reveal(location.hash);
  });
})();
