// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Formats <c>inspect</c> output as aligned name-value pairs. Alignment restarts after each standalone line.</summary>
internal sealed class FieldList
{
    private const int Gap = 8;

    private readonly List<(string Name, string? Value)> _lines = [];

    /// <summary>Adds a field.</summary>
    /// <param name="name">The field name, including any indentation.</param>
    public void Add(string name, string value) => _lines.Add((name, ": " + value));

    /// <summary>Adds a field if it has a value.</summary>
    /// <param name="name">The field name, including any indentation.</param>
    /// <param name="value">The value, or null or empty to omit the field.</param>
    public void AddIfSet(string name, string? value)
    {
        if (!string.IsNullOrEmpty(value))
        {
            Add(name, value);
        }
    }

    /// <summary>Adds a heading in the name column.</summary>
    /// <param name="name">The heading.</param>
    public void AddHeading(string name) => _lines.Add((name, ""));

    /// <summary>Adds a standalone line, which restarts column alignment.</summary>
    /// <param name="text">The line.</param>
    public void AddLine(string text) => _lines.Add((text, null));

    /// <summary>Adds labels under a heading, sorted by key. Does nothing if there are no labels.</summary>
    /// <param name="indent">The indentation of each label.</param>
    public void AddLabels(string heading, string indent, IEnumerable<KeyValuePair<string, string>>? labels)
    {
        bool first = true;
        foreach ((string key, string value) in (labels ?? []).OrderBy(static l => l.Key, StringComparer.Ordinal))
        {
            if (first)
            {
                AddHeading(heading);
                first = false;
            }

            Add(indent + key, value);
        }
    }

    /// <summary>Writes the list.</summary>
    public void WriteTo(TextWriter output)
    {
        for (int start = 0; start < _lines.Count; )
        {
            if (_lines[start].Value is null)
            {
                output.WriteLine(Clean(_lines[start].Name));
                start++;
                continue;
            }

            int end = start;
            while (end < _lines.Count && _lines[end].Value is not null)
            {
                end++;
            }

            int width = _lines.Skip(start).Take(end - start).Max(static l => l.Name.Length) + Gap;
            for (; start < end; start++)
            {
                output.Write(Clean(_lines[start].Name).PadRight(width));
                output.WriteLine(Clean(_lines[start].Value!));
            }
        }
    }

    // Sanitize text that may come from workers, preserving line breaks in values such as certificates.
    private static string Clean(string text) => string.Join('\n', text.Split('\n').Select(UntrustedText.Sanitize));
}
