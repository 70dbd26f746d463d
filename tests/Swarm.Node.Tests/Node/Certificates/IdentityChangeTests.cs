// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

/// <summary>Tests that a node applies role changes and root certificate changes.</summary>
public sealed class IdentityChangeTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly CertificateIssuer _issuer = TestIssuer.Instance;

    [Fact]
    public void RoleChanged_TheCertificateIsRenewedInTheNewRole()
    {
        var cluster = new SimulatedCluster(new SimulatedClusterOptions { Workers = 1 });
        cluster.Start();
        SwarmNode worker = cluster.Nodes[1].Node!;
        string id = worker.NodeId;

        foreach (NodeRole role in new[] { NodeRole.Manager, NodeRole.Worker })
        {
            cluster.Call(() => cluster.Client.Nodes.UpdateAsync(id, spec => spec.DesiredRole = role));

            Assert.True(cluster.Loop.RunUntil(() => worker.Role == role, TimeSpan.FromMinutes(5)), $"not renewed as {role}");
            Assert.Equal(id, worker.NodeId);
        }
    }

    // The manager issues only worker certificates here, so the first promotion appears to be denied.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Promotion_IsUndoneAndRepeated_RenewsAgainAtOnce(bool isUndoneDuringTheRenewal)
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SimulatedMachine machine = world.AddMachine("a");
            SwarmNode manager = await world.StartAsync(machine);
            NodeContext worker = (await world.JoinAsync(world.AddMachine("b"), manager, machine, NodeRole.Worker)).Context;
            int calls = 0;
            var renewer = new CertificateRenewer(
                worker.Enroller,
                new NodeCredentialsSource(worker.Current),
                new InMemoryNodeIdentityStore(),
                _issuer,
                worker.Mailbox,
                new SeededRandom(1),
                () =>
                {
                    calls++;
                    return [machine.Endpoint];
                },
                NullLogger.Instance
            );

            await worker.Mailbox.RunAsync(async () =>
            {
                renewer.OnNodeChanged(new Node { Role = NodeRole.Manager });
                await (isUndoneDuringTheRenewal ? Task.CompletedTask : renewer.StopAsync());
                renewer.OnNodeChanged(new Node { Role = NodeRole.Worker });
                await renewer.StopAsync();
                calls = 0;

                renewer.OnNodeChanged(new Node { Role = NodeRole.Manager });
                await renewer.StopAsync();
            });

            Assert.NotEqual(0, calls);
        });
    }

    [Fact]
    public void RootChanged_ThatTheCertificateIsOf_IsKeptAndUsed()
    {
        ClusterCa ca = ClusterCa.Create(_issuer, Now);
        ByteString both = ByteString.CopyFromUtf8(
            ca.CertificatePem.ToStringUtf8() + ClusterCa.Create(_issuer, Now).CertificatePem.ToStringUtf8()
        );
        (CertificateRenewer keeper, NodeCredentialsSource source, InMemoryNodeIdentityStore identity, List<int> renewed) = Keeper(ca);
        NodeCredentials before = source.Current!;

        keeper.OnRootChanged(both);

        Assert.Equal(both, source.Current!.RootPem);
        Assert.Same(before.Pair, source.Current.Pair);
        Assert.Same(source.Current, identity.Load(null));
        Assert.Single(renewed);
        keeper.OnRootChanged(both);
        Assert.Single(renewed);
    }

    [Fact]
    public void RootChanged_ToOneThatTheCertificateIsNotOf_OrToNone_IsNotTaken()
    {
        ClusterCa authority = ClusterCa.Create(_issuer, Now);
        (CertificateRenewer keeper, NodeCredentialsSource source, InMemoryNodeIdentityStore identity, List<int> renewed) = Keeper(
            authority
        );
        NodeCredentials before = source.Current!;

        keeper.OnRootChanged(ClusterCa.Create(_issuer, Now).CertificatePem);
        keeper.OnRootChanged(ByteString.CopyFromUtf8("nonsense"));
        keeper.OnRootChanged(ByteString.Empty);

        Assert.Same(before, source.Current);
        Assert.Null(identity.Load(null));
        Assert.Empty(renewed);
    }

    private (CertificateRenewer Keeper, NodeCredentialsSource Source, InMemoryNodeIdentityStore Identity, List<int> Renewed) Keeper(
        ClusterCa ca
    )
    {
        var time = new FakeTimeProvider(Now);
        var mailboxes = new ThreadPoolMailboxFactory(time);
        var source = new NodeCredentialsSource(ca.IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(90), Now));
        var identity = new InMemoryNodeIdentityStore();
        var renewed = new List<int>();
        var transport = new InMemoryNodeTransport(
            TestIssuer.CreateNetwork().AddHost("node", mailboxes.Create("network")),
            mailboxes.Create("services")
        );
        var keeper = new CertificateRenewer(
            new NodeEnroller(transport, _issuer, time),
            source,
            identity,
            _issuer,
            mailboxes.Create("node"),
            new SeededRandom(1, 1),
            static () => ["manager:1"],
            NullLogger.Instance
        )
        {
            Renewed = () => renewed.Add(1),
        };
        return (keeper, source, identity, renewed);
    }
}
