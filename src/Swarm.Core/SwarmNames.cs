// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Validation rules for object names.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SwarmNames
{
    /// <summary>The maximum length of a service or network name, in characters.</summary>
    internal const int MaxServiceName = 63;

    /// <summary>The maximum length of a secret or config name, in characters.</summary>
    public const int MaxSecretName = 64;

    /// <summary>Determines whether a string is a valid service or network name.</summary>
    /// <remarks>A name can contain up to 63 letters, digits, '-' and '_', and must start and end with a letter or digit.</remarks>
    /// <returns>True if the name is valid.</returns>
    public static bool IsServiceName(ReadOnlySpan<char> name) => IsName(name, MaxServiceName, allowDot: false);

    /// <summary>Determines whether a string is a valid secret or config name.</summary>
    /// <remarks>The service name rules apply, except that '.' is allowed and the maximum length is 64 characters.</remarks>
    /// <returns>True if the name is valid.</returns>
    public static bool IsSecretName(ReadOnlySpan<char> name) => IsName(name, MaxSecretName, allowDot: true);

    /// <summary>Explains why a custom resource's kind or name is invalid, or returns null if it is valid.</summary>
    public static string? FindResourceNameError(string part, string value) =>
        IsServiceName(value) && !value.Any(char.IsAsciiLetterUpper)
            ? null
            : $"'{UntrustedText.Sanitize(UntrustedText.Truncate(value, 100))}' is not a valid resource {part}. Use up to {MaxServiceName} lowercase "
                + "letters, digits, hyphens and underscores, starting and ending with a letter or digit";

    private static bool IsName(ReadOnlySpan<char> name, int max, bool allowDot)
    {
        if (name.IsEmpty || name.Length > max || !char.IsAsciiLetterOrDigit(name[0]) || !char.IsAsciiLetterOrDigit(name[^1]))
        {
            return false;
        }

        foreach (char c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_') && !(allowDot && c == '.'))
            {
                return false;
            }
        }

        return true;
    }
}
