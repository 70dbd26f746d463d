// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc.Tests;

public sealed class CertificateDirectoryTests : IDisposable
{
    private static readonly CertificateIssuer Issuer = TestIssuer.Instance;
    private readonly string _root = Directory.CreateTempSubdirectory("swarm-security-").FullName;
    private readonly ClusterCa _ca = ClusterCa.Create(Issuer, TestTime.Now);
    private readonly CertificateDirectory _directory;

    public CertificateDirectoryTests() => _directory = new CertificateDirectory(Path.Combine(_root, "certificates"), Issuer);

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Load_Nothing_IsNull() => Assert.Null(_directory.Load());

    [Fact]
    public void Save_Credentials_LoadsThemBackWithMode0600()
    {
        NodeCredentials saved = Credentials("n1");
        _directory.Save(saved);
        NodeCredentials loaded = _directory.Load(_ca.CreateToken())!;
        Assert.Equal(saved.Pair.KeyPem, loaded.Pair.KeyPem);
        Assert.Equal(saved.Info, loaded.Info);
        string[] files = Directory.GetFiles(_directory.Path);
        Assert.Equal(["swarm-node.crt", "swarm-node.key", "swarm-root-ca.crt"], files.Select(Path.GetFileName).Order());
        Assert.All(files, f => Assert.True(TestFilePermissions.IsPrivate(f)));
        Assert.True(TestFilePermissions.IsPrivate(_directory.Path));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void Load_FirstSaveLeftATornCertificate_FindsNoCredentials(int bytesWritten)
    {
        NodeCredentials first = Credentials("first");
        InterruptSave(first, CertificateDirectory.CertificateFile + ".new");
        File.WriteAllBytes(
            Path.Combine(_directory.Path, CertificateDirectory.CertificateFile + ".new"),
            first.Pair.CertificatePem.Span[..bytesWritten]
        );

        Assert.Null(_directory.Load());
        _directory.Save(first);
        AssertLoads(first);
    }

    [Theory]
    [InlineData("swarm-former-roots.new", false)]
    [InlineData("swarm-former-roots", false)]
    [InlineData(CertificateDirectory.KeyFile + ".new", false)]
    [InlineData(CertificateDirectory.RootFile + ".new", false)]
    [InlineData(CertificateDirectory.CertificateFile + ".new", false)]
    [InlineData(CertificateDirectory.KeyFile, false)]
    [InlineData(CertificateDirectory.RootFile, true)]
    [InlineData(CertificateDirectory.CertificateFile, true)]
    public void Save_CrashAtAnyPoint_LeavesTheOldOrTheNewPair(string blockedFile, bool rollsForward)
    {
        // Rotate the CA as well, so that all three files change and any mix of old and new is detected.
        var nextCa = ClusterCa.Create(Issuer, TestTime.Now);
        NodeCredentials old = Credentials("old");
        NodeCredentials renewed = nextCa.IssueCredentials("new", NodeRole.Worker, "c1", TimeSpan.FromDays(1), TestTime.Now);
        _directory.Save(old);

        InterruptSave(renewed, blockedFile);

        AssertLoads(rollsForward ? renewed : old);
        _directory.Save(renewed);
        AssertLoads(renewed);
        Assert.Empty(Directory.GetFiles(_directory.Path, "*.new"));
    }

    [Theory]
    [InlineData(CertificateDirectory.KeyFile)]
    [InlineData(CertificateDirectory.CertificateFile)]
    [InlineData(CertificateDirectory.RootFile)]
    public void Load_FileMissingOrCorrupt_SaysSo(string file)
    {
        _directory.Save(Credentials("n1"));
        string path = Path.Combine(_directory.Path, file);
        File.WriteAllText(path, "nonsense");
        Assert.Contains("corrupt", Assert.Throws<SwarmException>(() => _directory.Load()).Message, StringComparison.Ordinal);
        File.Delete(path);
        Assert.Contains($"{file} is missing", Assert.Throws<SwarmException>(() => _directory.Load()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_TokenOfAFormerRoot_IsAccepted()
    {
        JoinToken first = _ca.CreateToken();
        var next = ClusterCa.Create(Issuer, TestTime.Now);
        _directory.Save(Credentials("n1"));

        _directory.Save(next.IssueCredentials("n1", NodeRole.Worker, "cluster", SwarmDefaults.NodeCertificateExpiry, TestTime.Now));

        Assert.Equal("n1", _directory.Load(first)!.NodeId);
        Assert.Equal("n1", _directory.Load(next.CreateToken())!.NodeId);
        _directory.Clear();
        Assert.Empty(Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public void Load_TokenOfAnotherCluster_IsRejected()
    {
        _directory.Save(Credentials("n1"));
        JoinToken other = ClusterCa.Create(Issuer, TestTime.Now).CreateToken();
        var e = Assert.Throws<SwarmException>(() => _directory.Load(other));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("a different cluster", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Save_NotWritable_SaysWhichDirectory()
    {
        string file = Path.Combine(_root, "file");
        File.WriteAllText(file, "");
        var directory = new CertificateDirectory(Path.Combine(file, "certificates"), Issuer);
        Assert.Contains(
            directory.Path,
            Assert.Throws<SwarmException>(() => directory.Save(Credentials("n1"))).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public void Save_FileSystemAllowsNoDirectory_IsRejected()
    {
        Assert.Throws<SwarmException>(() => new CertificateDirectory("/proc/swarm-test", Issuer).Save(Credentials("n1")));
    }

    [Fact]
    public void SaveRoot_Manager_LoadsBackAndCanBeRemoved()
    {
        Assert.Null(_directory.LoadRoot());
        _directory.SaveRoot(new CertificateKeyPair(_ca.CertificatePem, _ca.KeyPem));
        _directory.Save(Credentials("n1"));
        Assert.Equal(_ca.KeyPem, new ClusterCa(Issuer, _directory.LoadRoot()!).KeyPem);
        Assert.True(TestFilePermissions.IsPrivate(Path.Combine(_directory.Path, "swarm-root-ca.key")));
        _directory.RemoveRootKey();
        Assert.Null(_directory.LoadRoot());
        Assert.NotNull(_directory.Load());
    }

    [Fact]
    public void RemoveRootKey_AfterAnInterruptedSave_DeletesTheTemporaryFile()
    {
        _directory.Save(Credentials("n1"));
        string leftover = Path.Combine(_directory.Path, "swarm-root-ca.key.new");
        File.WriteAllText(leftover, "key");

        _directory.RemoveRootKey();

        Assert.False(File.Exists(leftover));
    }

    [Fact]
    public void LoadRoot_KeyOfAnotherRoot_IsRejected()
    {
        _directory.SaveRoot(new CertificateKeyPair(_ca.CertificatePem, ClusterCa.Create(Issuer, TestTime.Now).KeyPem));
        Assert.Contains("does not match", Assert.Throws<SwarmException>(() => _directory.LoadRoot()).Message, StringComparison.Ordinal);
    }

    // A directory in place of the file makes the write or rename to that path fail. Save does not clean up after an error, so it leaves the
    // same files behind as a crash just before that step.
    private void InterruptSave(NodeCredentials credentials, string blockedFile)
    {
        string path = Path.Combine(_directory.Path, blockedFile);
        string backup = Path.Combine(_root, "backup");
        bool existed = File.Exists(path);
        if (existed)
        {
            File.Move(path, backup);
        }

        Directory.CreateDirectory(path);
        Assert.Throws<SwarmException>(() => _directory.Save(credentials));
        Directory.Delete(path);
        if (existed)
        {
            File.Move(backup, path);
        }
    }

    private void AssertLoads(NodeCredentials expected)
    {
        NodeCredentials? loaded = new CertificateDirectory(_directory.Path, Issuer).Load();
        Assert.NotNull(loaded);
        Assert.Equal(expected.NodeId, loaded.NodeId);
        Assert.Equal(expected.Pair.CertificatePem, loaded.Pair.CertificatePem);
        Assert.Equal(expected.Pair.KeyPem, loaded.Pair.KeyPem);
        Assert.Equal(expected.RootPem, loaded.RootPem);
    }

    private NodeCredentials Credentials(string id) => _ca.IssueCredentials(id, NodeRole.Worker, "c1", TimeSpan.FromDays(1), TestTime.Now);
}
