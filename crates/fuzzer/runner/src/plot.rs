//! SVG line charts for a [`Document`](modelfuzz_report::Document).

use modelfuzz_report::escape;

const WIDTH: f64 = 620.0;
const HEIGHT: f64 = 300.0;

/// The left, right, top and bottom margins, which hold the labels.
const MARGINS: [f64; 4] = [64.0, 16.0, 12.0, 44.0];

/// The number of line styles in `document.css`.
const STYLES: usize = 4;

/// A data series.
#[derive(Clone, Debug, PartialEq)]
pub struct Curve {
    /// The name in the legend.
    pub name: String,
    /// Pairs of x and y, from left to right.
    pub points: Vec<(f64, f64)>,
}

/// A line chart.
#[derive(Clone, Debug, PartialEq)]
pub struct Plot {
    /// The x-axis title.
    pub x: String,
    /// The y-axis title.
    pub y: String,
    /// Whether the x axis is logarithmic.
    pub is_logarithmic: bool,
    /// The curves.
    pub curves: Vec<Curve>,
}

impl Plot {
    /// Returns the figure with a legend.
    pub fn svg(&self) -> String {
        let [left, right, top, bottom] = MARGINS;
        let points = || self.curves.iter().flat_map(|curve| &curve.points);
        let x = Axis::new(
            self.is_logarithmic,
            points().map(|point| point.0),
            (left, WIDTH - right),
        );
        // In SVG, y grows downwards, so this axis starts at the larger position.
        let y = Axis::new(false, points().map(|point| point.1), (HEIGHT - bottom, top));

        let mut legend = String::new();
        let mut svg = self.frame(x, y);
        for (index, curve) in self.curves.iter().enumerate() {
            let class = format!("curve style{}", index % STYLES);
            let name = escape(&curve.name);
            legend.push_str(&format!(
                "<span><svg width=\"28\" height=\"10\" aria-hidden=\"true\"><line \
                 class=\"{class}\" x1=\"0\" y1=\"5\" x2=\"28\" y2=\"5\"/></svg> {name}</span> "
            ));

            let place = |(at, value): &(f64, f64)| {
                format!("{:.1} {:.1}", x.position(*at), y.position(*value))
            };
            let line = curve.points.iter().map(place).collect::<Vec<_>>().join("L");
            if !line.is_empty() {
                push_line!(
                    svg,
                    "<path class=\"{class}\" d=\"M{line}\"><title>{name}</title></path>"
                );
            }
        }

        let title = escape(&format!("{} over {}", self.y, self.x));
        format!(
            "<p class=\"legend\">{}</p>\n\
             <svg width=\"{WIDTH}\" height=\"{HEIGHT}\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" \
             role=\"img\" aria-label=\"{title}\">\n\
             {svg}</svg>\n",
            legend.trim_end()
        )
    }

    /// Draws the grid, tick labels and axis titles.
    fn frame(&self, x: Axis, y: Axis) -> String {
        let [left, right, top, bottom] = MARGINS;
        let floor = HEIGHT - bottom;
        let end = WIDTH - right;
        let mut svg = String::new();

        for tick in y.ticks() {
            let at = y.position(tick);
            let name = label(tick);
            push_line!(
                svg,
                "<line class=\"grid\" x1=\"{left}\" y1=\"{at:.1}\" x2=\"{end}\" y2=\"{at:.1}\"/>"
            );
            push_line!(
                svg,
                "<text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{name}</text>",
                left - 6.0,
                at + 4.0
            );
        }

        for tick in x.ticks() {
            let at = x.position(tick);
            let name = label(tick);
            push_line!(
                svg,
                "<line class=\"grid\" x1=\"{at:.1}\" y1=\"{top}\" x2=\"{at:.1}\" y2=\"{floor}\"/>"
            );
            push_line!(
                svg,
                "<text x=\"{at:.1}\" y=\"{}\" text-anchor=\"middle\">{name}</text>",
                floor + 16.0
            );
        }

        let middle = f64::midpoint(left, end);
        let below = HEIGHT - 6.0;
        let centre = f64::midpoint(top, floor);
        let (x, y) = (escape(&self.x), escape(&self.y));
        push_line!(
            svg,
            "<text x=\"{middle}\" y=\"{below}\" text-anchor=\"middle\">{x}</text>"
        );
        push_line!(
            svg,
            "<text x=\"12\" y=\"{centre}\" text-anchor=\"middle\" transform=\"rotate(-90 12 \
             {centre})\">{y}</text>"
        );
        svg
    }
}

/// An axis that maps a range of numbers to a range of pixels.
#[derive(Clone, Copy, Debug)]
struct Axis {
    is_logarithmic: bool,
    from: f64,
    to: f64,
    pixels: (f64, f64),
}

impl Axis {
    /// Creates an axis spanning all finite values. A logarithmic axis ignores non-positive ones.
    fn new(is_logarithmic: bool, numbers: impl Iterator<Item = f64>, pixels: (f64, f64)) -> Axis {
        let mut from = f64::INFINITY;
        let mut to = f64::NEG_INFINITY;
        for number in numbers {
            if number.is_finite() && (!is_logarithmic || number > 0.0) {
                from = from.min(number);
                to = to.max(number);
            }
        }
        if !is_logarithmic {
            from = from.min(0.0);
        }

        // `position` divides by the length of the range.
        if from >= to {
            to = if to.is_finite() && to > 0.0 {
                to * 2.0
            } else {
                1.0
            };
            from = if is_logarithmic { to / 10.0 } else { 0.0 };
        }

        Axis {
            is_logarithmic,
            from,
            to,
            pixels,
        }
    }

    /// Returns the position of a number in pixels.
    fn position(self, number: f64) -> f64 {
        let share = if self.is_logarithmic {
            (number.max(self.from) / self.from).ln() / (self.to / self.from).ln()
        } else {
            (number - self.from) / (self.to - self.from)
        };
        self.pixels.0 + share.clamp(0.0, 1.0) * (self.pixels.1 - self.pixels.0)
    }

    /// Returns the values at which to draw grid lines and labels.
    fn ticks(self) -> Vec<f64> {
        let mut ticks = if self.is_logarithmic {
            self.logarithmic_ticks()
        } else {
            self.linear_ticks()
        };

        // Because of rounding, the last number may be slightly larger than the end.
        let end = self.to + (self.to - self.from).abs() * 1e-9;
        ticks.retain(|tick| (self.from..=end).contains(tick));
        ticks
    }

    fn logarithmic_ticks(self) -> Vec<f64> {
        let first = self.from.log10().floor() as i32;
        let last = self.to.log10().ceil() as i32;

        // A short axis spans few powers of ten, so label intermediate values as well.
        let factors: &[f64] = if last - first > 3 {
            &[1.0]
        } else {
            &[1.0, 2.0, 5.0]
        };

        let mut ticks = Vec::new();
        for power in first..=last {
            for factor in factors {
                ticks.push(factor * 10_f64.powi(power));
            }
        }
        ticks
    }

    fn linear_ticks(self) -> Vec<f64> {
        // The step is the first round number that is at least a fifth of the axis.
        let fifth = (self.to - self.from) / 5.0;
        let magnitude = 10_f64.powf(fifth.log10().floor());
        let steps = [1.0, 2.0, 5.0].map(|factor| factor * magnitude);
        let step = steps
            .into_iter()
            .find(|step| *step >= fifth)
            .unwrap_or(10.0 * magnitude);

        // Twelve numbers are more than enough. `ticks` removes those beyond the axis.
        let first = (self.from / step).ceil();
        (0..12)
            .map(|index| (first + f64::from(index)) * step)
            .collect()
    }
}

/// Formats a number compactly, as in `2.5k`.
fn label(number: f64) -> String {
    let (value, unit) = match number {
        _ if number >= 1e9 => (number / 1e9, "G"),
        _ if number >= 1e6 => (number / 1e6, "M"),
        _ if number >= 1e3 => (number / 1e3, "k"),
        _ => (number, ""),
    };

    let text = format!("{value:.3}");
    format!("{}{unit}", text.trim_end_matches('0').trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_has_a_line_and_a_legend_for_each_curve() {
        let curve = |name: &str, points: &[(f64, f64)]| Curve {
            name: name.to_owned(),
            points: points.to_vec(),
        };
        let curves = vec![
            curve("a & b", &[(1.0, 10.0), (100.0, 20.0)]),
            curve("c", &[]),
        ];
        let figure = Plot {
            x: "runs".to_owned(),
            y: "states".to_owned(),
            is_logarithmic: true,
            curves,
        }
        .svg();

        let path =
            "<path class=\"curve style0\" d=\"M64.0 134.0L604.0 12.0\"><title>a &amp; b</title>";
        assert!(figure.contains(path), "{figure}");
        assert_eq!(
            (
                figure.matches("<path").count(),
                figure.matches("<span>").count()
            ),
            (1, 2)
        );
        assert!(
            !figure.contains("NaN") && !figure.contains("inf"),
            "{figure}"
        );
    }

    #[test]
    fn positions_have_the_order_of_their_numbers() {
        let axis = Axis::new(false, [4.0, 100.0, f64::INFINITY].into_iter(), (0.0, 200.0));
        assert_eq!(
            [0.0, 50.0, 100.0, 1000.0].map(|number| axis.position(number)),
            [0.0, 100.0, 200.0, 200.0]
        );
        assert_eq!(axis.ticks(), [0.0, 20.0, 40.0, 60.0, 80.0, 100.0]);

        let axis = Axis::new(true, [0.0, 1.0, 10_000.0].into_iter(), (200.0, 0.0));
        let positions = [0.0, 1.0, 100.0, 10_000.0].map(|number| axis.position(number).round());
        assert_eq!(positions, [200.0, 200.0, 100.0, 0.0]);
        assert_eq!(axis.ticks(), [1.0, 10.0, 100.0, 1000.0, 10_000.0]);
    }

    #[test]
    fn an_axis_without_numbers_is_valid() {
        for is_logarithmic in [false, true] {
            for numbers in [&[][..], &[0.0], &[7.0, 7.0], &[f64::NAN]] {
                let axis = Axis::new(is_logarithmic, numbers.iter().copied(), (0.0, 10.0));
                assert!(
                    axis.position(7.0).is_finite() && axis.ticks().len() < 20,
                    "{axis:?}"
                );
            }
        }
    }

    #[test]
    fn labels_are_short() {
        assert_eq!(
            [0.05, 1.0, 2500.0, 1_000_000.0].map(label),
            ["0.05", "1", "2.5k", "1M"]
        );
    }
}
