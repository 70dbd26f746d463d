// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests how the node state directory handles disk errors.</summary>
public sealed class NodeStateDirectoryFailureTests : IDisposable
{
    private static readonly CertificateIssuer Issuer = TestIssuer.Instance;
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void Constructor_BelowAFile_SaysThatItCannotBeMade()
    {
        File.WriteAllText(_temporary.At("file"), "");

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("file/state"), Issuer));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("cannot create the state directory", e.Message, StringComparison.Ordinal);
        Assert.Contains("Set a different --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory)", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Constructor_LockCannotBeOpened_SaysNotWritable()
    {
        Directory.CreateDirectory(_temporary.At("state/lock"));

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), Issuer));

        Assert.Contains("the current user cannot write to the state directory", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Constructor_InUse_SaysSo_UntilTheOtherIsDisposed()
    {
        var first = new NodeStateDirectory(_temporary.At("state"), Issuer);

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), Issuer));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("is in use by another node in this process", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("systemctl", e.Message, StringComparison.Ordinal);

        first.Dispose();
        new NodeStateDirectory(_temporary.At("state"), Issuer).Dispose();
    }

    [Fact]
    public void Load_OfAnotherCluster_IsRejected()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        state.Save(ClusterCa.Create(Issuer, Now).IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now));

        SwarmException e = Assert.Throws<SwarmException>(() => state.Load(ClusterCa.Create(Issuer, Now).CreateToken()));

        Assert.Contains("belongs to a different cluster than the join token", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(FileCorruption.Truncated)]
    [InlineData(FileCorruption.Deleted)]
    [InlineData(FileCorruption.ZeroedBlock)]
    [InlineData(FileCorruption.OlderVersion)]
    public void Load_AnyOneFileIsCorrupt_GivesWhatWasSaved(FileCorruption damage) => CorruptEachFile(damage);

    [Fact]
    [Slow]
    public void Load_AnyOneFileHasAFlippedBit_GivesWhatWasSaved() => CorruptEachFile(FileCorruption.FlippedBit);

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(CertificateDirectory.CertificateFile)]
    [InlineData(CertificateDirectory.RootFile)]
    [InlineData(CertificateDirectory.KeyFile)]
    public void Load_BitOfEachEleventhByteIsFlipped_GivesCredentialsThatWork(string name)
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        ClusterCa ca = ClusterCa.Create(Issuer, Now);
        NodeCredentials saved = ca.IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now);
        string file = Path.Combine(state.File("certificates"), name);
        state.Save(saved);
        byte[] intact = File.ReadAllBytes(file);

        for (int i = 0; i < intact.Length; i += 11)
        {
            byte[] damaged = [.. intact];
            damaged[i] ^= 2;
            File.WriteAllBytes(file, damaged);

            NodeCredentials loaded = state.Load(null)!;

            Issuer.Verify(loaded.Pair.CertificatePem, loaded.RootPem, Now);
            Issuer.Verify(loaded.Pair.CertificatePem, loaded.RootPem, saved.NotAfter);
            Assert.Equal(saved.Pair.KeyPem, loaded.Pair.KeyPem);
            Assert.Equal(Decode(saved.RootPem), Decode(loaded.RootPem));
            state.Save(saved);
        }
    }

    [Theory]
    [InlineData(true, true, "first")]
    [InlineData(true, false, "first")]
    [InlineData(false, true, "copy")]
    [InlineData(false, false, "first")]
    public void Load_CopyHasAnotherCertificate_TakesItOnlyIfItAloneIsTrusted(bool isFirstTrusted, bool isCopyTrusted, string expected)
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        var first = new CertificateDirectory(state.File("certificates"), Issuer);
        var copy = new CertificateDirectory(state.File("copy/certificates"), Issuer);
        ClusterCa ca = ClusterCa.Create(Issuer, Now);
        first.Save(Issue("first", isFirstTrusted));
        copy.Save(Issue("copy", isCopyTrusted));

        Assert.Equal(expected, state.Load(null)?.NodeId);

        Assert.Equal((expected, expected), (first.Load()?.NodeId, copy.Load()?.NodeId));

        NodeCredentials Issue(string node, bool isTrusted) =>
            (isTrusted ? ca : ClusterCa.Create(Issuer, Now))
                .IssueCredentials(node, NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now)
                .WithRoot(Issuer, ca.CertificatePem);
    }

    [Theory]
    [InlineData(CertificateDirectory.CertificateFile)]
    [InlineData(CertificateDirectory.RootFile)]
    public void Load_SignatureIsCorruptInBothDirectories_IsRejected(string name)
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        Save(state, ClusterCa.Create(Issuer, Now), 1);
        DamageSignature(Path.Combine(state.File("certificates"), name));
        DamageSignature(Path.Combine(state.File("copy/certificates"), name));

        SwarmException e = Assert.Throws<SwarmException>(() => state.Load(null));

        Assert.Matches("are corrupt: .* does not have a valid (self-)?signature.* Restore the files", e.Message);
    }

    [Fact]
    public void LoadRoot_SignatureIsCorrupt_GivesTheCopy()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        ClusterCa ca = ClusterCa.Create(Issuer, Now);
        Save(state, ca, 1);
        DamageSignature(Path.Combine(state.File("certificates"), CertificateDirectory.RootFile));

        Assert.Equal(ca.CertificatePem, state.LoadRoot()?.CertificatePem);
    }

    [Fact]
    public void Load_CertificatesAndTheirCopyAreCorrupt_IsRejected()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        state.Save(ClusterCa.Create(Issuer, Now).IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now));
        File.WriteAllText(Path.Combine(state.File("certificates"), CertificateDirectory.CertificateFile), "nonsense");
        File.WriteAllText(Path.Combine(state.File("copy/certificates"), CertificateDirectory.KeyFile), "nonsense");

        SwarmException e = Assert.Throws<SwarmException>(() => state.Load(null));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
    }

    [Fact]
    public void Managers_AreKept()
    {
        using (var state = new NodeStateDirectory(_temporary.At("state"), Issuer))
        {
            Assert.Empty(state.LoadManagers());
            state.SaveManagers(["a:1", "b:2"]);
        }

        using var again = new NodeStateDirectory(_temporary.At("state"), Issuer);
        Assert.Equal(["a:1", "b:2"], again.LoadManagers());
    }

    [Fact]
    public void SaveManagers_DiskRejects_IsASwarmException()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        Directory.CreateDirectory(state.File("managers.new"));

        SwarmException e = Assert.Throws<SwarmException>(() => state.SaveManagers(["a:1"]));

        Assert.Contains("cannot read or write", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Clear_DeletesFeatureState_EvenIfOnlyItsCopyRemains()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        state.SaveFeatureState("a", ["1"]);
        state.SaveFeatureState("b", ["2"]);
        File.Delete(state.File("feature-b"));

        state.Clear();

        Assert.Empty(state.LoadFeatureState("a"));
        Assert.Empty(state.LoadFeatureState("b"));
    }

    private void CorruptEachFile(FileCorruption damage)
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        ClusterCa ca = ClusterCa.Create(Issuer, Now);
        Save(state, ca, 1);
        string[] files =
        [
            .. Directory.GetFiles(state.Path, "*", SearchOption.AllDirectories).Except([state.File("lock"), state.File(".gitignore")]),
        ];
        SimulatedDisk earlier = ToDisk(files, seed: 1);
        NodeCredentials saved = Save(state, ca, 2);
        Dictionary<string, byte[]> intact = files.ToDictionary(static file => file, File.ReadAllBytes);
        Assert.Equal(16, files.Length);

        for (int i = 0; i < (damage is FileCorruption.Truncated or FileCorruption.FlippedBit ? 4 : 1) * files.Length; i++)
        {
            SimulatedDisk disk = ToDisk(files, (ulong)i);
            string name = $"/{i % files.Length}";
            string file = files[i % files.Length];
            disk.Corrupt(name, damage, earlier);
            File.Delete(file);
            if (disk.Exists(name))
            {
                File.WriteAllBytes(file, disk.ReadAll(name));
            }

            NodeCredentials? loaded = state.Load(ca.CreateToken());
            Assert.Equal((saved.NodeId, saved.NotAfter), (loaded?.NodeId, loaded?.NotAfter));
            Assert.NotNull(state.LoadRoot());

            // A stale copy has a valid checksum, so one value can be the previous one, as if the node had crashed before saving it.
            int[] values =
            [
                int.Parse(state.LoadManagers().Single(), CultureInfo.InvariantCulture),
                state.LoadPort(),
                int.Parse(state.LoadAddresses()!.Listen, CultureInfo.InvariantCulture),
                int.Parse(state.LoadFeatureState("a").Single(), CultureInfo.InvariantCulture),
            ];
            bool isOlder = damage == FileCorruption.OlderVersion && Path.GetDirectoryName(file) == state.File("copy");
            Assert.Equal([isOlder ? 1 : 2, 2, 2, 2], values.Order());
            Array.ForEach(files, path => File.WriteAllBytes(path, intact[path]));
        }
    }

    private static byte[] Decode(ByteString pem) => Convert.FromBase64String(pem.ToStringUtf8().Split("-----")[2]);

    private static void DamageSignature(string file) =>
        File.WriteAllText(file, TestCertificateAuthority.CorruptSignature(File.ReadAllText(file)));

    private static NodeCredentials Save(NodeStateDirectory state, ClusterCa ca, int version)
    {
        NodeCredentials credentials = ca.IssueCredentials("node", NodeRole.Manager, "cluster", TimeSpan.FromDays(version), Now);
        state.SaveRoot(new CertificateKeyPair(ca.CertificatePem, ca.KeyPem));
        state.Save(credentials);
        state.SaveManagers([$"{version}"]);
        state.SavePort(version);
        state.SaveAddresses(new EffectiveAddresses($"{version}", "", ""));
        state.SaveFeatureState("a", [$"{version}"]);
        return credentials;
    }

    private static SimulatedDisk ToDisk(string[] files, ulong seed)
    {
        var disk = new SimulatedDisk(seed);
        foreach ((int index, string path) in files.Index())
        {
            using IBlockFile file = disk.Create($"/{index}");
            file.WriteAt(0, File.ReadAllBytes(path));
        }

        return disk;
    }
}
