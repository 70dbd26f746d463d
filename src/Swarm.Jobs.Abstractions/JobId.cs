// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Swarm.Jobs;

/// <summary>
/// Creates and parses job IDs, which have the form <c>kind:key</c> and are unique within the cluster. This class is thread-safe.
/// </summary>
public static class JobId
{
    private const int MaxKindLength = 63;
    private const int MaxKeyLength = 256;

    /// <summary>Gets the ID of the job with a given <see cref="EnqueueOptions.UniqueKey"/>.</summary>
    /// <param name="kind">The job kind: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="uniqueKey">The case-sensitive key: 1 to 256 characters, without control characters. It can contain colons.</param>
    /// <exception cref="ArgumentException">The kind or the key is invalid.</exception>
    public static string Create(string kind, string uniqueKey)
    {
        ArgumentNullException.ThrowIfNull(kind);
        ArgumentNullException.ThrowIfNull(uniqueKey);
        if (!IsKind(kind))
        {
            throw new ArgumentException(
                $"The kind must consist of 1 to {MaxKindLength} letters, digits, dots, hyphens and underscores.",
                nameof(kind)
            );
        }

        return IsKey(uniqueKey)
            ? $"{kind.ToLowerInvariant()}:{uniqueKey}"
            : throw new ArgumentException(
                $"The key must be 1 to {MaxKeyLength} UTF-16 characters long, with no control characters or lone surrogates.",
                nameof(uniqueKey)
            );
    }

    /// <summary>Splits an ID into its lowercase kind and its key.</summary>
    /// <returns>True if <paramref name="id"/> is a valid job ID.</returns>
    public static bool TryParse([NotNullWhen(true)] string? id, [NotNullWhen(true)] out string? kind, [NotNullWhen(true)] out string? key)
    {
        kind = null;
        key = null;
        if (id is null || id.Split(':', 2) is not [var name, var rest] || !IsKind(name) || !IsKey(rest))
        {
            return false;
        }

        kind = name.ToLowerInvariant();
        key = rest;
        return true;
    }

    private static bool IsKind(string text)
    {
        foreach (char c in text)
        {
            if (!char.IsLetterOrDigit(c) && c is not ('-' or '_' or '.'))
            {
                return false;
            }
        }

        return text.Length is > 0 and <= MaxKindLength;
    }

    private static bool IsKey(string text)
    {
        ReadOnlySpan<char> rest = text;
        while (Rune.DecodeFromUtf16(rest, out Rune rune, out int length) == OperationStatus.Done && !Rune.IsControl(rune))
        {
            rest = rest[length..];
        }

        return rest.IsEmpty && text.Length is > 0 and <= MaxKeyLength;
    }
}
