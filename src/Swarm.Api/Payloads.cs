// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Api.Internal;

/// <summary>
/// Equivalents of <see cref="Any.Pack(IMessage)"/> and <see cref="Any.TryUnpack{T}"/> that avoid descriptors for Swarm extension messages.
/// First use of a descriptor builds those of all imported files through reflection, which slows node startup. This class is thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Payloads
{
    private static readonly ConcurrentDictionary<System.Type, string> TypeUrls = new();

    /// <summary>Encodes a message along with its type name.</summary>
    public static Any Pack(IMessage message) => new() { TypeUrl = GetTypeUrl(message), Value = message.ToByteString() };

    /// <summary>Decodes a message.</summary>
    /// <returns>False if the payload is of a different type.</returns>
    /// <exception cref="InvalidProtocolBufferException">The payload is corrupt.</exception>
    public static bool TryRead<T>(this Any payload, [NotNullWhen(true)] out T? message)
        where T : IMessage, new()
    {
        message = new T();
        string own = GetTypeUrl(message);

        // Other implementations may use a different type URL prefix.
        if (!payload.TypeUrl.AsSpan().EndsWith(own.AsSpan(own.LastIndexOf('/'))))
        {
            message = default;
            return false;
        }

        message.MergeFrom(payload.Value);
        return true;
    }

    private static string GetTypeUrl(IMessage message) =>
        TypeUrls.GetOrAdd(message.GetType(), static (type, message) => $"type.googleapis.com/{GetName(type, message)}", message);

    private static string GetName(System.Type type, IMessage message) =>
        type switch
        {
            { Namespace: "Swarm.Api.Ext", IsNested: false } => $"swarm.ext.v1.{type.Name}",
            { Namespace: "Google.Protobuf.WellKnownTypes", IsNested: false } => $"google.protobuf.{type.Name}",
            _ => message.Descriptor.FullName,
        };
}
