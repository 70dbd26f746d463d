// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text.Unicode;
using Google.Protobuf;
using Microsoft.Extensions.Options;

namespace Swarm.Jobs;

/// <summary>Validates arguments and options locally, before they reach the leader.</summary>
internal static class ClaimArguments
{
    /// <summary>The longest allowed timeout. Timers support at most 49 days.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);

    /// <summary>Validates and returns a key, ID, group or lock name.</summary>
    public static string CheckKey(
        string text,
        [CallerArgumentExpression(nameof(text))] string? name = null,
        int maxLength = ClaimLimits.MaxKeyLength
    )
    {
        ArgumentNullException.ThrowIfNull(text, name);
        return ClaimIds.IsValidKey(text) && text.Length <= maxLength
            ? text
            : throw new ArgumentException(
                $"The value must be 1 to {maxLength} UTF-16 characters long, with no control characters or lone surrogates.",
                name
            );
    }

    /// <summary>Encodes a checkpoint or result as UTF-8, enforcing the size limit.</summary>
    public static ByteString ToData(string text, [CallerArgumentExpression(nameof(text))] string? name = null)
    {
        ArgumentNullException.ThrowIfNull(text, name);
        if (!Utf16.IsValid(text))
        {
            throw new ArgumentException("The value has a lone surrogate, which UTF-8 can't store. Keep pairs whole.", name);
        }

        ByteString data = ByteString.CopyFromUtf8(text);
        if (data.Length > ClaimLimits.MaxResultBytes)
        {
            throw new ArgumentException(
                $"The value is {data.Length} bytes, but the limit is {ClaimLimits.MaxResultBytes}. Store larger data in your database.",
                name
            );
        }

        return data;
    }

    /// <summary>Validates that an option is within an inclusive range.</summary>
    /// <exception cref="OptionsValidationException">The value is out of range.</exception>
    public static void CheckOption<T>(
        object options,
        string work,
        T value,
        T min,
        T max,
        [CallerArgumentExpression(nameof(value))] string? name = null
    )
        where T : IComparable<T>
    {
        if (value.CompareTo(min) < 0 || value.CompareTo(max) > 0)
        {
            Type type = options.GetType();
            throw new OptionsValidationException(
                work,
                type,
                [$"{type.Name}.{name} of '{work}' is {value}. It must be between {min} and {max}."]
            );
        }
    }
}
