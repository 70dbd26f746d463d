// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The <c>--filter</c> flag for list commands. As in Docker, an object must match at least one value for each key, and every label filter.
/// </summary>
internal sealed class FilterFlag
{
    /// <summary>The filter key that selects objects with a label.</summary>
    public const string Label = "label";

    /// <summary>The filter key that selects objects without a label, as in <c>label!=KEY</c>.</summary>
    public const string NoLabel = "label!";

    // Selects objects created before a given time.
    private const string Until = "until";

    private static readonly string[] _allMatch = [Label, NoLabel, "node.label"];

    private static readonly string[] _common = ["id", "name", Label];

    /// <summary>Creates the flag.</summary>
    /// <param name="examples">Examples to show in the help text.</param>
    /// <param name="keys">The valid keys.</param>
    /// <param name="values">The allowed values for keys that have a fixed set, or null (the default) to accept any value.</param>
    public FilterFlag(string examples, IReadOnlyCollection<string> keys, IReadOnlyDictionary<string, string[]>? values = null)
    {
        Option = Flag.Many<(string Key, string Value)>("--filter", "Filter the output, for example: " + examples, "KEY=VALUE", text =>
        {
            int separator = text.IndexOf('=', StringComparison.Ordinal);
            string key = separator < 0 ? text : text[..separator];
            Cli.Require(separator > 0 && keys.Contains(key), $"use KEY=VALUE with one of the keys {string.Join(", ", keys)}");
            string value = text[(separator + 1)..];
            if (values is not null && values.TryGetValue(key, out string[]? valid))
            {
                Cli.Require(
                    valid.Contains(value, StringComparer.OrdinalIgnoreCase),
                    $"use {key} with one of the values {string.Join(", ", valid)}"
                );
            }

            if (key == Until)
            {
                _ = LogStart.Parse(value); // Validate before the command changes anything.
            }

            return [(key, value)];
        });
        Option.Aliases.Add("-f");
        Option.CompletionSources.Add([.. keys.Select(static k => k + "=")]);
    }

    /// <summary>Creates a flag that filters by ID, name, label and any additional keys.</summary>
    /// <param name="examples">Examples of the additional keys, each followed by a comma and a space.</param>
    /// <param name="keys">The additional keys.</param>
    public static FilterFlag ForObjects(string examples = "", params string[] keys) =>
        new(examples + "name=web, label=KEY=VALUE or id=ID", [.. _common, .. keys]);

    /// <summary>Creates the flag for <c>prune</c> commands. It has no -f alias because, as in Docker, that means --force.</summary>
    /// <returns>The flag, with the keys <see cref="Label"/>, <see cref="NoLabel"/> and <c>until</c>.</returns>
    public static FilterFlag ForPrune()
    {
        const string Examples = "label=KEY=VALUE, label!=KEY or until=24h";
        var flag = new FilterFlag(Examples, [Label, NoLabel, Until]);
        flag.Option.Description = "Only remove matching objects, for example: " + Examples;
        flag.Option.Aliases.Remove("-f");
        return flag;
    }

    /// <summary>Gets an enum's names as filter values.</summary>
    /// <typeparam name="T">The enum type.</typeparam>
    /// <returns>The lowercase names, in numeric order.</returns>
    public static string[] ValuesOf<T>()
        where T : struct, Enum => Array.ConvertAll(Enum.GetValues<T>(), static v => Wire.Name(v).ToLowerInvariant());

    /// <summary>Gets the underlying command-line option.</summary>
    public Option<(string Key, string Value)[]> Option { get; }

    /// <summary>Checks whether an object has a label.</summary>
    /// <param name="labels">The object's labels, or null if it has none.</param>
    /// <param name="filter">KEY or KEY=VALUE.</param>
    /// <returns>True if the label exists and matches the value, if one is given.</returns>
    public static bool HasLabel(IDictionary<string, string>? labels, string filter)
    {
        (string key, string value) = SpecParser.ParsePair(filter);
        return labels is not null
            && labels.TryGetValue(key, out string? actual)
            && (!filter.Contains('=', StringComparison.Ordinal) || actual == value);
    }

    /// <summary>Checks whether an object matches all the specified filters.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="matches">Evaluates a filter on an additional key, or null (the default) if there are no such keys.</param>
    /// <returns>True if the object matches.</returns>
    public bool Matches(Invocation run, IStoreObject o, Func<string, string, bool>? matches = null) =>
        Matches(run, (key, value) => key switch
            {
                "id" => o.Id.StartsWith(value, StringComparison.Ordinal),
                "name" => ObjectNaming.GetName(o).StartsWith(value, StringComparison.Ordinal),
                Label => HasLabel(o.GetAnnotations()?.Labels, value),
                _ => matches?.Invoke(key, value) == true,
            });

    /// <summary>Checks whether an object matches all the specified filters.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="matches">Evaluates a single filter, given its key and value.</param>
    /// <returns>True if the object matches.</returns>
    public bool Matches(Invocation run, Func<string, string, bool> matches) =>
        (run.Get(Option) ?? [])
            .GroupBy(static f => f.Key)
            .All(group =>
                _allMatch.Contains(group.Key) ? group.All(f => matches(f.Key, f.Value)) : group.Any(f => matches(f.Key, f.Value))
            );
}
