// Adds zoom, pan, hover details and cause selection to the timeline, which is complete without them.
// Times are in nanoseconds. Positions are in percent of the plot's width.
(() => {
  "use strict";
  const MAX_ROUTINE_MESSAGES = 80; // More than this in view are hidden unless requested.
  const MAX_BOLD_MESSAGES = 30;
  const SHORTEST_VIEW = 1e5;
  const TICK_PIXELS = 80;
  const MAX_LABEL_SHIFT_PIXELS = 150;

  const figure = d3.select("#timeline");
  const lanes = figure.select(".lanes").classed("zoomable", true);
  const ruler = figure.select(".ruler");
  const causeLinks = new Set(d3.selectAll("#causes a").nodes().map((link) => link.hash));
  const isZoomed = () => d3.zoomTransform(lanes.node()).k > 1;
  const clamp = (value, low, high) => Math.max(low, Math.min(high, value));
  const intersect = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

  // The axis is linear between its knots, which are [time, position] pairs.
  const knots = JSON.parse(figure.attr("data-scale"));
  const pieces = knots.slice(1).map(([t1, x1], i) => ({ t0: knots[i][0], x0: knots[i][1], t1, x1 }))
    .filter((piece) => piece.t1 > piece.t0);
  function position(time) {
    const { t0, t1, x0, x1 } = pieces.find((piece) => time <= piece.t1) ?? pieces.at(-1);
    return x0 + (x1 - x0) * (time - t0) / (t1 - t0);
  }

  ruler.selectAll(".tick").remove();
  const shapes = lanes.selectAll("[data-ns]").datum(function () {
    const [from, to] = this.dataset.ns.split(" ").map(Number).map(position);
    const [ha, hb] = ["--ha", "--hb"].map((name) => this.style.getPropertyValue(name));
    return { from, to, details: this.title, height: ha && d3.interpolateNumber(ha, hb) };
  });

  // Returns the plot's left and right edge, in pixels from the left of the lanes.
  function plotEdges() {
    const { left, right } = ruler.node().getBoundingClientRect();
    const origin = lanes.node().getBoundingClientRect().left;
    return [left - origin, right - origin];
  }

  // Cuts each shape to the view. Keys and arrows keep their slope.
  function placeShapes(zoomed) {
    shapes.each(function ({ from, to, height }) {
      const [a, b] = [zoomed(from), zoomed(to)];
      this.hidden = b < -0.01 || a > 100.01;
      if (this.hidden) return;
      const [left, right] = [clamp(a, 0, 100), clamp(b, 0, 100)];
      const [start, end] = b > a ? [(left - a) / (b - a), (right - a) / (b - a)] : [0, 1];
      const shape = d3.select(this).style("--a", left).style("--b", right).classed("unfinished", end < 1);
      if (height) shape.style("--ha", height(start)).style("--hb", height(end));
      const y = (fraction) => `${100 * (this.querySelector(".up") ? 1 - fraction : fraction)}%`;
      shape.select("line").attr("y1", () => y(start)).attr("y2", () => y(end));
    });
  }

  function placeTicks(zoomed, width) {
    const spacing = 100 * TICK_PIXELS / width;
    const ticks = [];
    for (const { t0, t1, x0, x1 } of pieces) {
      const [a, b] = [zoomed(x0), zoomed(x1)];
      if (b - a < spacing / 2) continue;
      const timeAt = (x) => t0 + (t1 - t0) * (clamp(x, a, b) - a) / (b - a);
      const least = Math.max(1, (t1 - t0) * Math.min(spacing / (b - a), 0.4));
      const step = [1, 2, 5, 10].map((n) => n * 10 ** Math.floor(Math.log10(least))).find((n) => n >= least);
      for (let time = Math.ceil(timeAt(-0.01) / step) * step; time <= timeAt(100); time += step) {
        const x = zoomed(position(time));
        if (x > (ticks.length ? ticks.at(-1).x + spacing * 0.8 : -0.02) && x <= 100) ticks.push({ time, x });
      }
    }
    // On a narrow plot, all pieces can be too short for a round time.
    if (ticks.length < 2 && !isZoomed()) {
      ticks.splice(0, 1, ...[knots[0], knots.at(-1)].map(([time, x]) => ({ time: Number(time.toPrecision(4)), x })));
    }
    ruler.selectAll(".tick").data(ticks)
      .join((enter) => enter.append("a").attr("class", "tick").call((tick) => tick.append("i")))
      .style("--a", (tick) => tick.x)
      .select("i").text((tick) => `${tick.time / 1e9} s`);
  }

  // Moves the labels of each lane apart, and hides those that do not fit.
  function placeLabels() {
    lanes.selectAll("a > b").style("--shift", "0px");
    const measure = (parent) => [...parent.querySelectorAll("a:not([hidden]) > b")]
      .map((node) => ({ node, box: node.getBoundingClientRect() }));
    const rows = lanes.selectAll(".lane").nodes().map(measure);
    const messages = measure(lanes.select(".arrows").node());
    const edge = lanes.node().getBoundingClientRect().right;
    const placed = rows.flatMap((row) => spread(row, edge));
    placed.push(...placeInnerLabels(placed));

    // A message to five nodes, or its retries, need only one label.
    const obstacles = lanes.selectAll(".name, .role-bar.master:not([hidden])").nodes().map((name) => ({ box: name.getBoundingClientRect() }));
    const repeated = new Set();
    for (const label of messages) {
      const { box, node } = label;
      const text = node.textContent.split(" ", 2);
      const keys = [`${text} ${node.parentNode.classList[0]} from ${node.parentNode.style.getPropertyValue("--from")}`, `${text} at ${Math.round(box.left / 20)}`];
      const collides = !findRoom(label, obstacles.concat(placed), edge);
      if (node.classList.toggle("crowded", collides || keys.some((key) => repeated.has(key)))) continue;
      placed.push(label);
      keys.forEach((key) => repeated.add(key));
    }
  }

  // Moves a message's label to a free place in its sender's lane. Returns false if nothing is free.
  function findRoom({ node, box }, placed, edge) {
    const { x, y } = box;
    const sender = lanes.selectAll(".lane").nodes()[node.parentNode.style.getPropertyValue("--from")];
    const { top, bottom } = sender.getBoundingClientRect();
    for (const dx of [0, -box.width - 8, 20, -box.width - 28, 45, -box.width - 53]) {
      for (const dy of [bottom - box.height - y, 0, top - y]) {
        Object.assign(box, { x: x + dx, y: y + dy });
        node.style.setProperty("--shift", `${dx}px ${dy}px`);
        if (box.right <= edge && !placed.some((other) => intersect(box, other.box))) return true;
      }
    }
    return false;
  }

  // Indents each label inside a shape past the labels that would cover it. Returns those that fit.
  function placeInnerLabels(floating) {
    const nodes = lanes.selectAll(".lane a:not([hidden]) > i").style("text-indent", null).nodes();
    const labels = nodes.map((node) => {
      const text = document.createRange();
      text.selectNodeContents(node);
      return { node, box: text.getBoundingClientRect(), shape: node.getBoundingClientRect() };
    });

    const shown = [];
    const obstacles = floating.map(({ box }) => box).sort((a, b) => a.left - b.left);
    for (const label of labels) {
      const { node, box, shape } = label;
      for (const other of obstacles) if (intersect(box, other)) box.x = other.right + 3;
      const collides = shown.some((other) => intersect(box, other.box));
      if (node.classList.toggle("crowded", box.right > shape.right || collides)) continue;
      node.style.textIndent = `${box.left - shape.left}px`;
      shown.push(label);
    }
    return shown;
  }

  // Pushes overlapping labels to the right, then pulls them back inside `edge`. Returns those shown.
  // The labels are in the order of time, and stay so. In a full lane, the label of a cause
  // hides its neighbours. It is never hidden itself.
  function spread(row, edge) {
    let end = -Infinity;
    const isFull = row.length > 10;
    const limit = isFull ? 10 : MAX_LABEL_SHIFT_PIXELS;
    const causes = row.filter(({ node }) => causeLinks.has(node.parentNode.hash));
    const [plotLeft, plotRight] = plotEdges();
    const isTooNarrow = row.reduce((sum, { box }) => sum + box.width, 0) > plotRight - plotLeft;
    const shown = row.filter((label) => {
      label.x = Math.max(label.box.left, end);
      const coversCause = causes.some(({ box }) => label.x < box.right && box.left < label.x + label.box.width);
      const hasNoRoom = label.x - label.box.left > limit || (isFull && coversCause) ||
        (isTooNarrow && label.node.matches(".mark > b"));
      if (label.node.classList.toggle("crowded", hasNoRoom && !causes.includes(label))) return false;
      end = label.x + label.box.width + 2;
      return true;
    });
    for (const { node, box, x } of shown.reverse()) {
      // Put the label of a mark at the edge on the other side of its symbol.
      if (x + box.width > edge && node.matches(".mark > b")) edge = Math.min(edge, box.left - 14);
      const left = Math.min(x, edge - box.width);
      node.style.setProperty("--shift", `${left - box.left}px`);
      box.x = left;
      edge = left - 2;
    }
    return shown;
  }

  function draw() {
    const transform = d3.zoomTransform(lanes.node());
    const [left, right] = plotEdges();
    const width = right - left;
    const zoomed = (x) => 100 * (transform.applyX(left + x * width / 100) - left) / width;
    placeShapes(zoomed);
    placeTicks(zoomed, width);
    const routine = lanes.selectAll(".routine:not([hidden])").size();
    lanes.classed("zoomed", transform.k > 1).classed("sparse", transform.k > 4 && routine <= MAX_ROUTINE_MESSAGES);
    lanes.classed("busy", lanes.selectAll(":is(.lost, .delayed):not([hidden], .routine)").size() > MAX_BOLD_MESSAGES);
    placeLabels();
    tooltip.property("hidden", true);
  }

  // Hover details replace the browser's slow tooltips.
  const tooltip = d3.select("body").append("div").attr("id", "tooltip").property("hidden", true);
  shapes.attr("title", null).filter((shape) => shape.details)
    .attr("aria-label", (shape) => shape.details)
    .on("mousemove", (shape) => {
      const { offsetWidth } = tooltip.text(shape.details).property("hidden", false).node();
      tooltip.style("left", `${Math.min(d3.event.clientX + 12, innerWidth - offsetWidth - 24)}px`)
        .style("top", `${d3.event.clientY + 16}px`);
    })
    .on("mouseleave", () => tooltip.property("hidden", true));

  // Zoom and pan. The buttons and keys zoom towards the selected cause or the violation.
  const duration = knots.at(-1)[0] - knots[0][0];
  const zoom = d3.zoom().scaleExtent([1, Math.max(2, duration / SHORTEST_VIEW)]).on("zoom", draw);
  const pixelOf = (shape) => d3.interpolateNumber(...plotEdges())(shape.datum().from / 100);
  function zoomBy(factor) {
    const focus = lanes.select(":is(.cause.selected, .overlap):not([hidden])");
    const x = focus.empty() ? NaN : d3.zoomTransform(lanes.node()).applyX(pixelOf(focus));
    lanes.call(zoom.scaleBy, factor, x >= plotEdges()[0] ? [x, 0] : undefined);
  }
  const panBy = (pixels) => lanes.call(zoom.translateBy, pixels / d3.zoomTransform(lanes.node()).k, 0);
  function reset() {
    const extent = plotEdges().map((x) => [x, 0]);
    lanes.call(zoom.extent(extent).translateExtent(extent).transform, d3.zoomIdentity);
  }
  const keys = {
    "+": () => zoomBy(2),
    "-": () => zoomBy(0.5),
    0: reset,
    ArrowLeft: () => panBy(100),
    ArrowRight: () => panBy(-100),
  };
  // One finger scrolls the page, unless there is a zoomed view to pan.
  zoom.filter(() => !d3.event.button && (d3.event.touches?.length !== 1 || isZoomed()));
  lanes.call(zoom).style("touch-action", "pan-y").on("keydown", () => keys[d3.event.key]?.());
  figure.select(".zoom").property("hidden", false);
  figure.select("#zoom-in").on("click", keys["+"]);
  figure.select("#zoom-out").on("click", keys["-"]);
  figure.select("#zoom-reset").on("click", reset);

  // Highlights the cause that the URL names, and pans to it if it is out of view.
  function selectCause() {
    d3.selectAll(".selected").classed("selected", false);
    const item = document.getElementById(location.hash.slice(1));
    if (!item?.matches("#causes li")) return;
    const links = [location.hash, item.querySelector(".time").hash];
    item.classList.add("selected");
    shapes.classed("selected", (_, i, nodes) => links.includes(nodes[i].hash));
    const pin = lanes.select(".cause.selected[hidden]");
    if (!pin.empty()) lanes.call(zoom.translateTo, pixelOf(pin), 0);
  }
  d3.selectAll("#causes li, .lanes .cause").on("click", function () {
    if (d3.event.target.matches(".time")) return;
    d3.event.preventDefault();
    location.replace(this.hash ?? `#${this.id}`);
    selectCause();
  });

  figure.selectAll(".legend li").property("hidden", function () {
    return lanes.select(`.${this.firstChild.className}`).empty();
  });
  d3.select(window).on("resize", reset).on("hashchange", selectCause);
  reset();
  selectCause();
})();
