// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.EngineApi.Clusters;

/// <summary>Converts the cluster object and its settings between the control API and the Engine API.</summary>
internal static class ClusterMapping
{
    /// <summary>Converts a cluster.</summary>
    /// <param name="hasTokens">True to include the join tokens.</param>
    public static DockerSwarm ToDocker(Cluster cluster, bool hasTokens)
    {
        RootCA root = cluster.RootCa ?? new RootCA();
        return new DockerSwarm
        {
            Id = cluster.Id,
            Version = new() { Index = cluster.Meta?.Version?.Index ?? 0 },
            CreatedAt = GoTime.Format(cluster.Meta?.CreatedAt),
            UpdatedAt = GoTime.Format(cluster.Meta?.UpdatedAt),
            Spec = ToDocker(cluster.Spec ?? new ClusterSpec()),
            TlsInfo = ToTlsInfo(root),
            RootRotationInProgress = root.RootRotation is not null,
            DefaultAddrPool = cluster.DefaultAddressPool.Count == 0 ? null : [.. cluster.DefaultAddressPool],
            SubnetSize = cluster.SubnetSize,
            DataPathPort = cluster.VXLANUDPPort,
            JoinTokens = hasTokens
                ? new DockerJoinTokens { Worker = root.JoinTokens?.Worker ?? "", Manager = root.JoinTokens?.Manager ?? "" }
                : null,
        };
    }

    /// <summary>Converts the spec in an update request, which replaces the stored spec.</summary>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static ClusterSpec FromDocker(DockerSwarmSpec spec, ClusterSpec stored)
    {
        // Clients that build a spec from scratch omit ForceRotate. Preserve it to avoid rotating the root CA.
        var desired = new ClusterSpec { CaConfig = new CAConfig { ForceRotate = stored.CaConfig?.ForceRotate ?? 0 } };
        Apply(spec, desired);
        return desired;
    }

    /// <summary>Merges a client's settings into a cluster spec, ignoring missing and zero values. Autolock is always overwritten.</summary>
    /// <param name="spec">The client's settings.</param>
    /// <param name="target">The spec to update.</param>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static void Apply(DockerSwarmSpec spec, ClusterSpec target)
    {
        target.Annotations ??= new Annotations();
        target.Annotations.Name = spec.Name switch
        {
            "" or SwarmDefaults.ClusterName => SwarmDefaults.ClusterName,
            _ => throw EngineApiException.BadRequest($"swarm spec must be named \"{SwarmDefaults.ClusterName}\""),
        };
        if (spec.Labels is { Count: > 0 } labels)
        {
            target.Annotations.Labels.Clear();
            target.Annotations.Labels.Add(labels);
        }

        if (spec.Orchestration?.TaskHistoryRetentionLimit is { } limit)
        {
            target.Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = limit };
        }

        if (spec.Dispatcher?.HeartbeatPeriod is { } period && period != 0)
        {
            target.Dispatcher = new DispatcherConfig { HeartbeatPeriod = GoTime.FromNanoseconds(period) };
        }

        if (spec.TaskDefaults?.LogDriver is { } driver)
        {
            target.TaskDefaults = new TaskDefaults { LogDriver = ValueMapping.ToStored(driver) };
        }

        target.EncryptionConfig = new EncryptionConfig { AutoLockManagers = spec.EncryptionConfig?.AutoLockManagers ?? false };
        Apply(spec.Raft ?? new DockerRaftConfig(), target.Raft ??= new RaftConfig());
        Apply(spec.CaConfig ?? new DockerCaConfig(), target.CaConfig ??= new CAConfig());
    }

    private static void Apply(DockerRaftConfig raft, RaftConfig target)
    {
        target.SnapshotInterval = raft.SnapshotInterval == 0 ? target.SnapshotInterval : raft.SnapshotInterval;
        target.KeepOldSnapshots = raft.KeepOldSnapshots ?? target.KeepOldSnapshots;
        target.LogEntriesForSlowFollowers =
            raft.LogEntriesForSlowFollowers == 0 ? target.LogEntriesForSlowFollowers : raft.LogEntriesForSlowFollowers;
        target.ElectionTick = raft.ElectionTick == 0 ? target.ElectionTick : raft.ElectionTick;
        target.HeartbeatTick = raft.HeartbeatTick == 0 ? target.HeartbeatTick : raft.HeartbeatTick;
    }

    private static void Apply(DockerCaConfig caConfig, CAConfig target)
    {
        if (caConfig.NodeCertExpiry != 0)
        {
            target.NodeCertExpiry = GoTime.FromNanoseconds(caConfig.NodeCertExpiry);
        }

        if (caConfig.SigningCaCert.Length > 0)
        {
            target.SigningCaCert = ByteString.CopyFromUtf8(caConfig.SigningCaCert);
        }

        if (caConfig.SigningCaKey.Length > 0)
        {
            target.SigningCaKey = ByteString.CopyFromUtf8(caConfig.SigningCaKey);
        }

        target.ForceRotate = caConfig.ForceRotate == 0 ? target.ForceRotate : caConfig.ForceRotate;
        target.ExternalCas.Add(
            (caConfig.ExternalCas ?? []).Select(static external => new ExternalCA
            {
                Protocol = external.Protocol.Equals("cfssl", StringComparison.OrdinalIgnoreCase)
                    ? ExternalCA.Types.CAProtocol.Cfssl
                    : throw EngineApiException.BadRequest($"invalid protocol: \"{external.Protocol}\""),
                Url = external.Url,
                Options = { external.Options ?? [] },
                CaCert = ByteString.CopyFromUtf8(external.CaCert),
            })
        );
    }

    private static DockerSwarmSpec ToDocker(ClusterSpec spec) =>
        new()
        {
            Name = spec.Annotations?.Name ?? "",
            Labels = ObjectMapping.CopyMap(spec.Annotations?.Labels),
            Orchestration = new DockerOrchestrationConfig
            {
                TaskHistoryRetentionLimit = spec.Orchestration?.TaskHistoryRetentionLimit ?? SwarmDefaults.TaskHistoryRetentionLimit,
            },
            Raft = new DockerRaftConfig
            {
                SnapshotInterval = spec.Raft?.SnapshotInterval ?? 0,
                KeepOldSnapshots = spec.Raft?.KeepOldSnapshots ?? 0,
                LogEntriesForSlowFollowers = spec.Raft?.LogEntriesForSlowFollowers ?? 0,
                ElectionTick = spec.Raft?.ElectionTick ?? 0,
                HeartbeatTick = spec.Raft?.HeartbeatTick ?? 0,
            },
            Dispatcher = new DockerDispatcherConfig
            {
                HeartbeatPeriod = spec.Dispatcher?.HeartbeatPeriod is { } period ? GoTime.ToNanoseconds(period) : 0,
            },
            CaConfig = ToDocker(spec.CaConfig ?? new CAConfig()),
            TaskDefaults = new DockerTaskDefaults { LogDriver = ValueMapping.ToDocker(spec.TaskDefaults?.LogDriver) },
            EncryptionConfig = new DockerEncryptionConfig { AutoLockManagers = spec.EncryptionConfig?.AutoLockManagers ?? false },
        };

    // Omit the signing certificate: clients would send it back without its secret key, and the update would be rejected.
    private static DockerCaConfig ToDocker(CAConfig caConfig) =>
        new()
        {
            NodeCertExpiry = caConfig.NodeCertExpiry is { } expiry ? GoTime.ToNanoseconds(expiry) : 0,
            ExternalCas =
            [
                .. caConfig.ExternalCas.Select(static external => new DockerExternalCa
                {
                    Protocol = external.Protocol.ToString().ToLowerInvariant(),
                    Url = external.Url,
                    Options = ObjectMapping.ToMap(external.Options),
                    CaCert = external.CaCert.ToStringUtf8(),
                }),
            ],
            ForceRotate = caConfig.ForceRotate,
        };

    // During root rotation, clients compare each node's issuer with the new root.
    private static DockerTlsInfo ToTlsInfo(RootCA root)
    {
        var info = new DockerTlsInfo { TrustRoot = root.CaCert.ToStringUtf8() };
        try
        {
            CertificateAuthorityInfo issuer = CertificateIssuer.Default.ReadCaCertificate(root.RootRotation?.CaCert ?? root.CaCert);
            info.CertIssuerSubject = issuer.Subject.ToByteArray();
            info.CertIssuerPublicKey = issuer.PublicKey.ToByteArray();
        }
        catch (SwarmException)
        {
            // The root may be a certificate chain. Docker also omits the issuer in that case.
        }

        return info;
    }
}
