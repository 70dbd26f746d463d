// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Client.Tests.Connections;

/// <summary>Tests calls that fail over from one manager to the next.</summary>
public sealed class ClusterConnectionTests
{
    [Fact]
    public void Dispose_DuringACall_ItFailsLikeAnyCall_AndTriesNoFurtherManager()
    {
        var loop = new SimulationLoop(1);
        Mailbox mailbox = loop.AddHost("client").Create("rpc");
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = new SimulatedCertificateIssuer(loop.ForkRandom()) });
        IRpcConnector connector = network.AddHost("client", mailbox).CreateConnector(RpcTrust.Unverified);

        Assert.Throws<RpcException>(() => loop.Run(mailbox, CallAsync, TimeSpan.FromMinutes(1)));

        async Task CallAsync()
        {
            var cluster = new ClusterConnection(connector, static () => ["first:4242", "second:4242"]);
            using AsyncUnaryCall<ListNodesResponse> call = new Control.ControlClient(cluster.Invoker).ListNodesAsync(
                new ListNodesRequest()
            );
            await cluster.DisposeAsync();
            await call;
        }
    }
}
