// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>A Go template such as <c>{{.Name}}</c>, as used by <c>docker --format</c>. Not thread-safe.</summary>
internal sealed partial class Template : GoTemplate
{
    private const string TablePrefix = "table ";

    private static readonly Dictionary<string, (int Min, Func<IReadOnlyList<object?>, object?> Run)> _functions = new(
        StringComparer.Ordinal
    )
    {
        ["json"] = (1, static a => TemplateValues.ToJson(a[0])),
        ["upper"] = (1, static a => TemplateValues.Format(a[0]).ToUpperInvariant()),
        ["lower"] = (1, static a => TemplateValues.Format(a[0]).ToLowerInvariant()),
        ["join"] = (2, static a => string.Join(TemplateValues.Format(a[1]), TemplateValues.ItemsOf(a[0]).Select(TemplateValues.Format))),
        ["len"] = (1, static a => a[0] is string text ? (long)text.Length : TemplateValues.ItemsOf(a[0]).LongCount()),
        ["index"] = (2, static a => a.Skip(1).Aggregate(a[0], Find)),
        ["eq"] = (2, static a => a.Skip(1).Any(other => TemplateValues.Format(other) == TemplateValues.Format(a[0]))),
        ["ne"] = (2, static a => TemplateValues.Format(a[0]) != TemplateValues.Format(a[1])),
        ["not"] = (1, static a => !TemplateValues.IsTrue(a[0])),
    };

    private readonly string _text;
    private object? _root;

    private Template(string text)
    {
        IsTable = text.StartsWith(TablePrefix, StringComparison.Ordinal);
        _text = (IsTable ? text[TablePrefix.Length..] : text)
            .Replace("\\t", "\t", StringComparison.Ordinal)
            .Replace("\\n", "\n", StringComparison.Ordinal);
    }

    /// <summary>
    /// Gets whether the template starts with <c>table</c>, which prints its tab-separated fields as columns with headings.
    /// </summary>
    public bool IsTable { get; }

    /// <summary>Parses a template.</summary>
    /// <param name="text">The template, which may contain <c>\t</c> and <c>\n</c> escapes.</param>
    /// <exception cref="SwarmException">The template is invalid (InvalidArgument).</exception>
    public static Template Parse(string text)
    {
        var template = new Template(text);
        try
        {
            // Formatting the headings validates the whole template without needing any data.
            template.FormatHeadings([]);
            return template;
        }
        catch (FormatException e)
        {
            throw Invalid(e.Message);
        }
    }

    /// <summary>Creates an exception for an invalid template.</summary>
    public static SwarmException Invalid(string reason) => new(SwarmErrorCode.InvalidArgument, "invalid template: " + reason);

    /// <summary>Renders the template for an object.</summary>
    /// <param name="data">A message or a <see cref="TableRow"/>.</param>
    /// <returns>The rendered text.</returns>
    /// <exception cref="SwarmException">The template uses a field that the object does not have.</exception>
    public string Format(object data)
    {
        _root = data;
        return Run(_text, data);
    }

    /// <summary>Gets the table headings, each derived from the last field name in its expression.</summary>
    /// <param name="columns">The command's default column headings.</param>
    /// <returns>The headings, separated by tabs.</returns>
    public string FormatHeadings(IReadOnlyList<string> columns) => Run(_text, describe: action =>
        {
            string field = Word().Matches(action).LastOrDefault(static w => w.Value is ['.' or '$', _, ..])?.Value.Split('.')[^1] ?? "";
            return columns.FirstOrDefault(c => TableRow.IsColumn(c, field)) ?? field;
        });

    protected override object? Read(string word) =>
        IsSkipped
            ? null
            : word[0] switch
            {
                '"' => word[1..^1].Replace("\\\"", "\"", StringComparison.Ordinal).Replace("\\\\", "\\", StringComparison.Ordinal),
                '`' => word[1..^1],
                '.' or '$' => word.TrimStart('$')
                    .Split('.', StringSplitOptions.RemoveEmptyEntries)
                    .Aggregate(word[0] == '$' ? _root : Dot, TemplateValues.Get),
                _ => long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
                    ? number
                    : throw Invalid($"'{word}' is not a value. Put strings in quotes, and start field names with a dot"),
            };

    protected override object? Invoke(string name, IReadOnlyList<object?> arguments)
    {
        (int min, Func<IReadOnlyList<object?>, object?> run) = _functions.TryGetValue(name, out var function)
            ? function
            : throw Invalid($"unknown function '{name}'. Fields start with a dot, as in {{{{.Name}}}}");
        if (IsSkipped)
        {
            return null;
        }

        if (arguments.Count >= min)
        {
            return run(arguments);
        }

        throw Invalid($"function '{name}' requires {min} arguments, as in {{{{{name} .Name{(min > 1 ? " \"a\"" : "")}}}}}");
    }

    protected override string Print(object? value) => TemplateValues.Format(value);

    protected override bool IsTrue(object? value) => TemplateValues.IsTrue(value);

    protected override IEnumerable<object?> ElementsOf(object? value) => IsTrue(value) ? TemplateValues.ItemsOf(value) : [];

    // Whitespace between tokens is optional, as in {{-json.Name-}}.
    protected override string Normalize(string action) =>
        string.Join(
            ' ',
            Word()
                .Matches(action)
                .Select(word =>
                    word.Groups["other"].Success ? throw Invalid($"'{word}' is not expected in {{{{{action.Trim()}}}}}") : word.Value
                )
        );

    // A missing element isn't an error, because a label is often set on only some objects.
    private static object? Find(object? container, object? key) =>
        (container, key) switch
        {
            (IDictionary map, { } name) when map.Contains(name) => map[name],
            (IList list, long at) when at >= 0 && at < list.Count => list[(int)at],
            _ => null,
        };

    [GeneratedRegex(
        """
            ^-|-\z|/\*.*\*/|"(?:[^"\\]|\\.)*"|`[^`]*`|\$?(?:\.\w*)+|[$|()]|-?\d+|[A-Za-z]\w*|(?<other>\S)
            """
    )]
    private static partial Regex Word();
}
