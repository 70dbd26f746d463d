// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Load.Scale;

/// <summary>Prints the results, and appends them to the CSV file.</summary>
internal sealed class ScaleTable(ScaleOptions options)
{
    private static readonly (string Name, string Format)[] Columns =
    [
        ("nodes", "0"),
        ("tasks", "0"),
        ("wall_s", "0.00"),
        ("manager_s", "0.00"),
        ("load_s", "0.00"),
        ("rss_mib", "0"),
        ("threads", "0"),
        ("p50_ms", "0.0"),
        ("p99_ms", "0.0"),
        ("late", "0"),
        ("reopened", "0"),
        ("core_%", "0.0"),
        ("kib/node", "0"),
        ("b/s/node", "0"),
    ];

    // Running totals by step name, so that one run yields several data points.
    private readonly Dictionary<string, (double Wall, double Manager)> _totals = [];
    private readonly Dictionary<string, double[]> _lastRows = [];

    public static string CsvHeader =>
        $"program,step,{string.Join(',', Columns.Select(column => column.Name))},total_wall_s,total_manager_s";

    /// <summary>Gets a value from the most recent step with the given name.</summary>
    public double Get(string step, string column) => _lastRows[step][Array.FindIndex(Columns, known => known.Name == column)];

    public void PrintHeader() => Print(options.Name, Columns.Select(column => column.Name), "");

    /// <summary>Writes the header to a new CSV file. Throws if the file is not writable.</summary>
    public void PrepareFile()
    {
        if (options.Csv is { } file)
        {
            File.AppendAllLines(file, new FileInfo(file) is { Exists: true, Length: > 0 } ? [] : [CsvHeader]);
        }
    }

    /// <summary>Adds a row with one value for each column. NaN leaves a cell empty.</summary>
    public void Add(ScaleStep step, double[] values, string note)
    {
        string[] cells =
        [
            .. values.Zip(Columns, (value, column) =>
                double.IsNaN(value) ? "" : value.ToString(column.Format, CultureInfo.InvariantCulture)
            ),
        ];
        Print(step.Text, cells, note);
        _lastRows[step.Name] = values;
        (double wall, double manager) = _totals.GetValueOrDefault(step.Name);
        (wall, manager) = _totals[step.Name] = (wall + values[2], manager + values[3]);
        if (options.Csv is { } file)
        {
            File.AppendAllLines(file, [$"{options.Name},{step.Text},{string.Join(',', cells)},{wall:0.00},{manager:0.00}"]);
        }
    }

    private static void Print(string title, IEnumerable<string> cells, string note)
    {
        string row = string.Concat(cells.Zip(Columns, (cell, column) => cell.PadLeft(Math.Max(column.Name.Length, 7) + 1)));
        Console.WriteLine($"{title, -16}{row}".TrimEnd() + $"  {note}".TrimEnd());
    }
}
