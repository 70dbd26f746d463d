// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.Text.Unicode;
using Google.Protobuf;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Serializes job headers. The leader stores them as bytes, so a job without headers has no overhead.</summary>
internal static class HeaderCodec
{
    /// <exception cref="ArgumentException">A value is null, or the headers are too large or have a lone surrogate.</exception>
    public static ByteString Write(IReadOnlyDictionary<string, string>? headers)
    {
        if (headers is null || headers.Count == 0)
        {
            return ByteString.Empty;
        }

        // Serialize deterministically, so that setting the same schedule again is not seen as a change.
        var message = new JobHeaders();
        foreach ((string name, string? value) in headers.OrderBy(static header => header.Key, StringComparer.Ordinal))
        {
            message.Values[name] = value ?? throw new ArgumentException($"The header '{name}' is null. Omit it instead.", nameof(headers));
            if (!Utf16.IsValid(name) || !Utf16.IsValid(value))
            {
                throw new ArgumentException($"The header '{name}' has a lone surrogate, which UTF-8 can't store.", nameof(headers));
            }
        }

        ByteString bytes = message.ToByteString();
        return bytes.Length <= ClaimLimits.MaxHeaderBytes
            ? bytes
            : throw new ArgumentException(
                $"The headers are {bytes.Length} bytes, but the limit is {ClaimLimits.MaxHeaderBytes}. Put larger data in the job.",
                nameof(headers)
            );
    }

    public static IReadOnlyDictionary<string, string> Read(ByteString bytes) =>
        bytes.IsEmpty ? ReadOnlyDictionary<string, string>.Empty : JobHeaders.Parser.ParseFrom(bytes).Values;
}
