// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;
using static Swarm.Manager.Tests.Consensus.ManagerOnDisk;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests what a leaderless manager learns from the managers it discovers.</summary>
public sealed class ManagerSearchTests
{
    // Managers 2 and 3 are known members. Manager 9 joined while this manager was offline.
    [Theory]
    [InlineData(2UL, true)]
    [InlineData(2UL, false)]
    [InlineData(9UL, true)]
    [InlineData(9UL, false)]
    public void OneManagerReportsTheRemoval_IsEnoughIfAQuorumAgreed_AlsoFromAnUnknownManager(ulong reporter, bool byQuorum)
    {
        var loop = new SimulationLoop(1);
        var disk = new ManagerOnDisk(new SimulatedDisk(1));
        using (ManagerKeys keys = disk.OpenKeys())
        {
            disk.Directory.CreateJoined(
                    keys,
                    ClusterId,
                    new JoinResponse { RaftId = 1, Members = { MemberOf(1), MemberOf(2), MemberOf(3) } }
                )
                .Dispose();
        }

        Running manager = disk.Start(loop);
        Serve(
            manager,
            new ExchangeResponse
            {
                RaftId = reporter,
                Removed = true,
                RemovedByQuorum = byQuorum,
            }
        );
        manager.Consensus.FindManagers = _ => Task.FromResult<IReadOnlyList<string>>([MemberOf(reporter).Addr]);
        bool isRemoved = false;
        manager.Consensus.Members.Removed += (_, _) => isRemoved = true;

        new ManagerSearch(manager.Consensus, MemberOf(1).Addr, manager.Host.Create("search"), NullLogger.Instance).Start();
        loop.RunFor(TimeSpan.FromMinutes(1));

        Assert.Equal(byQuorum, isRemoved);
    }

    private static void Serve(Running caller, ExchangeResponse response)
    {
        SimulationLoop loop = caller.Host.Loop;
        RaftMember member = MemberOf(response.RaftId);
        ClusterCa ca = ClusterCa.Create(new SimulatedCertificateIssuer(loop.ForkRandom()), loop.Now);
        var credentials = new NodeCredentialsSource(
            ca.IssueCredentials(member.NodeId, NodeRole.Manager, ClusterId, TimeSpan.FromDays(1), loop.Now)
        );
        Mailbox mailbox = loop.AddHost(member.NodeId).Create("rpc");
        var options = new CallerRules { Roles = static _ => AllowedCallers.Anyone };
        caller
            .Network.AddHost(member.NodeId, mailbox)
            .Listen(member.Addr, [ManagerLocator.BindService(new Locator(response))], credentials, mailbox, options);
    }

    private sealed class Locator(ExchangeResponse response) : ManagerLocator.ManagerLocatorBase
    {
        public override Task<ExchangeResponse> Exchange(ExchangeRequest request, ServerCallContext context) => Task.FromResult(response);
    }
}
