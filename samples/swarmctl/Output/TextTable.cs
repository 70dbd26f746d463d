// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>A plain text table with headings. Each column is as wide as its widest cell, plus a gap.</summary>
/// <param name="gap">The number of spaces between columns.</param>
internal sealed class TextTable(int gap, params string[] headings)
{
    /// <summary>The column gap for <c>ls</c> tables.</summary>
    public const int ListGap = 2;

    /// <summary>The column gap for <c>inspect</c> tables.</summary>
    public const int InspectGap = 4;

    // The heading row and its underline.
    private const int HeadingRows = 2;

    private readonly List<(string Heading, string[] Cells)> _hidden = [];
    private readonly List<string[]> _rows = [headings, Array.ConvertAll(headings, static h => new string('-', h.Length))];

    /// <summary>Creates an <c>ls</c> table with one row per object.</summary>
    public static TextTable Of<T>(IEnumerable<T> objects, params (string Heading, Func<T, string> Cell)[] columns)
    {
        var table = new TextTable(ListGap, Array.ConvertAll(columns, static c => c.Heading));
        foreach (T o in objects)
        {
            table.Add(Array.ConvertAll(columns, c => c.Cell(o)));
        }

        return table;
    }

    /// <summary>Adds a row.</summary>
    /// <param name="cells">One cell for each heading. Line breaks become spaces.</param>
    public void Add(params string[] cells) =>
        _rows.Add(Array.ConvertAll(cells, static c => UntrustedText.Sanitize(c.ReplaceLineEndings(" "))));

    /// <summary>Adds a column that only templates can use, for example because its values are long.</summary>
    /// <param name="cells">The values, one for each row.</param>
    public TextTable AddHidden(string heading, IEnumerable<string> cells)
    {
        _hidden.Add((heading, [.. cells]));
        return this;
    }

    /// <summary>Adds a column once all rows have been added. A column that isn't shown is still available to templates.</summary>
    public TextTable AddColumn(string heading, IEnumerable<string> cells, bool isShown = true)
    {
        if (!isShown)
        {
            return AddHidden(heading, cells);
        }

        string[] column =
        [
            heading,
            new string('-', heading.Length),
            .. cells.Select(static c => UntrustedText.Sanitize(c.ReplaceLineEndings(" "))),
        ];
        for (int i = 0; i < _rows.Count; i++)
        {
            _rows[i] = [.. _rows[i], column[i]];
        }

        return this;
    }

    /// <summary>Renders each row using a template.</summary>
    /// <param name="template">The template, which can reference both columns and object fields.</param>
    /// <param name="objects">The underlying objects, one per row.</param>
    /// <exception cref="Swarm.Core.SwarmException">The template uses a field that does not exist.</exception>
    public void WriteTo(TextWriter output, Template template, IReadOnlyList<IMessage> objects)
    {
        string[] names = [.. _rows[0], .. _hidden.Select(static c => c.Heading)];
        string[] lines =
        [
            .. objects.Select(
                (o, i) => template.Format(new TableRow(names, [.. _rows[i + HeadingRows], .. _hidden.Select(c => c.Cells[i])], o))
            ),
        ];
        if (!template.IsTable)
        {
            foreach (string line in lines)
            {
                output.WriteLine(line);
            }

            return;
        }

        string[] selected = template.FormatHeadings(names).Split('\t');
        var table = new TextTable(gap, selected);
        foreach (string line in lines)
        {
            table.Add([.. line.Split('\t').Concat(Enumerable.Repeat("", selected.Length)).Take(selected.Length)]);
        }

        table.WriteTo(output);
    }

    /// <summary>Writes the table.</summary>
    public void WriteTo(TextWriter output)
    {
        int last = _rows[0].Length - 1;
        int[] widths = new int[last];
        for (int i = 0; i < last; i++)
        {
            int column = i;
            widths[i] = _rows.Max(r => r[column].Length) + gap;
        }

        foreach (string[] row in _rows)
        {
            for (int i = 0; i < last; i++)
            {
                output.Write(row[i].PadRight(widths[i]));
            }

            output.WriteLine(row[last]);
        }
    }
}
