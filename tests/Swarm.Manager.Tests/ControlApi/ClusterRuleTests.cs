// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class ClusterRuleTests
{
    [Fact]
    public Task ClusterRename_Accepted() => AcceptsAsync(static s => s.Annotations.Labels["a"] = "b");

    [Fact]
    public Task ClusterRename_Rejected() => RejectsAsync(ControlRules.ClusterRename, static s => s.Annotations.Name = "other");

    [Fact]
    public Task ClusterCertificateExpiry_Accepted() => AcceptsAsync(static s => s.CaConfig = Expiry(TimeSpan.FromHours(1)));

    [Fact]
    public Task ClusterCertificateExpiry_Rejected() =>
        RejectsAsync(SpecRules.ClusterCertificateExpiry, static s => s.CaConfig = Expiry(TimeSpan.FromMinutes(59)));

    [Fact]
    public Task ClusterHeartbeat_Accepted() =>
        AcceptsAsync(static s => s.Dispatcher = new DispatcherConfig { HeartbeatPeriod = Specs.Seconds(3) });

    [Fact]
    public Task ClusterHeartbeat_Rejected() =>
        RejectsAsync(SpecRules.ClusterHeartbeat, static s => s.Dispatcher = new DispatcherConfig { HeartbeatPeriod = Specs.Seconds(-3) });

    [Fact]
    public Task ClusterExternalCa_Accepted() => AcceptsAsync(static s => s.CaConfig = External("https://ca:8888/api/v1/cfssl/sign"));

    [Theory]
    [InlineData("http://ca")]
    [InlineData("")]
    public Task ClusterExternalCa_Rejected(string address) =>
        RejectsAsync(SpecRules.ClusterExternalCa, s => s.CaConfig = External(address));

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task UpdateCluster_Rotation_ChangesTheTokensAskedFor(bool worker, bool manager)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster before = await harness.PutClusterAsync();

        Cluster after = await UpdateAsync(
            harness,
            before,
            static _ => { },
            new KeyRotation { WorkerJoinToken = worker, ManagerJoinToken = manager }
        );

        Assert.Equal(worker, after.RootCa.JoinTokens.Worker != "old-worker");
        Assert.Equal(manager, after.RootCa.JoinTokens.Manager != "old-manager");
        Assert.NotEqual(after.RootCa.JoinTokens.Worker, after.RootCa.JoinTokens.Manager);
        Assert.Equal(before.RootCa.CaKey, harness.State.Get<Cluster>("cluster")!.RootCa.CaKey);
    }

    [Fact]
    public async Task Cluster_InResponses_HasTokensAndNoKeys()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster stored = await harness.PutClusterAsync();

        Cluster got = (await harness.Control.GetCluster(new GetClusterRequest { ClusterId = "cluster" }, harness.Context)).Cluster;
        Cluster listed = Assert.Single((await harness.Control.ListClusters(new ListClustersRequest(), harness.Context)).Clusters);
        Cluster updated = await UpdateAsync(harness, got, static _ => { });

        foreach (Cluster answer in new[] { got, listed, updated })
        {
            Assert.True(answer.RootCa.CaKey.IsEmpty);
            Assert.Empty(answer.UnlockKeys);
            Assert.Empty(answer.NetworkBootstrapKeys);
            Assert.Equal("old-worker", answer.RootCa.JoinTokens.Worker);
            Assert.Equal(stored.RootCa.CaCert, answer.RootCa.CaCert);
        }

        Assert.NotEmpty(harness.State.Get<Cluster>("cluster")!.UnlockKeys);
    }

    [Fact]
    public async Task UpdateCluster_SpecReadBefore_KeepsTheSigningKey()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        CertificateKeyPair root = harness.Issuer.CreateRoot(harness.Time.GetUtcNow());
        ByteString key = root.KeyPem;
        await harness.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec
                {
                    Annotations = new Annotations { Name = "default" },
                    CaConfig = new CAConfig { SigningCaCert = root.CertificatePem, SigningCaKey = key },
                },
                RootCa = new RootCA { CaCert = root.CertificatePem, CaKey = key },
            }
        );
        Cluster got = (await harness.Control.GetCluster(new GetClusterRequest { ClusterId = "cluster" }, harness.Context)).Cluster;

        Cluster answer = await UpdateAsync(harness, got, static s => s.CaConfig.NodeCertExpiry = Specs.Seconds(7200));

        Assert.True(answer.Spec.CaConfig.SigningCaKey.IsEmpty);
        Assert.Equal(key, harness.State.Get<Cluster>("cluster")!.Spec.CaConfig.SigningCaKey);
        Assert.Equal(7200, harness.State.Get<Cluster>("cluster")!.Spec.CaConfig.NodeCertExpiry.Seconds);
    }

    private static CAConfig External(string address) => new() { ExternalCas = { new ExternalCA { Url = address } } };

    private static CAConfig Expiry(TimeSpan expiry) => new() { NodeCertExpiry = Duration.FromTimeSpan(expiry) };

    private static async Task<Cluster> UpdateAsync(
        ControlHarness harness,
        Cluster cluster,
        Action<ClusterSpec> change,
        KeyRotation? rotation = null
    )
    {
        ClusterSpec spec = cluster.Spec.Clone();
        change(spec);
        var request = new UpdateClusterRequest
        {
            ClusterId = cluster.Id,
            ClusterVersion = cluster.Meta.Version,
            Spec = spec,
            Rotation = rotation,
        };
        return (await harness.Control.UpdateCluster(request, harness.Context)).Cluster;
    }

    private static async Task AcceptsAsync(Action<ClusterSpec> change, KeyRotation? rotation = null)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster cluster = await harness.PutClusterAsync();
        ClusterSpec desired = cluster.Spec.Clone();
        change(desired);

        Cluster answer = await UpdateAsync(harness, cluster, change, rotation);

        Assert.Equal(desired, answer.Spec);
    }

    private static async Task RejectsAsync(SpecRule rule, Action<ClusterSpec> change, KeyRotation? rotation = null)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster cluster = await harness.PutClusterAsync();

        await rule.RejectsAsync(() => UpdateAsync(harness, cluster, change, rotation));

        Assert.Same(cluster, harness.State.Get<Cluster>("cluster"));
    }
}
