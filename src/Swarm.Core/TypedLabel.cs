// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Numerics;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>A label that holds a typed value. Immutable.</summary>
/// <param name="name">The label name.</param>
/// <param name="expected">Describes the valid values, to follow "use" in an error message.</param>
/// <param name="parse">Returns null for a value that is malformed or out of range.</param>
/// <param name="format">Formats a value.</param>
/// <remarks>
/// Settings that SwarmKit's API has no field for are stored in labels, which all managers preserve. A SwarmKit manager does not validate
/// them, so reading treats an invalid value as missing.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TypedLabel<T>(string name, string expected, Func<string, T?> parse, Func<T, string> format)
    where T : struct
{
    /// <summary>Gets the label name.</summary>
    public string Name { get; } = name;

    /// <summary>Gets the description of the valid values.</summary>
    internal string Expected { get; } = expected;

    /// <summary>Gets the value, or null if the label is missing or invalid.</summary>
    public T? Get(Annotations? annotations) => Get(annotations?.Labels);

    /// <summary>Gets the value, or null if the label is missing or invalid.</summary>
    public T? Get(IReadOnlyDictionary<string, string>? labels) => labels?.GetValueOrDefault(Name) is { } text ? parse(text) : null;

    /// <summary>Sets the label without checking the value's range.</summary>
    public void Set(IDictionary<string, string> labels, T value) => labels[Name] = format(value);

    /// <summary>Formats a value without checking its range.</summary>
    public string Format(T value) => format(value);

    /// <summary>Gets whether the label is present, even with an invalid value.</summary>
    internal bool IsSet(Annotations? annotations) => annotations?.Labels.ContainsKey(Name) == true;

    /// <summary>Explains why the value is invalid, or returns null if it is valid or missing.</summary>
    internal string? FindError(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(Name) is { } text && parse(text) is null
            ? $"invalid value \"{text}\" for label {Name}: use {Expected}"
            : null;

    /// <summary>Gets the value, or null if the label is missing.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is invalid.</exception>
    internal T? Validate(IReadOnlyDictionary<string, string>? labels) =>
        FindError(labels) is { } error ? throw new SwarmException(SwarmErrorCode.InvalidArgument, error) : Get(labels);
}

/// <summary>Creates labels for each value format, and parses those formats where they are part of a larger value.</summary>
internal static class TypedLabel
{
    public static TypedLabel<bool> Boolean(string name) => Choice(name, ("true", true), ("false", false));

    /// <summary>Creates a label that is either <c>true</c> or absent.</summary>
    public static TypedLabel<bool> Marker(string name) =>
        new(name, "true", static text => text == "true" ? true : null, static _ => "true");

    /// <summary>Creates a label whose value is one of two or more words.</summary>
    public static TypedLabel<T> Choice<T>(string name, params (string Word, T Value)[] choices)
        where T : struct
    {
        string[] words = Array.ConvertAll(choices, static choice => choice.Word);
        return new(name, $"{string.Join(", ", words[..^1])} or {words[^1]}", Parse, Format);

        T? Parse(string text) => Array.IndexOf(words, text) is >= 0 and int index ? choices[index].Value : null;
        string Format(T value) => choices.First(choice => choice.Value.Equals(value)).Word;
    }

    public static TypedLabel<T> Number<T>(string name, T min, T max, string? expected = null)
        where T : struct, IBinaryInteger<T> =>
        new(
            name,
            expected ?? string.Create(CultureInfo.InvariantCulture, $"an integer from {min} to {max}"),
            text => ParseNumber(text, min, max),
            static value => value.ToString(null, CultureInfo.InvariantCulture)
        );

    /// <summary>Creates a label for a number of seconds, such as <c>0.5</c>.</summary>
    public static TypedLabel<TimeSpan> Seconds(string name, TimeSpan min, TimeSpan max)
    {
        return new(name, $"a number of seconds from {Format(min)} to {Format(max)}, without a unit", Parse, Format);

        TimeSpan? Parse(string text) =>
            double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
            && seconds >= min.TotalSeconds
            && seconds <= max.TotalSeconds
                ? TimeSpan.FromSeconds(seconds)
                : null;
        static string Format(TimeSpan time) => time.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture);
    }

    /// <summary>Creates a label for a duration with units, such as <c>1m30s</c>.</summary>
    public static TypedLabel<TimeSpan> Duration(string name, TimeSpan min, TimeSpan max, string expected) =>
        new(
            name,
            expected,
            text => GoDuration.TryParse(text, out TimeSpan time) && time >= min && time <= max ? time : null,
            GoDuration.Format
        );

    /// <summary>Rejects unknown labels under the given prefix so that typos are not silently ignored.</summary>
    public static void RequireKnown(Annotations? annotations, string prefix, params string[] known)
    {
        foreach (string label in annotations?.Labels.Keys ?? [])
        {
            if (label.StartsWith(prefix, StringComparison.Ordinal))
            {
                SwarmException.Require(known.Contains(label), $"unknown label {label}: use {string.Join(" or ", known)}");
            }
        }
    }

    /// <summary>Parses an integer, returning null if it is invalid or out of range.</summary>
    public static T? ParseNumber<T>(string text, T min, T max)
        where T : struct, IBinaryInteger<T>
    {
        NumberStyles styles = T.IsNegative(min) ? NumberStyles.AllowLeadingSign : NumberStyles.None;
        return T.TryParse(text, styles, CultureInfo.InvariantCulture, out T number) && number >= min && number <= max ? number : null;
    }

    /// <summary>Parses a positive size such as <c>10MiB</c> into bytes, returning null if it is missing or invalid.</summary>
    public static long? ParseSize(string? text)
    {
        try
        {
            return text is not null && SpecParser.ParseBytes(text) is > 0 and var bytes ? bytes : null;
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
