// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests managers that outlive the certificates they first connected with.</summary>
public sealed class CertificateRenewalTests
{
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(2);

    [Fact]
    public void FirstCertificatesEnd_AfterTheirRenewal_ManagersGoOnHearingEachOther()
    {
        var group = new ReplicatedStores(21, 3, validity: Life);
        ReplicatedStores.Member leader = group.Elect();
        ulong id = group.Members.First(m => m.Value == leader).Key;
        ulong follower = group.Members.Keys.First(other => other != id);
        var orders = new Control.ControlClient(group.Client("operator", follower));
        Order(group, orders, "before");
        group.Loop.RunFor(Life / 2);

        foreach ((ulong member, ReplicatedStores.Member manager) in group.Members)
        {
            manager.Credentials.Replace(group.Issue(member, TimeSpan.FromDays(90)));
        }

        ulong term = leader.Node.Term;
        group.Loop.RunFor(Life);
        Assert.Equal(term, leader.Node.Term);
        orders = new Control.ControlClient(group.Client("operator2", follower));
        Order(group, orders, "forwarded");

        group.Crash(id);
        DateTimeOffset killed = group.Loop.Now;
        ReplicatedStores.Member next = group.Elect();
        Assert.True(group.Loop.Now - killed < TimeSpan.FromSeconds(5), $"there was no leader for {group.Loop.Now - killed}");
        ulong other = group.Members.First(m => m.Value != next && m.Value != leader).Key;
        Order(group, new Control.ControlClient(group.Client("operator3", other)), "next");
        Assert.Equal(["before", "forwarded", "next"], next.Names.Order());
    }

    private static void Order(ReplicatedStores group, Control.ControlClient client, string name) =>
        group.Get(async () =>
        {
            try
            {
                return await client.CreateSecretAsync(
                    new CreateSecretRequest
                    {
                        Spec = new SecretSpec
                        {
                            Annotations = new Annotations { Name = name },
                            Data = ByteString.CopyFromUtf8("x"),
                        },
                    }
                );
            }
            catch (RpcException e)
            {
                throw RpcErrors.ToSwarmException(e);
            }
        });
}
