// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Parses and formats settings stored in labels.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LabelValues
{
    /// <summary>Gets a label's value, or null if the label is missing.</summary>
    public static string? Find(Annotations? annotations, string label) =>
        annotations is not null && annotations.Labels.TryGetValue(label, out string? value) ? value : null;

    /// <summary>Formats a duration as a number of seconds.</summary>
    internal static string FormatSeconds(TimeSpan time) => time.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture);

    /// <summary>Parses a number of seconds, returning null if it is invalid or out of range.</summary>
    internal static TimeSpan? ParseSeconds(string text, TimeSpan min, TimeSpan max) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds >= min.TotalSeconds
        && seconds <= max.TotalSeconds
            ? TimeSpan.FromSeconds(seconds)
            : null;

    /// <summary>Parses a non-negative integer, returning null if it is invalid or exceeds the maximum.</summary>
    internal static int? ParseNumber(string text, int max) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number <= max ? number : null;

    /// <summary>Throws an <c>InvalidArgument</c> error if the condition is false.</summary>
    public static void Require([DoesNotReturnIf(false)] bool condition, string error)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, error);
        }
    }

    /// <summary>Rejects unknown labels under the given prefix so that typos are not silently ignored.</summary>
    internal static void RequireKnown(Annotations? annotations, string prefix, params string[] known)
    {
        foreach (string label in annotations?.Labels.Keys ?? [])
        {
            if (label.StartsWith(prefix, StringComparison.Ordinal))
            {
                Require(known.Contains(label), $"unknown label {label}: use {string.Join(" or ", known)}");
            }
        }
    }

    /// <summary>Parses a duration such as <c>90s</c>, returning null if it is missing or invalid.</summary>
    internal static TimeSpan? ParseDuration(string? text) => text is not null && GoDuration.TryParse(text, out TimeSpan time) ? time : null;

    /// <summary>Formats a duration with unit suffixes.</summary>
    internal static string FormatDuration(TimeSpan time) => GoDuration.Format(time);

    /// <summary>Parses a positive size such as <c>10MiB</c> into bytes, returning null if it is missing or invalid.</summary>
    internal static long? ParseSize(string? text)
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
