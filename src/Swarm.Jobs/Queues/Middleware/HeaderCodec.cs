// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Jobs;

/// <summary>Serializes job headers. The leader stores them as bytes, so a job without headers has no overhead.</summary>
internal static class HeaderCodec
{
    /// <exception cref="ArgumentException">A value is null or has a lone surrogate, or the headers are too large.</exception>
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
            LoneSurrogates.Reject(name, "A header's name");
            LoneSurrogates.Reject(value, $"The header '{name}'");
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
