// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Json;
using Swarm.Rpc;

namespace Swarm.EngineApi.Tests.Clusters;

public sealed class ClusterMappingTests
{
    [Fact]
    public void Spec_ReadAndSentBack_IsEqual() =>
        Gen.Select(
                Gen.String[Gen.Char.AlphaNumeric, 1, 8].Array[0, 3],
                Gen.Long[-1, 100],
                Gen.UInt[1, 100_000].Array[6],
                Gen.Bool,
                Gen.Bool
            )
            .Seeded()
            .Sample(
                static (names, limit, numbers, hasDriver, isLocked) =>
                {
                    ClusterSpec spec = CreateSpec([.. names.Distinct()], limit, numbers, hasDriver, isLocked);
                    DockerSwarm cluster = ClusterMapping.ToDocker(new Cluster { Spec = spec }, hasTokens: true);
                    DockerSwarmSpec received = EngineJson.Read<DockerSwarmSpec>(EngineJson.Write(cluster.Spec).Span);

                    return ClusterMapping.FromDocker(received, spec).Equals(spec);
                }
            );

    [Fact]
    public void ToDocker_DuringAChangeOfTheRoot_HasTheNewIssuer()
    {
        var issuer = CertificateIssuer.Default;
        CertificateKeyPair before = issuer.CreateRoot(DateTimeOffset.UtcNow);
        CertificateKeyPair after = issuer.CreateRoot(DateTimeOffset.UtcNow);
        var root = new RootCA
        {
            CaCert = before.CertificatePem,
            RootRotation = new RootRotation { CaCert = after.CertificatePem },
        };

        DockerSwarm cluster = ClusterMapping.ToDocker(new Cluster { RootCa = root }, hasTokens: false);

        Assert.True(cluster.RootRotationInProgress);
        Assert.Equal(before.CertificatePem.ToStringUtf8(), cluster.TlsInfo.TrustRoot);
        Assert.Equal(issuer.ReadCaCertificate(after.CertificatePem).PublicKey.ToByteArray(), cluster.TlsInfo.CertIssuerPublicKey);
        Assert.Null(cluster.JoinTokens);
    }

    private static ClusterSpec CreateSpec(string[] names, long limit, uint[] numbers, bool hasDriver, bool isLocked)
    {
        Dictionary<string, string> labels = names.ToDictionary(static name => name, static name => $"{name}=1");
        return new ClusterSpec
        {
            Annotations = new Annotations { Name = "default", Labels = { labels } },
            Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = limit },
            Raft = new RaftConfig
            {
                SnapshotInterval = numbers[0],
                KeepOldSnapshots = numbers[1],
                LogEntriesForSlowFollowers = numbers[2],
                ElectionTick = numbers[3],
                HeartbeatTick = numbers[4],
            },
            Dispatcher = new DispatcherConfig { HeartbeatPeriod = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(numbers[5])) },
            CaConfig = new CAConfig
            {
                NodeCertExpiry = Duration.FromTimeSpan(TimeSpan.FromHours(numbers[5])),
                ForceRotate = numbers[0],
                ExternalCas =
                {
                    names.Select(name => new ExternalCA
                    {
                        Url = $"https://{name}/sign",
                        Options = { labels },
                        CaCert = ByteString.CopyFromUtf8(name),
                    }),
                },
            },
            TaskDefaults = hasDriver
                ? new TaskDefaults
                {
                    LogDriver = new Driver { Name = "fluentd", Options = { labels } },
                }
                : null,
            EncryptionConfig = new EncryptionConfig { AutoLockManagers = isLocked },
        };
    }
}
