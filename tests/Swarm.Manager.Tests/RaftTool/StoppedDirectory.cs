// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Samples.RaftTool;
using Swarm.Store;

namespace Swarm.Manager.Tests.RaftTool;

/// <summary>A stopped manager's state directory on the real disk, with helpers to run the tool against it.</summary>
internal sealed class StoppedDirectory : IDisposable
{
    public const string SecretText = "the launch code is 1234";
    public const ulong SnapshotIndex = 5;
    public const ulong Committed = 8;

    private static readonly DateTimeOffset Now = TimeProvider.System.GetUtcNow();
    private readonly CertificateIssuer _issuer = CertificateIssuer.Default;

    public StoppedDirectory(UnlockKey? unlockKey = null, bool isEncrypted = true, DateTimeOffset? issued = null)
    {
        Path = Directory.CreateTempSubdirectory("swarm-rafttool-").FullName;
        UnlockKey = unlockKey;
        Ca = ClusterCa.Create(_issuer, Now - TimeSpan.FromDays(400));
        Node = Ca.IssueCredentials("node1", NodeRole.Manager, "cluster1", TimeSpan.FromDays(90), issued ?? Now);
        File.WriteAllText(At("lock"), "");
        using ManagerKeys? keys = isEncrypted ? ManagerKeys.Open(Path, unlockKey) : null;
        Certificates = new CertificateDirectory(At("certificates"), _issuer) { Protector = keys?.Protector };
        Certificates.Save(Node);
        using RaftDisk disk = OpenLog(keys);
        Write(disk);
    }

    public string Path { get; }

    public UnlockKey? UnlockKey { get; }

    public ClusterCa Ca { get; }

    public NodeCredentials Node { get; }

    public CertificateDirectory Certificates { get; }

    public string Raft => At("raft");

    public string At(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => Directory.Delete(Path, recursive: true);

    public RaftDisk OpenLog(ManagerKeys? keys) =>
        RaftDisk.Open(
            new RaftDiskOptions
            {
                Directory = Raft,
                SegmentBytes = RaftDiskOptions.MinSegmentBytes,
                Cipher = keys?.Cipher,
            },
            new LogIdentity("cluster1", 0xabc),
            out _
        );

    public (int Exit, string Output, string Error) Run(params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        string[] key = UnlockKey is { } unlock ? ["--unlock-key", unlock.Text] : [];
        int exit = App.Run(output, error, TimeProvider.System, ["--state-dir", Path, .. key, .. arguments]);
        return (exit, output.ToString(), error.ToString());
    }

    /// <summary>Runs the tool, expecting it to succeed, and returns its output.</summary>
    public string Print(params string[] arguments)
    {
        (int exit, string output, string error) = Run(arguments);
        Assert.Equal("", error);
        Assert.Equal(0, exit);
        return output;
    }

    /// <summary>Returns the contents of every file, to verify that nothing changed.</summary>
    public string Fingerprint() =>
        string.Join(
            '\n',
            Directory
                .GetFiles(Path, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(static f => $"{f} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(f)))}")
        );

    private void Write(RaftDisk disk)
    {
        var member = new RaftMember
        {
            RaftId = 0xabc,
            NodeId = "node1",
            Addr = "10.0.0.1:4242",
        };
        var cluster = new Cluster
        {
            Id = "cluster1",
            Spec = new ClusterSpec
            {
                Annotations = new Annotations { Name = "default" },
                CaConfig = new CAConfig { SigningCaKey = Bytes("signing-key-text") },
            },
            RootCa = new RootCA
            {
                CaKey = Ca.KeyPem,
                CaCert = Ca.CertificatePem,
                JoinTokens = new JoinTokens { Worker = "worker-token-text", Manager = "manager-token-text" },
            },
            UnlockKeys =
            {
                new EncryptionKey { Subsystem = "swarm-manager", Key = Bytes("unlock-key-text") },
            },
            NetworkBootstrapKeys = { new EncryptionKey { Key = Bytes("network-key-text") } },
        };
        var node = new Node
        {
            Id = "node1",
            Role = NodeRole.Manager,
            Spec = new NodeSpec { Annotations = new Annotations() },
        };
        var secret = new Secret
        {
            Id = "secret1",
            Spec = new SecretSpec
            {
                Annotations = new Annotations { Name = "code" },
                Data = Bytes(SecretText),
            },
        };
        var config = new Config
        {
            Id = "config1",
            Spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = "conf" },
                Data = Bytes("config-text"),
            },
        };
        LogEntry[] entries =
        [
            new(1, 1, new ConfChange(ConfChangeType.AddNode, 0xabc, member.ToByteArray()).Encode(), EntryType.ConfChange),
            new(2, 2, default),
            Entry(3, Create(cluster), Create(node)),
            Entry(4, Create(secret)),
            Entry(5, Create(config)),
            Entry(6, Create(Service("web", 1))),
            Entry(7, Update(Service("web", 3))),
            Entry(8, Create(Service("web", 9, "service2"))),
            Entry(9, Create(Service("late", 1, "service3"))),
        ];
        disk.Write(entries, new HardState(2, 0xabc, Committed));
        disk.Sync();
        StoreView state = StoreView.Empty;
        foreach (LogEntry entry in entries.Where(static e => e.Index is >= 3 and <= SnapshotIndex))
        {
            state = state.Apply(entry.Index, InternalRaftRequest.Parser.ParseFrom(entry.Data.Span), out string? rejection);
            Assert.Null(rejection);
        }

        var snapshot = new Snapshot
        {
            Membership = new ClusterSnapshot { Members = { member } },
            Store = state.ToSnapshot(),
        };
        var metadata = new SnapshotMetadata(SnapshotIndex, 2, new ConfState([0xabc]));
        using SnapshotWriteStream writer = disk.BeginSnapshot(metadata);
        snapshot.WriteTo(writer);
        writer.Complete();
        disk.UseSnapshot(metadata);
    }

    private static Service Service(string name, ulong replicas, string id = "service1") =>
        new()
        {
            Id = id,
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = name },
                Replicated = new ReplicatedService { Replicas = replicas },
                Task = new TaskSpec
                {
                    Generic = new GenericRuntimeSpec
                    {
                        Kind = "odd",
                        Payload = new Any { TypeUrl = "example.com/odd", Value = Bytes("payload") },
                    },
                },
            },
        };

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static LogEntry Entry(ulong index, params StoreAction[] actions) =>
        new(2, index, new InternalRaftRequest { Id = index, Action = { actions } }.ToByteArray());

    private static StoreAction Create(IStoreObject o) => Action(StoreActionKind.StoreActionCreate, o);

    private static StoreAction Update(IStoreObject o) => Action(StoreActionKind.StoreActionUpdate, o);

    private static StoreAction Action(StoreActionKind kind, IStoreObject o)
    {
        var action = new StoreAction { Action = kind };
        switch (o)
        {
            case Cluster cluster:
                action.Cluster = cluster;
                break;
            case Node node:
                action.Node = node;
                break;
            case Secret secret:
                action.Secret = secret;
                break;
            case Config config:
                action.Config = config;
                break;
            default:
                action.Service = (Service)o;
                break;
        }

        return action;
    }
}
