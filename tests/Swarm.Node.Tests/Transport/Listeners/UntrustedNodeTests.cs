// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests how a real server recognizes another cluster's nodes, which distrust it and so send no certificate.</summary>
public sealed class UntrustedNodeTests
{
    [Fact]
    public async Task Server_IsCalledFromAnotherCluster_ReportsItsManager_ButNotItsClientsOrAJoiningNode()
    {
        var reported = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var former = new TlsCluster();
        await using RpcServer server = await new TlsCluster().ServeAsync(options =>
            options.UntrustedNodeCalled = address => reported.TrySetResult(address)
        );
        RpcTrust trust = RpcTrust.Mutual(new NodeCredentialsSource(former.Issue("m2", NodeRole.Manager)));

        await CallAsync(TlsCluster.Connect(server, trust));
        await CallAsync(TlsCluster.Connect(server, RpcTrust.Unverified, SwarmRoleNames.CertificateAuthority));
        Assert.False(reported.Task.IsCompleted);
        await CallAsync(TlsCluster.ConnectWithLinks(server, trust));

        Assert.Equal("127.0.0.1", await reported.Task.WaitAsync(TestLimits.Hang));
    }

    private static async Task CallAsync(IRpcConnection connection)
    {
        await using (connection)
        {
            await Assert.ThrowsAsync<RpcException>(async () =>
                await new Dispatcher.DispatcherClient(connection.Invoker).HeartbeatAsync(new HeartbeatRequest())
            );
        }
    }
}
