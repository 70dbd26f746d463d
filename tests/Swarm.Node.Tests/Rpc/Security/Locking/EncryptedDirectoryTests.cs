// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>Tests the private keys of a locked manager.</summary>
public sealed class EncryptedDirectoryTests : IDisposable
{
    private static readonly CertificateIssuer Issuer = TestIssuer.Instance;
    private readonly string _root = Directory.CreateTempSubdirectory("swarm-sealed-").FullName;
    private readonly ClusterCa _ca = ClusterCa.Create(Issuer, TestTime.Now);
    private readonly CertificateDirectory _directory;
    private readonly Turning _protector = new();

    public EncryptedDirectoryTests() =>
        _directory = new CertificateDirectory(Path.Combine(_root, "certificates"), Issuer) { Protector = _protector };

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Save_WhileLocked_LeavesNoKeyOpen_LoadGivesThemBack()
    {
        _protector.IsOn = true;
        NodeCredentials saved = Credentials();
        _directory.Save(saved);
        _directory.SaveRoot(new CertificateKeyPair(_ca.CertificatePem, _ca.KeyPem));

        Assert.True(_directory.IsKeyEncrypted);
        Assert.DoesNotContain(Directory.GetFiles(_directory.Path), static f =>
            File.ReadAllText(f).Contains("PRIVATE KEY", StringComparison.Ordinal)
        );
        Assert.Equal(saved.Pair.KeyPem, _directory.Load()!.Pair.KeyPem);
        Assert.Equal(_ca.KeyPem, _directory.LoadRoot()!.KeyPem);
    }

    [Fact]
    public void Reprotect_LocksUnlocksAndChangesTheKey_WithoutLeftovers()
    {
        NodeCredentials saved = Credentials();
        _directory.Save(saved);
        _directory.SaveRoot(new CertificateKeyPair(_ca.CertificatePem, _ca.KeyPem));

        foreach ((bool on, byte mask) in new[] { (true, (byte)1), (true, (byte)2), (false, (byte)2), (true, (byte)3) })
        {
            _protector.IsOn = on;
            _protector.Mask = mask;
            _directory.Reprotect();

            // Try again with a file left over from an interrupted write.
            File.WriteAllText(KeyFile + ".new", saved.Pair.KeyPem.ToStringUtf8());
            _directory.Reprotect();
            Assert.Equal(on, _directory.IsKeyEncrypted);
            Assert.Equal(
                on,
                !Directory.GetFiles(_directory.Path).Any(static f => File.ReadAllText(f).Contains("PRIVATE KEY", StringComparison.Ordinal))
            );
            Assert.Equal(saved.Pair.KeyPem, _directory.Load()!.Pair.KeyPem);
            Assert.Equal(_ca.KeyPem, _directory.LoadRoot()!.KeyPem);
            Assert.True(TestFilePermissions.IsPrivate(KeyFile));
            Assert.Empty(Directory.GetFiles(_directory.Path, "*.new"));
        }
    }

    [Fact]
    public void Load_KeyInAnotherForm_RewritesIt()
    {
        _directory.Save(Credentials());
        _protector.IsOn = true;
        Assert.False(_directory.IsKeyEncrypted);
        Assert.NotNull(_directory.Load());
        Assert.True(_directory.IsKeyEncrypted);
    }

    [Fact]
    public void Load_EncryptedWithoutProtector_SaysThatTheManagerIsLocked()
    {
        _protector.IsOn = true;
        _directory.Save(Credentials());
        _directory.Protector = null;
        SwarmException e = Assert.Throws<SwarmException>(() => _directory.Load());
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("--unlock-key", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Save_CutOff_WhileLocked_IsFinishedByTheNextLoad()
    {
        _protector.IsOn = true;
        _directory.Save(Credentials("old"));
        NodeCredentials renewed = Credentials("new");
        File.WriteAllBytes(
            Path.Combine(_directory.Path, CertificateDirectory.CertificateFile + ".new"),
            renewed.Pair.CertificatePem.ToByteArray()
        );
        File.WriteAllBytes(KeyFile, _protector.Protect(renewed.Pair.KeyPem).ToByteArray());
        Assert.Equal("new", _directory.Load()!.NodeId);
    }

    private string KeyFile => Path.Combine(_directory.Path, CertificateDirectory.KeyFile);

    private NodeCredentials Credentials(string id = "n1") =>
        _ca.IssueCredentials(id, NodeRole.Manager, "c1", TimeSpan.FromDays(90), TestTime.Now);

    // Not a real cipher. These tests check only how the directory uses a protector.
    private sealed class Turning : IKeyProtector
    {
        public bool IsOn { get; set; }

        public byte Mask { get; set; } = 1;

        public ByteString Protect(ByteString keyPem) =>
            IsOn ? EncryptedKeyPem.Write([Mask, .. keyPem.ToByteArray().Select(b => (byte)(b ^ Mask))]) : keyPem;

        public ByteString Unprotect(ByteString stored, out bool isCurrent)
        {
            if (!EncryptedKeyPem.IsEncrypted(stored))
            {
                isCurrent = !IsOn;
                return stored;
            }

            byte[] payload = EncryptedKeyPem.Read(stored)!;
            isCurrent = IsOn && payload[0] == Mask;
            return ByteString.CopyFrom([.. payload.Skip(1).Select(b => (byte)(b ^ payload[0]))]);
        }
    }
}
