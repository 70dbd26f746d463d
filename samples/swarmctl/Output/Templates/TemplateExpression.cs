// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Swarm.Samples.Swarmctl;

/// <summary>The expression between {{ and }}: a field, a function with arguments, or a pipeline of them. Immutable.</summary>
internal sealed partial class TemplateExpression
{
    private readonly IReadOnlyList<string[]> _commands;

    private TemplateExpression(IReadOnlyList<string[]> commands) => _commands = commands;

    /// <summary>Gets the name of the last field in the expression. Empty if it has no field.</summary>
    public string FieldName => _commands.SelectMany(static c => c)
        .LastOrDefault(static w => w.Length > 1 && w[0] is '.' or '$') is { } path ? path[(path.LastIndexOf('.') + 1)..] : "";

    /// <summary>Parses an expression.</summary>
    /// <param name="text">The text, for example <c>.Name | upper</c>.</param>
    /// <returns>The expression.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The expression is invalid.</exception>
    public static TemplateExpression Parse(string text)
    {
        var commands = new List<string[]>();
        var words = new List<string>();
        foreach (Match match in Word().Matches(text))
        {
            string word = match.Value;
            if (match.Groups["other"].Success)
            {
                throw Template.Invalid($"'{word}' is not expected in {{{{{text.Trim()}}}}}");
            }

            if (word != "|")
            {
                words.Add(word);
                continue;
            }

            commands.Add([.. words]);
            words.Clear();
        }

        commands.Add([.. words]);
        foreach (string[] command in commands)
        {
            Check(command, text);
        }

        return new TemplateExpression(commands);
    }

    /// <summary>Computes the value of the expression.</summary>
    /// <param name="current">The value of the dot.</param>
    /// <param name="root">The complete object, for <c>$</c>.</param>
    /// <returns>The value; null if a part of the object is not set.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A field does not exist, or a function cannot use its arguments.</exception>
    public object? Evaluate(object? current, object root)
    {
        object? result = null;
        for (int i = 0; i < _commands.Count; i++)
        {
            string[] words = _commands[i];
            bool isFunction = char.IsAsciiLetter(words[0][0]);
            IEnumerable<object?> arguments = words.Skip(isFunction ? 1 : 0).Select(w => Read(w, current, root));
            object?[] values = [.. i > 0 ? arguments.Append(result) : arguments];
            result = isFunction ? TemplateFunctions.Call(words[0], values) : values[0];
        }

        return result;
    }

    private static void Check(string[] words, string text)
    {
        if (words.Length == 0)
        {
            throw Template.Invalid($"{{{{{text.Trim()}}}}} has no field");
        }

        bool isFunction = char.IsAsciiLetter(words[0][0]);
        if (isFunction && !TemplateFunctions.Exists(words[0]))
        {
            throw Template.Invalid($"there is no function '{words[0]}'. Fields start with a dot, as in {{{{.Name}}}}");
        }

        if (!isFunction && words.Length > 1)
        {
            throw Template.Invalid($"{{{{{text.Trim()}}}}} has two values");
        }
    }

    private static object? Read(string word, object? current, object root)
    {
        switch (word[0])
        {
            case '"':
                return word[1..^1].Replace("\\\"", "\"", StringComparison.Ordinal).Replace("\\\\", "\\", StringComparison.Ordinal);
            case '`':
                return word[1..^1];
            case '.' or '$':
                object? value = word[0] == '$' ? root : current;
                foreach (string name in word.TrimStart('$').Split('.', StringSplitOptions.RemoveEmptyEntries))
                {
                    value = TemplateValues.Get(value, name);
                }

                return value;
            default:
                return long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
                    ? number
                    : throw Template.Invalid($"'{word}' is not a value. Write a text in quotes, and a field with a dot before its name");
        }
    }

    [GeneratedRegex("""
        "(?:[^"\\]|\\.)*"|`[^`]*`|\$?(?:\.\w*)+|\$|\||-?\d+|[A-Za-z]\w*|(?<other>\S)
        """)]
    private static partial Regex Word();
}

/// <summary>The functions of templates, with the names that <c>docker --format</c> and Go use.</summary>
internal static class TemplateFunctions
{
    private static readonly Dictionary<string, (int Min, Func<object?[], object?> Run)> _functions = new(StringComparer.Ordinal)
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

    /// <summary>Checks whether a function exists.</summary>
    /// <param name="name">The name.</param>
    /// <returns>True if it exists.</returns>
    public static bool Exists(string name) => _functions.ContainsKey(name);

    /// <summary>Calls a function.</summary>
    /// <param name="name">The name of an existing function.</param>
    /// <param name="arguments">The arguments. The value of a pipeline is the last argument.</param>
    /// <returns>The result.</returns>
    /// <exception cref="Swarm.Core.SwarmException">An argument is missing.</exception>
    public static object? Call(string name, object?[] arguments)
    {
        (int min, Func<object?[], object?> run) = _functions[name];
        return arguments.Length >= min
            ? run(arguments)
            : throw Template.Invalid($"the function '{name}' needs {min} arguments, as in {{{{{name} .Name{(min > 1 ? " \"a\"" : "")}}}}}");
    }

    // An element that does not exist is not an error, because labels are often set on only some objects.
    private static object? Find(object? container, object? key) => (container, key) switch
    {
        (IDictionary map, { } name) when map.Contains(name) => map[name],
        (IList list, long at) when at >= 0 && at < list.Count => list[(int)at],
        _ => null,
    };
}
