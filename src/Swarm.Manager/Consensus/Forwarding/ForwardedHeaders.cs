// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Filters metadata for forwarding. End-to-end metadata is kept, and hop-by-hop metadata is dropped.</summary>
internal static class ForwardedHeaders
{
    /// <summary>
    /// Creates the headers for the leader: the caller's headers and the caller's identity. Identity headers from the caller itself are
    /// dropped, because they could be forged.
    /// </summary>
    public static Metadata ForRequest(ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        Metadata headers = ForwardedIdentity.Write(caller, caller.RemoteAddress);
        foreach (Metadata.Entry entry in context.RequestHeaders)
        {
            if (IsEndToEnd(entry.Key) && !ForwardedIdentity.IsPart(entry.Key))
            {
                headers.Add(entry);
            }
        }

        return headers;
    }

    /// <summary>Selects the response headers or trailers to pass back to the caller.</summary>
    public static Metadata ForResponse(Metadata metadata)
    {
        var left = new Metadata();
        Copy(metadata, left);
        return left;
    }

    public static void Copy(Metadata from, Metadata to)
    {
        foreach (Metadata.Entry entry in from)
        {
            if (IsEndToEnd(entry.Key) || entry.Key == LoadShedding.RetryTrailer)
            {
                to.Add(entry);
            }
        }
    }

    private static bool IsEndToEnd(string key) =>
        !key.StartsWith("grpc-", StringComparison.Ordinal)
        && key
            is not (
                [':', ..]
                or "content-type"
                or "content-length"
                or "te"
                or "user-agent"
                or "host"
                or "accept-encoding"
                or "connection"
                or "transfer-encoding"
                or "trailer"
                or "date"
                or "server"
            );
}
