// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// A text with fields of an object, in the template language of Go that <c>docker --format</c> uses: <c>{{.Name}}</c>. Supports fields,
/// pipelines, <c>if</c>, <c>range</c> and the functions of <see cref="TemplateFunctions"/>. Immutable.
/// </summary>
internal sealed partial class Template
{
    private const string TablePrefix = "table ";

    private readonly IReadOnlyList<Part> _parts;

    private Template(IReadOnlyList<Part> parts, bool isTable)
    {
        _parts = parts;
        IsTable = isTable;
    }

    /// <summary>
    /// Gets whether the output is a table with headings. Such a template starts with <c>table</c>, and tabs separate its columns.
    /// </summary>
    public bool IsTable { get; }

    /// <summary>Parses a template.</summary>
    /// <param name="text">The template. The two characters <c>\t</c> mean a tab, and <c>\n</c> a line break.</param>
    /// <returns>The template.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the template is invalid. The message contains the reason.</exception>
    public static Template Parse(string text)
    {
        bool isTable = text.StartsWith(TablePrefix, StringComparison.Ordinal);
        string body = (isTable ? text[TablePrefix.Length..] : text)
            .Replace("\\t", "\t", StringComparison.Ordinal)
            .Replace("\\n", "\n", StringComparison.Ordinal);
        var segments = new Queue<(bool IsAction, string Text)>();
        int end = 0;
        bool trimsNext = false;
        foreach (Match match in Action().Matches(body))
        {
            // {{- removes the spaces before it, and -}} removes the spaces after it.
            string before = trimsNext ? body[end..match.Index].TrimStart() : body[end..match.Index];
            segments.Enqueue((false, match.Value.StartsWith("{{-", StringComparison.Ordinal) ? before.TrimEnd() : before));
            segments.Enqueue((true, match.Groups[1].Value));
            end = match.Index + match.Length;
            trimsNext = match.Value.EndsWith("-}}", StringComparison.Ordinal);
        }

        segments.Enqueue((false, trimsNext ? body[end..].TrimStart() : body[end..]));
        if (segments.Any(static s => !s.IsAction && s.Text.Contains("{{", StringComparison.Ordinal)))
        {
            throw Invalid("}} is missing after {{");
        }

        return new Template(ParseParts(segments, isNested: false, out _), isTable);
    }

    /// <summary>Creates an error about a template.</summary>
    /// <param name="reason">The reason.</param>
    /// <returns>The exception.</returns>
    public static SwarmException Invalid(string reason) => new(SwarmErrorCode.InvalidArgument, "the template is invalid: " + reason);

    /// <summary>Writes an object with this template.</summary>
    /// <param name="data">The object: a message or a <see cref="TableRow"/>.</param>
    /// <returns>The text.</returns>
    /// <exception cref="SwarmException">The template uses a field that the object does not have.</exception>
    public string Format(object data)
    {
        var text = new StringBuilder();
        Append(text, _parts, data, data);
        return text.ToString();
    }

    /// <summary>Gets the headings of a table.</summary>
    /// <param name="columns">The headings of the columns that the command prints without a template.</param>
    /// <returns>The headings, separated by tabs.</returns>
    public string FormatHeadings(IReadOnlyList<string> columns) => string.Concat(_parts.Select(part => part switch
    {
        Literal literal => literal.Text,
        Value value => columns.FirstOrDefault(c => TableRow.IsColumn(c, value.Expression.FieldName)) ?? value.Expression.FieldName,
        _ => "",
    }));

    private static List<Part> ParseParts(Queue<(bool IsAction, string Text)> segments, bool isNested, out string end)
    {
        var parts = new List<Part>();
        while (segments.TryDequeue(out (bool IsAction, string Text) segment))
        {
            if (!segment.IsAction)
            {
                parts.Add(new Literal(segment.Text));
                continue;
            }

            string[] words = segment.Text.Split((char[]?)null, 2, StringSplitOptions.RemoveEmptyEntries);
            string first = words.Length > 0 ? words[0] : "";
            if (isNested && first is "end" or "else")
            {
                if (words.Length > 1)
                {
                    throw Invalid($"{{{{{segment.Text.Trim()}}}}} is not supported. Write {{{{else}}}}{{{{if .Name}}}}…{{{{end}}}}{{{{end}}}}");
                }

                end = first;
                return parts;
            }

            parts.Add(first is "if" or "range"
                ? ParseBlock(first, words.Length > 1 ? words[1] : "", segments)
                : new Value(TemplateExpression.Parse(segment.Text)));
        }

        end = "";
        return isNested ? throw Invalid("{{end}} is missing") : parts;
    }

    private static Block ParseBlock(string kind, string expression, Queue<(bool IsAction, string Text)> segments)
    {
        TemplateExpression condition = TemplateExpression.Parse(expression);
        List<Part> body = ParseParts(segments, isNested: true, out string end);
        List<Part> otherwise = end == "else" ? ParseParts(segments, isNested: true, out _) : [];
        return new Block(kind == "range", condition, body, otherwise);
    }

    private static void Append(StringBuilder text, IReadOnlyList<Part> parts, object? current, object root)
    {
        foreach (Part part in parts)
        {
            switch (part)
            {
                case Literal literal:
                    text.Append(literal.Text);
                    break;
                case Value value:
                    text.Append(TemplateValues.Format(value.Expression.Evaluate(current, root)));
                    break;
                case Block block:
                    Append(text, block, current, root);
                    break;
                default:
                    break;
            }
        }
    }

    private static void Append(StringBuilder text, Block block, object? current, object root)
    {
        object? value = block.Expression.Evaluate(current, root);
        if (!TemplateValues.IsTrue(value))
        {
            Append(text, block.Otherwise, current, root);
            return;
        }

        foreach (object? item in block.IsRange ? TemplateValues.ItemsOf(value) : [current])
        {
            Append(text, block.Body, item, root);
        }
    }

    [GeneratedRegex(@"\{\{-?(.*?)-?\}\}", RegexOptions.Singleline)]
    private static partial Regex Action();

    private abstract record Part;

    private sealed record Literal(string Text) : Part;

    private sealed record Value(TemplateExpression Expression) : Part;

    private sealed record Block(bool IsRange, TemplateExpression Expression, IReadOnlyList<Part> Body, IReadOnlyList<Part> Otherwise)
        : Part;
}
