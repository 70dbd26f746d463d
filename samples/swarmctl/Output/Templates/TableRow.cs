// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace Swarm.Samples.Swarmctl;

/// <summary>A row of a table, as the data of a template. Templates can also use the fields of the object behind the row.</summary>
/// <param name="headings">The headings of the table.</param>
/// <param name="cells">The cells. Each heading has one.</param>
/// <param name="source">The object. Null for none.</param>
internal sealed class TableRow(IReadOnlyList<string> headings, IReadOnlyList<string> cells, IMessage? source)
{
    /// <summary>Gets the object behind the row. Null for none.</summary>
    public IMessage? Source => source;

    /// <summary>Gets the names and the values of the columns. A name is the heading without spaces, as in <c>docker --format</c>.</summary>
    public IEnumerable<(string Name, string Value)> Columns => headings.Select(NameOf).Zip(cells);

    /// <summary>Checks whether a name in a template means a column.</summary>
    /// <param name="heading">The heading of the column.</param>
    /// <param name="name">The name, in any case.</param>
    /// <returns>True if it is the same.</returns>
    public static bool IsColumn(string heading, string name) => string.Equals(NameOf(heading), name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Gets the value of a column.</summary>
    /// <param name="name">The name, in any case.</param>
    /// <param name="value">The value.</param>
    /// <returns>False if the table does not have this column.</returns>
    public bool TryGet(string name, [NotNullWhen(true)] out string? value)
    {
        for (int i = 0; i < headings.Count; i++)
        {
            if (IsColumn(headings[i], name))
            {
                value = cells[i];
                return true;
            }
        }

        value = null;
        return false;
    }

    private static string NameOf(string heading) => heading.Replace(" ", "", StringComparison.Ordinal);
}
