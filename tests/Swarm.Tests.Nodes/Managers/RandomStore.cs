// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Testing;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Tests;

/// <summary>Generates cluster state with every kind of object from a seed.</summary>
internal static class RandomStore
{
    /// <summary>Strings that must not appear in a backup.</summary>
    public static readonly string[] Secrets =
    [
        "authority-key",
        "signing-key",
        "worker-token",
        "manager-token",
        "unlock-key-bytes",
        "network-key",
        "node-certificate",
    ];

    /// <summary>Creates a cluster whose root certificate and settings are derived from its ID.</summary>
    public static Cluster Cluster(string id, string label = "") =>
        new()
        {
            Id = id,
            Spec = new ClusterSpec
            {
                Annotations = new Annotations { Name = "default", Labels = { ["owner"] = label } },
                Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = 3 + id.Length },
                Dispatcher = new DispatcherConfig { HeartbeatPeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(1 + id.Length)) },
                Raft = new RaftConfig
                {
                    ElectionTick = (uint)(10 + id.Length),
                    HeartbeatTick = 1,
                    SnapshotInterval = (uint)(1000 * id.Length),
                },
                CaConfig = new CAConfig
                {
                    NodeCertExpiry = Duration.FromTimeSpan(TimeSpan.FromDays(10 + id.Length)),
                    SigningCaKey = ByteString.CopyFromUtf8("signing-key"),
                },
                EncryptionConfig = new EncryptionConfig { AutoLockManagers = id.Length % 2 == 0 },
            },
            RootCa = new RootCA
            {
                CaCert = ByteString.CopyFromUtf8("root of " + id),
                CaKey = ByteString.CopyFromUtf8("authority-key"),
                JoinTokens = new JoinTokens { Worker = "worker-token", Manager = "manager-token" },
            },
            UnlockKeys = { new EncryptionKey { Key = ByteString.CopyFromUtf8("unlock-key-bytes") } },
            NetworkBootstrapKeys = { new EncryptionKey { Key = ByteString.CopyFromUtf8("network-key") } },
        };

    /// <summary>Creates objects of every kind, in dependency order.</summary>
    public static IReadOnlyList<IStoreObject> Objects(ulong seed)
    {
        var random = new SeededRandom(seed);
        var ids = new SeededIdGenerator(random);
        var all = new List<IStoreObject>();
        int Some() => (int)(random.NextUInt64() % 4);
        Annotations Named(string name) => new() { Name = $"{name}-{all.Count}", Labels = { ["l"] = ids.NewId(), ["m"] = name } };
        ByteString Data() =>
            ByteString.CopyFrom([.. Enumerable.Range(0, (int)(random.NextUInt64() % 1500)).Select(_ => (byte)random.NextUInt64())]);
        for (int i = Some(); i >= 0; i--)
        {
            var extension = new Extension
            {
                Id = ids.NewId(),
                Annotations = Named("extension"),
                Description = "what it is",
            };
            all.Add(extension);
            for (int n = Some(); n > 0; n--)
            {
                all.Add(
                    new Resource
                    {
                        Id = ids.NewId(),
                        Annotations = Named("resource"),
                        Kind = extension.Annotations.Name,
                        Payload = new Any { TypeUrl = "t/x", Value = Data() },
                    }
                );
            }

            all.Add(
                new Network
                {
                    Id = ids.NewId(),
                    Spec = new NetworkSpec { Annotations = Named("network"), Attachable = true },
                    DriverState = new Driver { Name = "overlay", Options = { ["vxlan"] = "4097" } },
                    Ipam = new IPAMOptions { Driver = new Driver { Name = "default" } },
                }
            );
            all.Add(
                new Secret
                {
                    Id = ids.NewId(),
                    Spec = new SecretSpec { Annotations = Named("secret"), Data = Data() },
                    Internal = i % 2 == 0,
                }
            );
            all.Add(
                new Config
                {
                    Id = ids.NewId(),
                    Spec = new ConfigSpec { Annotations = Named("config"), Data = Data() },
                }
            );
            all.Add(
                new Volume
                {
                    Id = ids.NewId(),
                    Spec = new VolumeSpec { Annotations = Named("volume"), Group = "g" },
                }
            );
        }

        for (int i = Some(); i >= 0; i--)
        {
            var spec = new ServiceSpec
            {
                Annotations = Named("service"),
                Task = new TaskSpec { Container = new ContainerSpec { Image = "image:" + i } },
                Replicated = new ReplicatedService { Replicas = (ulong)Some() },
            };
            all.Add(
                new Service
                {
                    Id = ids.NewId(),
                    Spec = spec,
                    SpecVersion = new ObjectVersion { Index = 900 },
                    PreviousSpec = i % 2 == 0 ? spec.WithTask(new TaskSpec { ForceUpdate = 7 }) : null,
                    PreviousSpecVersion = i % 2 == 0 ? new ObjectVersion { Index = 800 } : null,
                    Endpoint = new Endpoint
                    {
                        Ports =
                        {
                            new PortConfig { TargetPort = 80, PublishedPort = (uint)(30000 + i) },
                        },
                    },
                }
            );
        }

        return all;
    }

    /// <summary>Writes a cluster, a node and the given objects, plus one task per service.</summary>
    public static void Fill(IStoreTransaction tx, Cluster cluster, IEnumerable<IStoreObject> objects)
    {
        tx.Create(cluster);
        tx.Create(
            new Node
            {
                Id = "node-of-" + cluster.Id,
                Spec = new NodeSpec { Annotations = new Annotations { Labels = { ["rack"] = "4" } } },
                Description = new NodeDescription { Hostname = "host-1" },
                Certificate = new Certificate { Certificate_ = ByteString.CopyFromUtf8("node-certificate") },
            }
        );
        foreach (IStoreObject o in objects)
        {
            Put(tx, o);
            if (o is Service service)
            {
                tx.Create(
                    new ClusterTask
                    {
                        Id = "task-of-" + service.Id,
                        ServiceId = service.Id,
                        Spec = service.Spec.Task,
                    }
                );
            }
        }
    }

    /// <summary>Returns the objects that a restore creates, stripped of versions and other log-dependent metadata.</summary>
    public static IReadOnlyList<IMessage> Content(IStoreReader state) =>
        [
            .. Enumerable
                .Empty<IStoreObject>()
                .Concat(state.All<Extension>())
                .Concat(state.All<Resource>())
                .Concat(state.All<Network>())
                .Concat(state.All<Secret>())
                .Concat(state.All<Config>())
                .Concat(state.All<Volume>())
                .Concat(state.All<Service>())
                .Select(o => o.WithMeta(new Meta { CreatedAt = o.Meta?.CreatedAt }))
                .Select(o =>
                    o is Service s
                        ? s.WithSpecVersion(null).WithPreviousSpecVersion(s.PreviousSpecVersion is null ? null : new ObjectVersion())
                        : (IMessage)o
                ),
        ];

    private static void Put(IStoreTransaction tx, IStoreObject o)
    {
        switch (o)
        {
            case Extension x:
                tx.Create(x);
                break;
            case Resource x:
                tx.Create(x);
                break;
            case Network x:
                tx.Create(x);
                break;
            case Secret x:
                tx.Create(x);
                break;
            case Config x:
                tx.Create(x);
                break;
            case Volume x:
                tx.Create(x);
                break;
            case Service x:
                tx.Create(x);
                break;
        }
    }
}
