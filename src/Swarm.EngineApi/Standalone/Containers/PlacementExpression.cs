// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>
/// An immutable placement condition of the form <c>KEY==VALUE</c> or <c>KEY!=VALUE</c>. The value can contain <c>*</c> wildcards or be a
/// regular expression enclosed in slashes. Prefixing the value with <c>~</c> makes the condition a preference.
/// </summary>
internal sealed partial class PlacementExpression
{
    private readonly Regex _pattern;

    private PlacementExpression(string text, string key, bool isEqual, bool isPreference, Regex pattern)
    {
        Text = text;
        Key = key;
        IsEqual = isEqual;
        IsPreference = isPreference;
        _pattern = pattern;
    }

    /// <summary>Gets the condition as the user wrote it.</summary>
    public string Text { get; }

    /// <summary>Gets the key, for example <c>storage</c>.</summary>
    public string Key { get; }

    /// <summary>Gets whether at least one value must match (<c>==</c>), as opposed to none (<c>!=</c>).</summary>
    public bool IsEqual { get; }

    /// <summary>Gets whether the condition is only a preference.</summary>
    public bool IsPreference { get; }

    /// <summary>Parses a condition.</summary>
    /// <param name="kind">The kind to use in error messages: constraint or affinity.</param>
    /// <param name="text">The condition.</param>
    /// <exception cref="EngineApiException">The condition is malformed.</exception>
    public static PlacementExpression Parse(string kind, string text)
    {
        Match parts = Form().Match(text);
        if (!parts.Success)
        {
            throw EngineApiException.BadRequest($"invalid {kind} \"{text}\": use KEY==VALUE or KEY!=VALUE, for example storage==ssd");
        }

        string value = parts.Groups["value"].Value;
        string pattern =
            value.Length > 2 && value[0] == '/' && value[^1] == '/'
                ? value[1..^1]
                : $"^{Regex.Escape(value).Replace("\\*", ".*", StringComparison.Ordinal)}$";
        try
        {
            // NonBacktracking matches in linear time, so a client's pattern can't stall the cluster.
            var compiled = new Regex(pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
            return new PlacementExpression(
                text,
                parts.Groups["key"].Value,
                parts.Groups["operator"].Value == "==",
                parts.Groups["preference"].Success,
                compiled
            );
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw EngineApiException.BadRequest($"invalid {kind} \"{text}\": {e.Message}");
        }
    }

    /// <summary>Evaluates the condition.</summary>
    /// <param name="values">All values of the key, for example the labels of all containers on an engine.</param>
    public bool Matches(IEnumerable<string> values) => values.Any(_pattern.IsMatch) == IsEqual;

    public override string ToString() => Text;

    [GeneratedRegex(
        @"^\s*(?<key>[A-Za-z_][\w.-]*)\s*(?<operator>==|!=)\s*(?<preference>~)?(?<value>\S(.*\S)?)\s*$",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Form();
}
