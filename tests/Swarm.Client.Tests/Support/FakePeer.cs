// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Tests.Clients;

/// <summary>A fake peer service that reports the manager's node ID.</summary>
internal sealed class FakePeer(string nodeId) : Api.Ext.Peer.PeerBase
{
    public override Task<CapabilitiesResponse> Capabilities(CapabilitiesRequest request, ServerCallContext context) =>
        Task.FromResult(new CapabilitiesResponse { NodeId = nodeId });
}
