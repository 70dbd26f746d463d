// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Core.Internal;

/// <summary>A parsed placement constraint: KEY==VALUE or KEY!=VALUE. Immutable.</summary>
/// <param name="Key">The key, as written by the user.</param>
/// <param name="IsEqual">True for <c>==</c>; false for <c>!=</c>.</param>
/// <param name="Value">The value, as written by the user.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlacementConstraint(string Key, bool IsEqual, string Value)
{
    private const string ValuePunctuation = ":-_.*()?+[]\\^$|/";

    /// <summary>Parses a constraint without checking that its key names a node attribute.</summary>
    /// <param name="text">The expression. Whitespace around the key, operator and value is ignored.</param>
    /// <param name="error">A single-line error message if parsing fails.</param>
    /// <returns>True if the expression is valid.</returns>
    public static bool TryParse(
        string text,
        [NotNullWhen(true)] out PlacementConstraint? constraint,
        [NotNullWhen(false)] out string? error
    )
    {
        ArgumentNullException.ThrowIfNull(text);
        constraint = null;
        int at = OperatorAt(text);
        if (at < 0)
        {
            error = $"invalid constraint \"{text}\": expected one operator, == or !=, as in node.role==worker";
            return false;
        }

        string key = text[..at].Trim();
        string value = text[(at + 2)..].Trim();
        error = ErrorInKey(key) ?? ErrorInValue(value);
        if (error is not null)
        {
            error = $"invalid constraint \"{text}\": {error}";
            return false;
        }

        constraint = new PlacementConstraint(key, text[at] == '=', value);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => Key + (IsEqual ? "==" : "!=") + Value;

    private static int OperatorAt(string text)
    {
        int equal = text.IndexOf("==", StringComparison.Ordinal);
        int unequal = text.IndexOf("!=", StringComparison.Ordinal);
        if (equal < 0)
        {
            return unequal;
        }

        return unequal < 0 ? equal : Math.Min(equal, unequal);
    }

    private static string? ErrorInKey(string key)
    {
        if (key.Length < 2)
        {
            return "the key must have at least two characters, as in node.role";
        }

        bool legal =
            (char.IsAsciiLetter(key[0]) || key[0] == '_') && key.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');
        return legal ? null : $"the key \"{key}\" can contain only letters, digits, '-', '_' and '.', and must start with a letter or '_'";
    }

    private static string? ErrorInValue(string value)
    {
        if (value.Length == 0)
        {
            return "the value is missing";
        }

        if (
            value.All(static c =>
                char.IsAsciiLetterOrDigit(c) || char.IsWhiteSpace(c) || ValuePunctuation.Contains(c, StringComparison.Ordinal)
            )
        )
        {
            return null;
        }

        return $"the value \"{value}\" can contain only letters, digits, spaces and {ValuePunctuation}";
    }
}
