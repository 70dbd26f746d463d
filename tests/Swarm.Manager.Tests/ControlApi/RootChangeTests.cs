// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the validation rules for root certificates, and what a cluster spec update triggers.</summary>
public sealed class RootChangeTests
{
    private const string Address = "https://ca:8888/api/v1/cfssl/sign";

    [Fact]
    public async Task ForceRotate_StartsAChangeToANewRoot()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster before = await harness.PutClusterAsync();

        RootCA changed = await UpdateAsync(harness, static config => config.ForceRotate++);

        Assert.Equal(before.RootCa.CaCert, changed.CaCert);
        Assert.Equal(before.RootCa.JoinTokens, changed.JoinTokens);
        Assert.Equal(1UL, changed.LastForcedRotation);
        CertificateAuthorityInfo next = harness.Issuer.ReadCaCertificate(changed.RootRotation.CaCert);
        Assert.Equal(next.PublicKey, harness.Issuer.ReadCaCertificate(changed.RootRotation.CrossSignedCaCert).PublicKey);
        Assert.True(harness.Issuer.MatchesKey(changed.RootRotation.CaCert, changed.RootRotation.CaKey));
        Assert.Equal(changed, await UpdateAsync(harness, static _ => { }));
    }

    [Fact]
    public async Task CurrentRootAgain_EndsTheChange()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster before = await harness.PutClusterAsync();
        await UpdateAsync(harness, static config => config.ForceRotate++);

        RootCA changed = await UpdateAsync(harness, config =>
        {
            config.ForceRotate++;
            config.SigningCaCert = before.RootCa.CaCert;
            config.SigningCaKey = before.RootCa.CaKey;
        });

        Assert.Null(changed.RootRotation);
        Assert.Equal(before.RootCa.CaCert, changed.CaCert);
    }

    [Fact]
    public Task ClusterSigningKey_Accepted() => AcceptsAsync(static (harness, config) => Set(config, CreateRoot(harness)));

    [Fact]
    public async Task ClusterSigningKey_Rejected()
    {
        await RejectsAsync(ControlRules.ClusterSigningKey, static (harness, config) => config.SigningCaKey = CreateRoot(harness).KeyPem);
        await RejectsAsync(ControlRules.ClusterSigningKey, static (harness, config) =>
        {
            config.SigningCaCert = CreateRoot(harness).CertificatePem;
            config.SigningCaKey = CreateRoot(harness).KeyPem;
        });
    }

    [Fact]
    public Task ClusterSigningCertificate_Accepted() => AcceptsAsync(static (harness, config) => Set(config, CreateRoot(harness)));

    [Fact]
    public async Task ClusterSigningCertificate_Rejected()
    {
        await RejectsAsync(ControlRules.ClusterSigningCertificate, static (_, config) =>
            config.SigningCaCert = ByteString.CopyFromUtf8("nonsense")
        );
        await RejectsAsync(ControlRules.ClusterSigningCertificate, static (harness, config) =>
            Set(config, harness.Issuer.CreateRoot(harness.Time.GetUtcNow().AddYears(-20).AddMonths(11)))
        );
    }

    [Fact]
    public Task ClusterExternalSigner_Accepted() =>
        AcceptsAsync(
            static (harness, config) =>
            {
                config.SigningCaCert = CreateRoot(harness).CertificatePem;
                config.ExternalCas.Add(new ExternalCA { Url = Address, CaCert = config.SigningCaCert });
            }
        );

    [Fact]
    public async Task ClusterExternalSigner_Rejected()
    {
        await RejectsAsync(ControlRules.ClusterExternalSigner, static (harness, config) =>
            config.SigningCaCert = CreateRoot(harness).CertificatePem
        );
        await RejectsAsync(ControlRules.ClusterExternalSigner, static (harness, config) =>
        {
            harness.External.IsReachable = false;
            config.SigningCaCert = CreateRoot(harness).CertificatePem;
            config.ExternalCas.Add(new ExternalCA { Url = Address, CaCert = config.SigningCaCert });
        });
    }

    [Fact]
    public async Task ClusterExternalToExternal_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        harness.External.Root = await UseExternalAsync(harness);

        RootCA changed = await UpdateAsync(harness, config =>
        {
            CertificateKeyPair next = CreateRoot(harness);
            harness.External.NewRoot = next.CertificatePem;
            Set(config, next);
        });

        Assert.Equal(harness.External.NewRoot, changed.RootRotation.CaCert);
        Assert.False(changed.RootRotation.CrossSignedCaCert.IsEmpty);
    }

    [Fact]
    public async Task ClusterExternalToExternal_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await UseExternalAsync(harness);

        await ControlRules.ClusterExternalToExternal.RejectsAsync(() => UpdateAsync(harness, config =>
            {
                config.ForceRotate++;
                config.SigningCaCert = CreateRoot(harness).CertificatePem;
                config.ExternalCas.Add(new ExternalCA { Url = Address, CaCert = config.SigningCaCert });
            }));
    }

    private static CertificateKeyPair CreateRoot(ControlHarness harness) => harness.Issuer.CreateRoot(harness.Time.GetUtcNow());

    private static void Set(CAConfig config, CertificateKeyPair root)
    {
        config.ForceRotate++;
        config.SigningCaCert = root.CertificatePem;
        config.SigningCaKey = root.KeyPem;
    }

    // Sets up a cluster whose root key is held only by an external CA.
    private static async Task<CertificateKeyPair> UseExternalAsync(ControlHarness harness)
    {
        CertificateKeyPair root = CreateRoot(harness);
        await harness.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec
                {
                    Annotations = new Annotations { Name = "default" },
                    CaConfig = new CAConfig { ExternalCas = { new ExternalCA { Url = Address } } },
                },
                RootCa = new RootCA { CaCert = root.CertificatePem },
            }
        );
        return root;
    }

    private static async Task<RootCA> UpdateAsync(ControlHarness harness, Action<CAConfig> change)
    {
        Cluster stored = harness.State.Get<Cluster>("cluster")!;
        ClusterSpec spec = stored.Spec.Clone();
        change(spec.CaConfig ??= new CAConfig());
        var request = new UpdateClusterRequest
        {
            ClusterId = stored.Id,
            ClusterVersion = stored.Meta.Version,
            Spec = spec,
        };
        Cluster response = (await harness.Control.UpdateCluster(request, harness.Context)).Cluster;
        Assert.True(response.RootCa.RootRotation?.CaKey.IsEmpty ?? true);
        return harness.State.Get<Cluster>("cluster")!.RootCa;
    }

    private static async Task AcceptsAsync(Action<ControlHarness, CAConfig> change)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();

        RootCA changed = await UpdateAsync(harness, config => change(harness, config));

        Assert.NotNull(changed.RootRotation);
    }

    private static async Task RejectsAsync(SpecRule rule, Action<ControlHarness, CAConfig> change)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster cluster = await harness.PutClusterAsync();

        await rule.RejectsAsync(() => UpdateAsync(harness, config => change(harness, config)));

        Assert.Same(cluster, harness.State.Get<Cluster>("cluster"));
    }
}
