// SPDX-License-Identifier: Apache-2.0
using System.Collections;

namespace Swarm.Samples.Swarmctl;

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
