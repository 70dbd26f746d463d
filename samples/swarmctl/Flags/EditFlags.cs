// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>A flag that replaces all values of a list, with two flags that add and remove single values.</summary>
/// <param name="create">Creates a flag from its name and its description.</param>
/// <param name="name">The name of the flag that replaces all values, with dashes. The other names end with -add and -rm.</param>
/// <param name="values">The values in the help, for example "environment variables".</param>
/// <param name="keyOf">Gets the part of a value that identifies it.</param>
/// <param name="keyName">The name of this part in the help.</param>
internal sealed class EditFlags(
    Func<string, string, Option<string[]>> create,
    string name,
    string values,
    Func<string, string> keyOf,
    string keyName = "name"
)
{
    private readonly Option<string[]> _add = create(name + "-add", $"Add or change {values}");

    /// <summary>Gets the flag that replaces all values.</summary>
    public Option<string[]> Replace { get; } = create(name, $"Set all {values}");

    /// <summary>Gets the flag that removes single values.</summary>
    public Option<string[]> Remove { get; } = Flag.Texts(name + "-rm", $"Remove {values}", keyName);

    /// <summary>Gets the flags that change single values. A new service does not need them.</summary>
    public IEnumerable<Option> Edits => [_add, Remove];

    /// <summary>Checks whether the user set at least one of the flags.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <returns>True if a flag is set.</returns>
    public bool IsSet(ParseResult result) => result.IsSet(Replace) || Edits.Any(result.IsSet);

    /// <summary>Gets the part of KEY=VALUE that identifies it.</summary>
    /// <param name="text">The pair.</param>
    public static string KeyOf(string text) => SpecText.ParsePair(text).Key;

    /// <summary>Changes a list as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    public void Apply(ParseResult result, RepeatedField<string> list)
    {
        if (result.IsSet(Replace))
        {
            SpecFlags.Replace(list, result.GetValue(Replace)!);
        }

        SpecFlags.Edit(list, result.GetValue(Remove), result.GetValue(_add), keyOf);
    }

    /// <summary>Changes a map as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    public void Apply(ParseResult result, MapField<string, string> map)
    {
        if (result.IsSet(Replace))
        {
            SpecFlags.ReplacePairs(map, result.GetValue(Replace)!);
        }

        foreach (string key in result.GetValue(Remove) ?? [])
        {
            map.Remove(key);
        }

        foreach (string pair in result.GetValue(_add) ?? [])
        {
            (string key, string value) = SpecText.ParsePair(pair);
            map[key] = value;
        }
    }
}
