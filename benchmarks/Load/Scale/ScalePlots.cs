// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security;

namespace Load.Scale;

/// <summary>Draws SVG line charts with one line per manager implementation. Repeated measurements are plotted as their median.</summary>
internal static class ScalePlots
{
    private const int Left = 56,
        Right = 450,
        Top = 56,
        Bottom = 256;

    private static readonly string[] Colors = ["#0969da", "#bc4c00", "#1a7f37", "#8250df"];

    public static void Write(string[] files, string folder)
    {
        Dictionary<string, string>[] rows =
        [
            .. files.SelectMany(Read).Where(row => row["step"].Split(':') is ["join" or "create", ..] and not [_, _, not "wait"]),
        ];
        if (rows.Length == 0)
        {
            throw new ScaleException($"there is no join or create:N row in {string.Join(", ", files)}. Run these steps with --csv first.");
        }

        string[] programs = [.. rows.Select(row => row["program"]).Distinct().Order(StringComparer.Ordinal)];
        Directory.CreateDirectory(folder);
        foreach (
            (string step, string x, string work) in new[] { ("join", "nodes", "all nodes joined"), ("create", "tasks", "all tasks run") }
        )
        {
            foreach (
                (string name, string y, string title) in new[]
                {
                    ("time", "total_wall_s", $"Seconds until {work}"),
                    ("processor", "total_manager_s", $"Manager CPU seconds until {work}"),
                    ("memory", "rss_mib", $"MiB of the manager when {work}"),
                }
            )
            {
                (double X, double Y)[][] lines =
                [
                    .. programs.Select(program =>
                        rows.Where(row => row["program"] == program && row["step"].Split(':')[0] == step)
                            .GroupBy(row => Number(row[x]), row => Number(row[y]))
                            .Select(same => (same.Key, same.Median()))
                            .Order()
                            .ToArray()
                    ),
                ];
                if (lines.Any(line => line.Length > 0))
                {
                    string file = Path.Combine(folder, $"scale-{name}-{x}.svg");
                    File.WriteAllLines(file, Draw(title, x, programs, lines));
                    Console.WriteLine(file);
                }
            }
        }
    }

    private static IEnumerable<Dictionary<string, string>> Read(string file)
    {
        string[] names = ScaleTable.CsvHeader.Split(',');
        string[][] lines = [.. File.ReadLines(file).Where(line => line != "").Select(line => line.Split(','))];
        return lines.Take(1).All(cells => cells.SequenceEqual(names)) && lines.All(cells => cells.Length == names.Length)
            ? lines.Skip(1).Select(cells => names.Zip(cells).ToDictionary())
            : throw new ScaleException($"'{file}' does not have the columns of this program. Use a file that --csv has written.");
    }

    private static double Number(string text) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out double number)
            ? number
            : throw new ScaleException($"'{text}' is not a number. Use a file that --csv has written.");

    // Returns round values from 0 to at least the largest value.
    private static double[] Ticks(IEnumerable<double> values)
    {
        double max = Math.Max(values.Max(), 0.1);
        double step = new[] { 1, 2, 5, 10 }
            .Select(factor => factor * Math.Pow(10, Math.Floor(Math.Log10(max / 5))))
            .First(size => size * 5 >= max);
        return [.. Enumerable.Range(0, (int)Math.Ceiling(max / step) + 1).Select(i => i * step)];
    }

    private static IEnumerable<string> Draw(string title, string unit, string[] programs, (double X, double Y)[][] lines)
    {
        double[] xs = Ticks(lines.SelectMany(line => line).Select(point => point.X));
        double[] ys = Ticks(lines.SelectMany(line => line).Select(point => point.Y));
        double X(double value) => Math.Round(Left + ((Right - Left) * value / xs[^1]), 1);
        double Y(double value) => Math.Round(Bottom - ((Bottom - Top) * value / ys[^1]), 1);

        yield return """<svg xmlns="http://www.w3.org/2000/svg" width="480" height="300" viewBox="0 0 480 300" font-family="sans-serif" font-size="11">""";
        yield return $"""<rect width="480" height="300" fill="#fff"/><text x="{Left}" y="20" font-size="13" font-weight="bold">{title}</text>""";
        yield return $"""<text x="{(Left + Right) / 2}" y="{Bottom + 34}" text-anchor="middle">{unit}</text>""";
        foreach (double y in ys)
        {
            yield return $"""<path d="M{Left} {Y(y)}H{Right}" stroke="#ddd"/><text x="{Left - 6}" y="{Y(y) + 4:0.#}" text-anchor="end">{y:#,0.##}</text>""";
        }

        foreach (double x in xs)
        {
            yield return $"""<text x="{X(x)}" y="{Bottom + 16}" text-anchor="middle">{x:#,0.##}</text>""";
        }

        for (int i = 0; i < lines.Length; i++)
        {
            string color = Colors[i % Colors.Length];
            string points = string.Join(' ', lines[i].Select(p => $"{X(p.X)},{Y(p.Y)}"));
            yield return $"""<text x="{Left + (100 * i)}" y="40" fill="{color}">● {SecurityElement.Escape(programs[i])}</text>""";
            yield return $"""<polyline points="{points}" fill="none" stroke="{color}" stroke-width="2"/>""";
            yield return string.Concat(lines[i].Select(p => $"""<circle cx="{X(p.X)}" cy="{Y(p.Y)}" r="3" fill="{color}"/>"""));
        }

        yield return "</svg>";
    }
}
