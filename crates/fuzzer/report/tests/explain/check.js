// Measures a page in the browser and adds a report, which the test reads.
addEventListener("load", () => {
  const all = (selector, root = document) => [...root.querySelectorAll(selector)];
  const style = (selector, property) => all(selector).map((node) => getComputedStyle(node)[property])[0];
  const press = (key) => document.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));

  const box = (node) => {
    const range = document.createRange();
    range.selectNodeContents(node);
    const { left, right, top, bottom } = range.getBoundingClientRect();
    return { left, right, top, bottom, text: node.textContent.slice(0, 40) };
  };
  const timeLine = document.querySelector(".time-line");
  const callLabels = timeLine ? all(".track span", timeLine) : [];
  const texts = () => {
    const selector = ".line, [open] > .records > div, .chart text, .number, .lanes span, h1, header p, label";
    return [...all(selector), ...callLabels].map(box).filter((b) => b.right > b.left);
  };

  const overlaps = () => {
    const apart = (a, b) => a.right <= b.left + 0.5 || b.right <= a.left + 0.5 || a.bottom <= b.top + 0.5 || b.bottom <= a.top + 0.5;
    const boxes = texts().sort((a, b) => a.top - b.top);
    const found = [];
    boxes.forEach((a, at) => {
      for (let next = at + 1; next < boxes.length && boxes[next].top < a.bottom; next++) {
        if (!apart(a, boxes[next])) found.push(a.text + " / " + boxes[next].text);
      }
    });
    return found.slice(0, 5);
  };

  // Describes the lines and bands of the diagram by the lanes and rows in which they start and end.
  const diagram = () => {
    const rows = all(".row").map((row) => [row.id, row.getBoundingClientRect()]);
    const lanes = all(".lanes span").map((lane) => [lane.textContent, lane.getBoundingClientRect()]);
    const rowAt = (y) => rows.find(([, rect]) => rect.top <= y && y < rect.bottom)?.[0];
    const laneAt = (x) => lanes.find(([, rect]) => rect.left <= x && x < rect.right)?.[0];
    const place = (path, length) => {
      const { x, y } = path.getPointAtLength(length);
      const point = new DOMPoint(x, y).matrixTransform(path.getScreenCTM());
      return `${laneAt(point.x)} in ${rowAt(point.y)}`;
    };

    const shapes = {};
    for (const message of all(".chart g.message:not(.pending)")) {
      const paths = all("path:not(.head, .cross)", message);
      const [first, last] = [paths[0], paths.at(-1)];
      const name = message.querySelector("title").textContent.split(" ")[0];
      shapes[name] = `${place(first, 0)} to ${place(last, last.getTotalLength())}`;
    }
    for (const band of all(".chart .down, .chart .split")) {
      const { top, bottom } = band.getBoundingClientRect();
      shapes[band.textContent] = `${rowAt(top)} to ${rowAt(bottom)}`;
    }
    return shapes;
  };

  const layout = () => ({
    texts: texts().length,
    overlaps: overlaps(),
    diagram: diagram(),
    labels: all(".chart text").map((label) => label.textContent),
    openRows: all("details.text[open]").length,
  });

  const report = {
    dark: matchMedia("(prefers-color-scheme: dark)").matches,
    paper: style("body", "backgroundColor"),
    failure: style(".records .failure", "color"),
    out: style(".row.out", "opacity"),
    in: style(".row.in", "opacity"),
    timeLineBottom: timeLine && Math.round(timeLine.parentNode.nextElementSibling.getBoundingClientRect().bottom),
    cutLabels: callLabels.filter((label) => label.scrollWidth > label.clientWidth).length,
    chartIsLeftOfText: all(".chart > svg")[0].getBoundingClientRect().right <= Math.min(...all(".line").map((line) => box(line).left)),
    collapsed: layout(),
  };
  press("e");
  report.expanded = layout();
  report.keys = [..."jjk"].map((key) => {
    press(key);
    return location.hash;
  });

  const out = document.createElement("pre");
  out.id = "report";
  out.textContent = JSON.stringify(report);
  document.body.append(out);
});
