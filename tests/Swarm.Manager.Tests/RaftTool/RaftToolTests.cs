// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.RaftTool;

public sealed class RaftToolTests
{
    private static readonly UnlockKey Key = UnlockKey.FromBytes([.. Enumerable.Repeat((byte)7, 32)]);

    // Redacted output must not contain these strings, either verbatim or Base64-encoded.
    private static readonly string[] Secrets =
    [
        .. new[] { StoppedDirectory.SecretText, "config-text", "unlock-key-text", "network-key-text", "signing-key-text" }.Select(
            static t => Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(t))
        ),
        "worker-token-text",
        "manager-token-text",
    ];

    [Fact]
    public void Verify_SaysWhatIsThere_AndChangesNothing()
    {
        using var directory = new StoppedDirectory();
        string before = directory.Fingerprint();

        string output = directory.Print("verify");

        Assert.Contains("Member    : abc of cluster1\n", output, StringComparison.Ordinal);
        Assert.Contains("Keys      : 1 data key, not locked\n", output, StringComparison.Ordinal);
        Assert.Contains("State     : term 2, vote abc, committed 8\n", output, StringComparison.Ordinal);
        Assert.Contains("Entries   : 1 to 9\nLast entry: 9, term 2\n", output, StringComparison.Ordinal);
        Assert.Contains("Snapshot  : up to entry 5, term 2, 1 voters\n", output, StringComparison.Ordinal);
        Assert.Contains("Objects   : 1 nodes, 1 services, 0 tasks, 0 networks, 1 secrets, 1 configs\n", output, StringComparison.Ordinal);
        Assert.Contains("Note      : entry 8 has no effect: ", output, StringComparison.Ordinal);
        Assert.EndsWith("No errors found.\n", output, StringComparison.Ordinal);
        foreach (
            string[] command in (string[][])
                [
                    ["dump-wal"],
                    ["dump-snapshot"],
                    ["dump-object", "service"],
                ]
        )
        {
            directory.Print(command);
        }

        Assert.Equal(before, directory.Fingerprint());
    }

    [Fact]
    public void Verify_EntryThatIsNoRequest_IsWrong()
    {
        using var directory = new StoppedDirectory();
        using (ManagerKeys keys = ManagerKeys.Open(directory.Path))
        using (RaftDisk disk = directory.OpenLog(keys))
        {
            disk.Write([new Raft.LogEntry(2, 9, new byte[] { 0xff, 0xff })], new Raft.HardState(2, 0xabc, 9));
            disk.Sync();
        }

        (int exit, string output, _) = directory.Run("verify");
        Assert.Equal(1, exit);
        Assert.Contains("Error     : entry 9 of type Normal has an invalid format", output, StringComparison.Ordinal);
        Assert.EndsWith("Errors found: 1.\n", output, StringComparison.Ordinal);
        Assert.Contains("(the entry has an invalid format: ", directory.Print("dump-wal"), StringComparison.Ordinal);
        Assert.Contains("service1", directory.Print("dump-object", "service"), StringComparison.Ordinal);
    }

    [Fact]
    public void DumpLog_PrintsEntries_WithTheirRange_AndWhatIsNotCommitted()
    {
        using var directory = new StoppedDirectory();

        string all = directory.Print("dump-wal");
        Assert.Contains("Entry Index=1, Term=1, Type=EntryConfChange:\nAddNode abc {", all, StringComparison.Ordinal);
        Assert.Contains("\"addr\": \"10.0.0.1:4242\"", all, StringComparison.Ordinal);
        Assert.Contains("Entry Index=2, Term=2, Type=EntryNormal:\n(empty)\n", all, StringComparison.Ordinal);
        Assert.Contains("\"STORE_ACTION_UPDATE\"", all, StringComparison.Ordinal);
        Assert.Contains("Entry Index=9, Term=2, Type=EntryNormal (not known to be committed):", all, StringComparison.Ordinal);
        Assert.All(Secrets, s => Assert.Contains(s, all, StringComparison.Ordinal));

        string some = directory.Print("dump-wal", "--start", "4", "--end", "6", "--redact");
        Assert.Equal(
            ["4", "5", "6"],
            some.Split('\n').Where(static l => l.StartsWith("Entry", StringComparison.Ordinal)).Select(static l => l[12..13])
        );
        string redacted = directory.Print("dump-wal", "--redact");
        Assert.Equal(9, redacted.Split("Entry Index=").Length - 1);
        Assert.All(Secrets, s => Assert.DoesNotContain(s, redacted, StringComparison.Ordinal));
        Assert.DoesNotContain(directory.Ca.KeyPem.ToBase64(), redacted, StringComparison.Ordinal);
        Assert.Contains("[REDACTED]", redacted, StringComparison.Ordinal);
    }

    [Fact]
    public void DumpSnapshot_PrintsIt_RedactedToo()
    {
        using var directory = new StoppedDirectory();
        string output = directory.Print("dump-snapshot");
        Assert.StartsWith("Snapshot Index=5, Term=2, Voters=abc:\n", output, StringComparison.Ordinal);
        Assert.All(Secrets, s => Assert.Contains(s, output, StringComparison.Ordinal));
        Assert.DoesNotContain("service1", output, StringComparison.Ordinal);
        string redacted = directory.Print("dump-snapshot", "--redact");
        Assert.All(Secrets, s => Assert.DoesNotContain(s, redacted, StringComparison.Ordinal));
        Assert.Contains("secret1", redacted, StringComparison.Ordinal);
    }

    [Fact]
    public void DumpObject_IsAsTheLastCommittedEntryLeavesIt()
    {
        using var directory = new StoppedDirectory();
        string services = directory.Print("dump-object", "service");
        Assert.Contains("\"replicas\": \"3\"", services, StringComparison.Ordinal);
        Assert.DoesNotContain("late", services, StringComparison.Ordinal);
        Assert.Equal(services, directory.Print("dump-object", "service", "--name", "WEB"));
        Assert.Equal(services, directory.Print("dump-object", "service", "--id", "service1"));
        Assert.Contains("secret1", directory.Print("dump-object", "secret"), StringComparison.Ordinal);
        Assert.DoesNotContain(Secrets[0], directory.Print("dump-object", "secret", "--redact"), StringComparison.Ordinal);
        Assert.Equal("", directory.Print("dump-object", "volume"));
        Fails(directory.Run("dump-object", "service", "--name", "none"), "there is no service none");
        Fails(directory.Run("dump-object", "thing"), "unknown type 'thing'");
    }

    [Fact]
    public void Decrypt_LeavesTheSameLogInPlainText()
    {
        using var directory = new StoppedDirectory(Key);
        string target = directory.At("out");
        directory.Print("decrypt", "-o", target);

        RaftRecovery plain = RaftDisk.Inspect(new RaftDiskOptions { Directory = target });
        Assert.Equal((5UL, 8UL), (plain.State.Snapshot.Index, plain.State.HardState.Commit));
        Assert.Equal([6UL, 7UL, 8UL, 9UL], plain.State.Entries.ToArray().Select(static e => e.Index));
        using SnapshotReadStream content = RaftDisk.OpenSnapshot(new RaftDiskOptions { Directory = target }, plain.State.Snapshot);
        Assert.Single(Snapshot.Parser.ParseFrom(content).Store.Secrets);
        Fails(directory.Run("decrypt", "-o", target), "is not empty");
    }

    [Fact]
    public void Locked_NeedsTheKey_AndTheRightOne()
    {
        using var directory = new StoppedDirectory(Key);
        Assert.Contains("Keys      : 1 data key, locked", directory.Print("verify"), StringComparison.Ordinal);
        Fails(Swarm(["--state-dir", directory.Path, "verify"]), "Add --unlock-key SWMKEY-1-… to this command");
        Fails(Swarm(["--state-dir", directory.Path, "--unlock-key", UnlockKey.FromBytes(new byte[32]).Text, "verify"]), "cannot decrypt");
        Fails(Swarm(["--state-dir", directory.Path, "--unlock-key", "nonsense", "verify"]), "does not start with SWMKEY-1-");
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("raft/lock")]
    public void InUse_IsRejected(string file)
    {
        using var directory = new StoppedDirectory();
        using (IBlockFileSystem.Default.Lock(directory.At(file)))
        {
            Fails(directory.Run("verify"), $"Error: the state directory {directory.Path} is in use. Stop its swarmd first\n");
        }

        directory.Print("verify");
    }

    [Fact]
    public void NotEncrypted_IsReadToo()
    {
        using var directory = new StoppedDirectory(isEncrypted: false);
        Assert.Contains("none, nothing is encrypted", directory.Print("verify"), StringComparison.Ordinal);
    }

    [Fact]
    public void Corruption_AndOddPlaces_AreNamed()
    {
        using var directory = new StoppedDirectory();
        string log = Directory.GetFiles(directory.Raft, "*.log")[0];
        byte[] bytes = File.ReadAllBytes(log);
        bytes[100] ^= 1;
        File.WriteAllBytes(log, bytes);
        Fails(directory.Run("verify"), log);
        Fails(Swarm(["--state-dir", directory.At("raft"), "verify"]), "there is no raft data in");
        File.Delete(directory.At(ManagerKeys.FileName));
        bytes[100] ^= 1;
        File.WriteAllBytes(log, bytes);
        Fails(directory.Run("verify"), "Add this directory's keys to the cipher");
        Assert.Equal(1, Swarm(["frobnicate"]).Exit);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void RenewCerts_OfAManagerWhoseCertificateRanOut(bool isLocked)
    {
        using var directory = new StoppedDirectory(isLocked ? Key : null, issued: TimeProvider.System.GetUtcNow() - TimeSpan.FromDays(300));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        Assert.True(directory.Node.NotAfter < now);

        directory.Print("renew-certs");

        using ManagerKeys keys = ManagerKeys.Open(directory.Path, directory.UnlockKey);
        directory.Certificates.Protector = keys.Protector;
        NodeCredentials renewed = directory.Certificates.Load()!;
        Assert.True(renewed.NotAfter > now + TimeSpan.FromDays(80));
        Assert.Equal(("node1", "cluster1", NodeRole.Manager), (renewed.NodeId, renewed.Organization, renewed.Role));
        CertificateIssuer.Default.Verify(renewed.Pair.CertificatePem, directory.Ca.CertificatePem, now);
        Assert.Equal(isLocked, directory.Certificates.IsKeyEncrypted);
    }

    [Fact]
    public void DowngradeKey_GivesTheSameKeyInTheOlderForm()
    {
        using var directory = new StoppedDirectory();
        directory.Print("downgrade-key");
        NodeCredentials now = directory.Certificates.Load()!;
        Assert.StartsWith("-----BEGIN EC PRIVATE KEY-----", now.Pair.KeyPem.ToStringUtf8(), StringComparison.Ordinal);
        Assert.Equal(directory.Node.Pair.CertificatePem, now.Pair.CertificatePem);
        Assert.Contains("already", directory.Print("downgrade-key"), StringComparison.Ordinal);
    }

    private static void Fails((int Exit, string Output, string Error) run, string saying)
    {
        Assert.Equal(1, run.Exit);
        Assert.StartsWith("Error: ", run.Error, StringComparison.Ordinal);
        Assert.Contains(saying, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", run.Error, StringComparison.Ordinal);
    }

    private static (int Exit, string Output, string Error) Swarm(string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        return (Samples.RaftTool.App.Run(output, error, TimeProvider.System, arguments), output.ToString(), error.ToString());
    }
}
