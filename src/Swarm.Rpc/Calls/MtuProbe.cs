// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Tests whether full-size packets reach a manager and come back.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MtuProbe
{
    /// <summary>Has a manager echo <see cref="FailoverBudget.Padding"/>.</summary>
    /// <exception cref="RpcException">The call failed. Behind an MTU black hole, it times out.</exception>
    public static async Task SendAsync(CallInvoker manager, DateTimeOffset deadline, CancellationToken cancellationToken)
    {
        var request = new Api.Ext.CapabilitiesRequest { Padding = FailoverBudget.Padding };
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
