// SPDX-License-Identifier: Apache-2.0
namespace Load.Scale;

/// <summary>Collects measurements from several programs and prints their medians side by side.</summary>
internal sealed class Comparison
{
    public const int Runs = 3;

    private readonly List<(string Work, string Program, double Value)> _figures = [];

    public void Add(string work, string program, double value)
    {
        lock (_figures)
        {
            _figures.Add((work, program, value));
        }
    }

    /// <summary>Prints the table. Each ratio is the first program's value divided by another program's.</summary>
    public void Print()
    {
        string[] programs = [.. _figures.Select(figure => figure.Program).Distinct()];
        IEnumerable<string> ratios = programs.Skip(1).Select(other => $"{programs[0]} / {other}");
        Console.WriteLine($"\n| Medians of {Runs} runs | {string.Join(" | ", programs.Concat(ratios))} |");
        Console.WriteLine(string.Concat(Enumerable.Repeat("|---", 2 * programs.Length)) + "|");
        foreach (string work in _figures.Select(figure => figure.Work).Distinct())
        {
            double[] medians = [.. programs.Select(program => GetMedian(work, program))];
            IEnumerable<double> cells = medians.Concat(medians.Skip(1).Select(other => medians[0] / other));
            Console.WriteLine($"| {work} | {string.Join(" | ", cells.Select(Format))} |");
        }
    }

    private static string Format(double value)
    {
        if (double.IsNaN(value))
        {
            return "";
        }

        return value < 100 ? $"{value:0.00}" : $"{value:N0}";
    }

    private double GetMedian(string work, string program) =>
        _figures.Where(f => f.Work == work && f.Program == program).Select(f => f.Value).Median();
}
