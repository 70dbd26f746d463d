// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Tests whether full-size packets reach a manager and come back.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MtuProbe
{
    /// <summary>
    /// The padding, in bytes, that a path must carry in both directions before it is trusted. It fills a jumbo frame, so an MTU black hole
    /// fails the check even though small messages get through. IS-IS pads its hello packets for the same reason (RFC 3719, section 6).
    /// </summary>
    public const int PaddingBytes = 9_000;

    /// <summary>Gets a zero-filled buffer of <see cref="PaddingBytes"/> bytes.</summary>
    public static ByteString Padding { get; } = ByteString.CopyFrom(new byte[PaddingBytes]);

    /// <summary>Gets the padding for a response: as much as the request had, up to <see cref="PaddingBytes"/>.</summary>
    public static ByteString Echo(ByteString padding) => padding.Length <= PaddingBytes ? padding : Padding;

    /// <summary>Has a manager echo <see cref="Padding"/>.</summary>
    /// <exception cref="RpcException">The call failed. Behind an MTU black hole, it times out.</exception>
    public static async Task SendAsync(CallInvoker manager, DateTimeOffset deadline, CancellationToken cancellationToken)
    {
        var request = new Api.Ext.CapabilitiesRequest { Padding = Padding };
        try
        {
            await new Api.Ext.Peer.PeerClient(manager).CapabilitiesAsync(request, headers: null, deadline.UtcDateTime, cancellationToken);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            // SwarmKit managers do not support this call.
        }

        cancellationToken.ThrowIfCancellationRequested();
    }
}
