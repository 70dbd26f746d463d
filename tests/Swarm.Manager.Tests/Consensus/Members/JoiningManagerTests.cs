// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Consensus;

public sealed class JoiningManagerTests
{
    [Theory]
    [InlineData(NodeRole.Worker, 0)]
    [InlineData(NodeRole.Manager, 1)]
    public void Join_TheLeaderAcceptsEachManagerCertificate_ADemotedNodeDoesNotAskIt(NodeRole desired, int joins)
    {
        var loop = new SimulationLoop(1);
        var issuer = new SimulatedCertificateIssuer(loop.ForkRandom());
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = issuer });
        ClusterCa ca = ClusterCa.Create(issuer, loop.Now);
        Mailbox server = loop.AddHost("leader").Create("rpc");
        var leader = new SwarmKitMembership();
        ServerServiceDefinition[] services =
        [
            CA.BindService(new Unlocked()),
            Control.BindService(new OneNode(desired)),
            RaftMembership.BindService(leader),
        ];
        network.AddHost("leader", server).Listen("leader:4242", services, Issue("leader"), server);
        Mailbox own = loop.AddHost("demoted").Create("rpc");

        Exception? error = Record.Exception(() => loop.Run(own, JoinAsync, TimeSpan.FromMinutes(1)));

        Assert.Equal((joins, joins == 0), (leader.Joins, error?.Message.Contains("was demoted", StringComparison.Ordinal) ?? false));

        NodeCredentialsSource Issue(string id) => new(ca.IssueCredentials(id, NodeRole.Manager, "cluster", TimeSpan.FromDays(1), loop.Now));

        async Task JoinAsync()
        {
            await using var joining = new JoiningManager(
                network.AddHost("demoted", own).CreateConnector(RpcTrust.Mutual(Issue("demoted"))),
                own
            );
            await joining.JoinAsync("demoted", "leader:4242", "demoted:4242", TimeSpan.FromSeconds(5), CancellationToken.None);
        }
    }

    private sealed class Unlocked : CA.CABase
    {
        public override Task<GetUnlockKeyResponse> GetUnlockKey(GetUnlockKeyRequest request, ServerCallContext context) =>
            Task.FromResult(new GetUnlockKeyResponse());
    }

    private sealed class OneNode(NodeRole desired) : Control.ControlBase
    {
        public override Task<GetNodeResponse> GetNode(GetNodeRequest request, ServerCallContext context) =>
            Task.FromResult(
                new GetNodeResponse
                {
                    Node = new Node
                    {
                        Role = NodeRole.Manager,
                        Spec = new NodeSpec { DesiredRole = desired },
                    },
                }
            );
    }

    private sealed class SwarmKitMembership : RaftMembership.RaftMembershipBase
    {
        public int Joins { get; private set; }

        public override Task<JoinResponse> Join(JoinRequest request, ServerCallContext context)
        {
            Joins++;
            return Task.FromResult(new JoinResponse { RaftId = 2 });
        }
    }
}
