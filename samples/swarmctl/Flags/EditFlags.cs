// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>A flag that replaces a whole list, plus two flags that add and remove individual values.</summary>
/// <param name="create">Creates a flag from a name and description.</param>
/// <param name="name">The name of the replace flag, including dashes. The other two append -add and -rm.</param>
/// <param name="values">What the help text calls the values, for example "environment variables".</param>
/// <param name="keyOf">Extracts the key that identifies a value.</param>
/// <param name="keyName">The key's placeholder in the help text.</param>
internal sealed class EditFlags(
    Func<string, string, Option<string[]>> create,
    string name,
    string values,
    Func<string, string> keyOf,
    string keyName = "name"
)
{
    private readonly Option<string[]> _add = create(name + "-add", $"Add or update {values}");

    /// <summary>Gets the flag that replaces all values.</summary>
    public Option<string[]> Replace { get; } = create(name, $"Set all {values}");

    /// <summary>Gets the flag that removes individual values.</summary>
    public Option<string[]> Remove { get; } = Flag.Texts(name + "-rm", $"Remove {values}", keyName);

    /// <summary>Gets the add and remove flags, which are only needed for updates.</summary>
    public IEnumerable<Option> Edits => [_add, Remove];

    /// <summary>Checks whether the user set at least one of the flags.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <returns>True if a flag is set.</returns>
    public bool IsSet(ParseResult result) => result.IsSet(Replace) || Edits.Any(result.IsSet);

    /// <summary>Gets the key of a KEY=VALUE pair.</summary>
    /// <param name="text">The pair.</param>
    public static string KeyOf(string text) => SpecParser.ParsePair(text).Key;

    /// <summary>Applies the flags to a list.</summary>
    /// <param name="result">The parsed command line.</param>
    public void Apply(ParseResult result, RepeatedField<string> list)
    {
        if (result.IsSet(Replace))
        {
            SpecFlags.Replace(list, result.GetValue(Replace)!);
        }

        SpecFlags.Edit(list, result.GetValue(Remove), result.GetValue(_add), keyOf);
    }

    /// <summary>Applies the flags to a map.</summary>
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
            (string key, string value) = SpecParser.ParsePair(pair);
            map[key] = value;
        }
    }
}
