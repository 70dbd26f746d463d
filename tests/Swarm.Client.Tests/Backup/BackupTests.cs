// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics;
using System.Security.Cryptography;
using Grpc.Core.Interceptors;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Client.Tests.Backup;

/// <summary>Tests backup files through both the client and the CLI.</summary>
public sealed class BackupTests : IDisposable
{
    private static readonly BackupKey Key = new("correct horse battery staple") { Rounds = 1_000 };

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-backup-").FullName;

    private static SaveBackupOptions Plain => new() { Unencrypted = true };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string Path => System.IO.Path.Combine(_directory, "cluster.backup");

    [Fact]
    public async Task SaveAndRestore_InterruptedOnce_StartAgain()
    {
        await using TestManager from = await OldClusterAsync(1);
        await using TestManager to = await NewClusterAsync();
        static SwarmClient Connect(TestManager manager) => new(manager.Invoker.Intercept(new InterruptingInterceptor(1, streams: 1)));

        await Connect(from).Backups.SaveAsync(Path, Plain, Cancellation);
        RestoreSummary summary = await Connect(to).Backups.RestoreAsync(Path, cancellationToken: Cancellation);

        Assert.Equal(RandomStore.Content(from.Writer.Committed).Count, (int)summary.Restored);
        OnlyTheFile();
    }

    [Fact]
    public async Task Restore_TheManagerNoticesTheInterruptionLate_WaitsForItsOwnEarlierAttempt()
    {
        await using TestManager from = await OldClusterAsync(1);
        await using TestManager to = await NewClusterAsync();
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        var client = new SwarmClient(to.Invoker.Intercept(new InterruptingInterceptor(1, streams: 1) { IsNoticedLate = true }));

        RestoreSummary summary = await client.Backups.RestoreAsync(Path, cancellationToken: Cancellation);

        Assert.Equal(RandomStore.Content(from.Writer.Committed).Count, (int)summary.Restored);
    }

    [Fact]
    public async Task Restore_ServiceThatWasRolledBack_HasNoFailedUpdate()
    {
        await using TestManager from = await OldClusterAsync(1);
        await using TestManager to = await NewClusterAsync();
        await from.PutAsync(
            TestObjects.Service(0).WithUpdateStatus(new() { State = Api.UpdateStatus.Types.UpdateState.RollbackCompleted })
        );
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);

        await to.Client.Backups.RestoreAsync(Path, cancellationToken: Cancellation);

        Assert.Equal(ServicePhase.RolledBack, (await from.Client.Services.GetProgressAsync("web", Cancellation)).Phase);
        Assert.Equal(ServicePhase.Converged, (await to.Client.Services.GetProgressAsync("web", Cancellation)).Phase);
    }

    [Fact]
    public async Task Restore_ServiceNeedsALostLabel_Warns()
    {
        await using TestManager from = await OldClusterAsync(1);
        await using TestManager to = await NewClusterAsync();
        await from.Client.Services.CreateAsync(ServiceBuilder.From(TestObjects.Spec("db")).Constraint("node.labels.rack==4"), Cancellation);
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        await to.WriteAsync(static tx => tx.All<Node>().ToList().ForEach(n => tx.Update(n.WithSpec(new()))));

        MessageAssert.Mentions((await to.CtlAsync("restore", Path)).Error, "service db", "node.labels.rack==4", "host-1", "not restored");

        (await to.CtlAsync("node", "update", "node-of-new", "--label-add", "rack=4")).Succeeded();
        Assert.DoesNotContain("service db ", (await to.CtlAsync("restore", Path)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Swarmctl_WithoutData_NamesTheVolumesThatItLeavesOut()
    {
        await using TestManager from = await OldClusterAsync(3);
        await using TestManager to = await NewClusterAsync();
        ServiceBuilder db = ServiceBuilder.Replicated("db").Container(static c => c.Image("postgres").Volume("rows", "/data"));
        await from.Client.Services.CreateAsync(db, Cancellation);
        const string Volume = "volume rows of service db";

        MessageAssert.Mentions((await from.CtlAsync("backup", Path, "--unencrypted")).Error, "--with-data", Volume);
        MessageAssert.Mentions((await to.CtlAsync("restore", Path, "--check")).Succeeded().Output, "not included", Volume);
        MessageAssert.Mentions((await to.CtlAsync("restore", Path)).Error, Volume);

        Assert.Equal(0, (await from.CtlAsync("backup", Path, "--unencrypted", "--force", "--with-data")).Exit);
        Assert.True((await BackupFile.CheckAsync(Path, null, Cancellation)).HasData);
        Assert.Equal(0, (await from.CtlAsync("restore", Path, "--partial")).Exit);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public async Task SaveAndRestore_ThroughAFile_MakesEqualObjects(int seed, bool isSealed)
    {
        await using TestManager from = await OldClusterAsync((ulong)seed);
        await using TestManager to = await NewClusterAsync();
        BackupKey? key = isSealed ? Key : null;

        BackupSummary saved = await from.Client.Backups.SaveAsync(
            Path,
            new SaveBackupOptions { Key = key, Unencrypted = !isSealed },
            Cancellation
        );
        RestoreSummary restored = await to.Client.Backups.RestoreAsync(Path, new RestoreBackupOptions { Key = key }, Cancellation);

        Assert.Equal(RandomStore.Content(from.Writer.Committed), RandomStore.Content(to.Writer.Committed));
        Assert.Equal(
            ("old-one", "default", from.Writer.Committed.Index, isSealed),
            (saved.ClusterId, saved.ClusterName, saved.Index, saved.IsEncrypted)
        );
        Assert.Equal((ulong)saved.Counts.Sum(static c => c.Value), restored.Restored);
        Assert.Equal(new FileInfo(Path).Length, saved.Bytes);
        Assert.Equal("host-1", Assert.Single(saved.Nodes).Description.Hostname);
        Assert.True(TestFilePermissions.IsPrivate(Path));
        OnlyTheFile();
        byte[] bytes = await File.ReadAllBytesAsync(Path, Cancellation);
        Secret secret = from.Writer.Committed.All<Secret>().First(static s => s.Spec.Data.Length > 20);
        Assert.Equal(isSealed, bytes.AsSpan().IndexOf(secret.Spec.Data.Span) < 0);
        Assert.All(RandomStore.Secrets, s => Assert.Equal(-1, bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(s))));
    }

    [Fact]
    public async Task Check_OfEveryCutAndEveryFlippedBit_IsOneClearError()
    {
        await using TestManager from = await TestManager.StartAsync();
        await from.WriteAsync(tx => RandomStore.Fill(tx, RandomStore.Cluster("old-one"), []));
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        byte[] whole = await File.ReadAllBytesAsync(Path, Cancellation);
        Assert.InRange(whole.Length, 300, 2000);

        for (int i = 0; i < whole.Length; i++)
        {
            await CheckCorruptAsync(whole[..i]);
            byte[] flipped = [.. whole];
            flipped[i] ^= (byte)(1 << (i % 8));
            await CheckCorruptAsync(flipped);
        }

        await CheckCorruptAsync([.. whole, 0]);
        Assert.Contains(
            "is incomplete",
            (await CheckCorruptAsync(whole[..(whole.Length - LastFrame(whole))])).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Check_OfAnEncryptedFile_FindsEveryChange_EvenWithRecomputedChecksums()
    {
        await using TestManager from = await OldClusterAsync(3);
        await from.Client.Backups.SaveAsync(Path, new SaveBackupOptions { Key = Key }, Cancellation);
        byte[] whole = await File.ReadAllBytesAsync(Path, Cancellation);
        for (int i = 0; i < whole.Length; i += whole.Length / 9)
        {
            byte[] flipped = [.. whole];
            flipped[i] ^= 0x40;
            await CheckCorruptAsync(flipped, Key);
        }

        byte[] forged = [.. whole];
        forged[72 + 4 + 20] ^= 1;
        RecomputeHashes(forged);
        SwarmException error = await CheckCorruptAsync(forged, Key, SwarmErrorCode.PermissionDenied);
        Assert.Contains("is encrypted with a different key", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Key_ByDefault_UsesTheIterationCountThatOwaspRecommends() =>
        Assert.Equal(600_000, new BackupKey("any long enough key").Rounds);

    [Fact]
    public async Task Check_WithAnotherKeyOrNone_SaysSo()
    {
        await using TestManager from = await OldClusterAsync(3);
        await from.Client.Backups.SaveAsync(Path, new SaveBackupOptions { Key = Key }, Cancellation);
        byte[] isSealed = await File.ReadAllBytesAsync(Path, Cancellation);
        await from.Client.Backups.SaveAsync(
            Path,
            new SaveBackupOptions
            {
                Unencrypted = true,
                Overwrite = true,
                OverwriteOtherCluster = true,
            },
            Cancellation
        );
        byte[] plain = await File.ReadAllBytesAsync(Path, Cancellation);

        SwarmException wrong = await CheckCorruptAsync(isSealed, new BackupKey("another long text"), SwarmErrorCode.PermissionDenied);
        SwarmException none = await CheckCorruptAsync(isSealed, null, SwarmErrorCode.PermissionDenied);
        SwarmException needless = await CheckCorruptAsync(plain, Key, SwarmErrorCode.PermissionDenied);

        Assert.Contains("is encrypted with a different key", wrong.Message, StringComparison.Ordinal);
        Assert.Contains("is encrypted. Provide", none.Message, StringComparison.Ordinal);
        Assert.Contains("is not encrypted", needless.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_OfAnotherVersionOrAnotherFile_SaysSo()
    {
        await using TestManager from = await OldClusterAsync(3);
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        byte[] newer = await File.ReadAllBytesAsync(Path, Cancellation);
        newer[8] = 3;
        RecomputeHashes(newer);

        Assert.Contains("format version 3", (await CheckCorruptAsync(newer)).Message, StringComparison.Ordinal);
        Assert.Contains(
            "is not a cluster backup",
            (await CheckCorruptAsync("#!/bin/sh\n# something else entirely"u8.ToArray())).Message,
            StringComparison.Ordinal
        );
        Assert.Contains("is not a cluster backup", (await CheckCorruptAsync([])).Message, StringComparison.Ordinal);
        SwarmException missing = await Assert.ThrowsAsync<SwarmException>(() => BackupFile.CheckAsync(Path + "x", null, Cancellation));
        Assert.Equal(SwarmErrorCode.NotFound, missing.Code);
    }

    [Fact]
    public async Task Save_OverAFile_IsRejected_ButForOverwrite_AndFailingLeavesTheOldOne()
    {
        await using TestManager from = await OldClusterAsync(3);
        await File.WriteAllTextAsync(Path, "precious", Cancellation);

        SwarmException rejected = await Assert.ThrowsAsync<SwarmException>(() => from.Client.Backups.SaveAsync(Path, Plain, Cancellation));
        Assert.Equal(SwarmErrorCode.AlreadyExists, rejected.Code);
        await Assert.ThrowsAsync<SwarmException>(() =>
            Cut(from, 2).SaveAsync(Path, new SaveBackupOptions { Unencrypted = true, Overwrite = true }, Cancellation)
        );
        Assert.Equal("precious", await File.ReadAllTextAsync(Path, Cancellation));
        OnlyTheFile();

        await from.Client.Backups.SaveAsync(Path, new SaveBackupOptions { Unencrypted = true, Overwrite = true }, Cancellation);
        await BackupFile.CheckAsync(Path, null, Cancellation);
        OnlyTheFile();
        SwarmException directory = await Assert.ThrowsAsync<SwarmException>(() =>
            from.Client.Backups.SaveAsync(_directory, Plain, Cancellation)
        );
        Assert.Contains("is a directory", directory.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Save_NeedsAKeyOrAnExplicitChoice_AndCanReplaceAnUnencryptedBackup()
    {
        await using TestManager from = await OldClusterAsync(3);

        (await from.CtlAsync("backup", Path)).FailedWith("--key-file");
        foreach (
            SaveBackupOptions? options in (SaveBackupOptions?[])[null, new() { Overwrite = true }, new() { Key = Key, Unencrypted = true }]
        )
        {
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                from.Client.Backups.SaveAsync(Path, options, Cancellation)
            );
            Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        }

        Assert.Empty(Directory.GetFiles(_directory));
        (await from.CtlAsync("backup", Path, "--unencrypted")).Succeeded();
        Assert.False((await BackupFile.CheckAsync(Path, null, Cancellation)).IsEncrypted);
        Assert.True((await from.Client.Backups.SaveAsync(Path, new() { Key = Key, Overwrite = true }, Cancellation)).IsEncrypted);
    }

    /// <summary>A machine that lost its state directory and created a new cluster must not replace the only good backup.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Save_OverTheBackupOfAnotherCluster_NeedsItsOwnOption(bool isEncrypted)
    {
        await using TestManager from = await OldClusterAsync(3);
        await using TestManager other = await NewClusterAsync();
        await from.Client.Backups.SaveAsync(
            Path,
            new SaveBackupOptions { Key = isEncrypted ? Key : null, Unencrypted = !isEncrypted },
            Cancellation
        );
        byte[] good = await File.ReadAllBytesAsync(Path, Cancellation);

        (await other.CtlAsync("backup", Path, "--unencrypted", "--force")).FailedWith("--other-cluster");
        Assert.Equal(good, await File.ReadAllBytesAsync(Path, Cancellation));
        OnlyTheFile();

        (await other.CtlAsync("backup", Path, "--unencrypted", "--force", "--other-cluster")).Succeeded();
        Assert.NotEqual("old-one", (await BackupFile.CheckAsync(Path, null, Cancellation)).ClusterId);
        (await other.CtlAsync("backup", Path, "--unencrypted", "--force")).Succeeded();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    [InlineData(600)]
    [InlineData(2000)]
    public async Task Save_OnAFullDisk_LeavesNothing(int room)
    {
        await using TestManager from = await OldClusterAsync(3);
        var backups = new BackupOperations(new ApiCalls(from.Invoker)) { CreateFile = path => new FullDisk(path, room) };

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => backups.SaveAsync(Path, Plain, Cancellation));

        Assert.Contains("No space left on device", error.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory));
    }

    [Fact]
    public async Task Save_AnObjectIsTooLargeForARestore_FailsAndNamesIt()
    {
        await using TestManager from = await TestManager.StartAsync(backups: new BackupOptions { MaxEntryBytes = 4096 });
        await from.Client.Configs.CreateAsync(
            new Api.ConfigSpec
            {
                Annotations = new() { Name = "large" },
                Data = Google.Protobuf.ByteString.CopyFrom(new byte[4050]),
            },
            Cancellation
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => from.Client.Backups.SaveAsync(Path, Plain, Cancellation));

        Assert.StartsWith("the backup cannot be restored: the config large is", error.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(3, true)]
    public async Task Save_WhenTheConnectionIsLost_LeavesNothing(int parts, bool quietly)
    {
        await using TestManager from = await OldClusterAsync(3, new BackupOptions { MaxPartBytes = 1024 });

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            Cut(from, parts, quietly).SaveAsync(Path, Plain, Cancellation)
        );

        Assert.Contains(
            quietly ? "stopped in the middle" : "the connection was lost. No backup was written",
            error.Message,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Restore_WhenTheConnectionIsLost_RestoresNothing(int parts)
    {
        await using TestManager from = await OldClusterAsync(3, new BackupOptions { MaxPartBytes = 1024 });
        await using TestManager to = await NewClusterAsync();
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        StoreView before = to.Writer.Committed;

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => Cut(to, parts).RestoreAsync(Path, null, Cancellation));
        Assert.Contains("the connection was lost", error.Message, StringComparison.Ordinal);

        // The manager takes a while to notice the lost connection, and only then accepts another restore.
        var watch = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                Assert.Same(before, to.Writer.Committed);
                await to.Client.Backups.RestoreAsync(Path, null, Cancellation);
                break;
            }
            catch (SwarmException e)
                when (e.Message.Contains("another restore is in progress", StringComparison.Ordinal) && watch.Elapsed < TestLimits.Hang)
            {
                await Task.Yield();
            }
        }

        Assert.Equal(RandomStore.Content(from.Writer.Committed), RandomStore.Content(to.Writer.Committed));
    }

    [Fact]
    public async Task Restore_OfACorruptFile_SendsNothing()
    {
        await using TestManager from = await OldClusterAsync(3);
        await using TestManager to = await NewClusterAsync();
        await from.Client.Backups.SaveAsync(Path, Plain, Cancellation);
        byte[] bytes = await File.ReadAllBytesAsync(Path, Cancellation);
        bytes[^40] ^= 1;
        await File.WriteAllBytesAsync(Path, bytes, Cancellation);
        StoreView before = to.Writer.Committed;

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => to.Client.Backups.RestoreAsync(Path, null, Cancellation));

        Assert.Contains("corrupt in the frame at byte", error.Message, StringComparison.Ordinal);
        Assert.Same(before, to.Writer.Committed);
    }

    [Fact]
    [Slow]
    public async Task Swarmctl_BackupAndRestore()
    {
        await using TestManager from = await OldClusterAsync(3);
        await using TestManager to = await NewClusterAsync();
        string key = System.IO.Path.Combine(_directory, "key");
        await File.WriteAllTextAsync(key, "correct horse battery staple\n", Cancellation);

        string saved = (await from.CtlAsync("backup", Path, "--key-file", key)).Succeeded().Output;
        Assert.Contains("Cluster              : default (old-one)\nLog position         : ", saved, StringComparison.Ordinal);
        Assert.Contains("By                   : test 1.0\n", saved, StringComparison.Ordinal);
        Assert.Contains("Encrypted            : yes\n", saved, StringComparison.Ordinal);
        Assert.Matches(@"Objects              : \d extensions?, .*\d services?\n", saved);
        (await from.CtlAsync("backup", Path, "--key-file", key)).FailedWith("--force");
        (await from.CtlAsync("restore", Path, "--check")).FailedWith("--key-file");
        string check = (await from.CtlAsync("restore", Path, "--check", "--key-file", key)).Succeeded().Output;
        Assert.StartsWith(saved, check, StringComparison.Ordinal);
        Assert.Contains("node-of-old-one  host-1  ", check, StringComparison.Ordinal);
        Assert.Contains("rack=4\n", check, StringComparison.Ordinal);

        int objects = RandomStore.Content(from.Writer.Committed).Count;
        MessageAssert.Mentions(
            (await to.CtlAsync("restore", Path, "--key-file", key)).Succeeded().Output,
            $"{objects} objects",
            "default (old-one)",
            "0 already existed"
        );
        string again = (await to.CtlAsync("restore", Path, "--key-file", key)).Succeeded().Output;
        Assert.EndsWith($"{objects} already existed\n", again, StringComparison.Ordinal);
        string service = to.Writer.Committed.All<Service>().First().Id;
        (await to.CtlAsync("service", "rm", service)).Succeeded();
        await to.PutAsync(TestObjects.Service());
        (await to.CtlAsync("restore", Path, "--key-file", key)).FailedWith("--merge");
        string merged = (await to.CtlAsync("restore", Path, "--key-file", key, "--merge")).Succeeded().Output;
        Assert.StartsWith("1 objects restored", merged, StringComparison.Ordinal);
        Assert.NotNull(to.Writer.Committed.Get<Service>(service));
    }

    [Fact]
    public void Key_TooShortOrMissing_IsRejected_WithoutRepeatingIt()
    {
        Assert.DoesNotContain("sesame", Assert.Throws<SwarmException>(() => new BackupKey("sesame\n")).Message, StringComparison.Ordinal);
        Assert.Throws<SwarmException>(() => new BackupKey(new string('x', BackupKey.MaxBytes + 1)));
        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => BackupKey.FromFile(Path)).Code);
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static async Task<TestManager> OldClusterAsync(ulong seed, BackupOptions? options = null)
    {
        TestManager manager = await TestManager.StartAsync(backups: options);
        await manager.WriteAsync(tx => RandomStore.Fill(tx, RandomStore.Cluster("old-one"), RandomStore.Objects(seed)));
        return manager;
    }

    private static async Task<TestManager> NewClusterAsync()
    {
        TestManager manager = await TestManager.StartAsync();
        await manager.WriteAsync(static tx => RandomStore.Fill(tx, RandomStore.Cluster("new"), []));
        return manager;
    }

    private static BackupOperations Cut(TestManager manager, int messages, bool quietly = false) =>
        new(new ApiCalls(manager.Invoker.Intercept(new InterruptingInterceptor(messages, quietly)), manager.Time));

    private void OnlyTheFile() => Assert.Equal([Path], Directory.EnumerateFileSystemEntries(_directory));

    private static async Task<SwarmException> CheckCorruptAsync(
        byte[] bytes,
        BackupKey? key = null,
        SwarmErrorCode code = SwarmErrorCode.InvalidArgument
    )
    {
        using var file = new MemoryStream(bytes);
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => BackupFile.CheckAsync(file, "x.backup", key, Cancellation));
        Assert.Contains("x.backup", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', error.Message);
        Assert.Equal(code, error.Code);
        return error;
    }

    // Returns the size of the last frame in bytes.
    private static int LastFrame(byte[] file)
    {
        int at = 36 + 32;
        while (true)
        {
            int next = at + 4 + BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(at)) + 32;
            if (next == file.Length)
            {
                return file.Length - at;
            }

            at = next;
        }
    }

    // Simulates an attacker who knows the format but not the key.
    private static void RecomputeHashes(byte[] file)
    {
        SHA256.HashData(file.AsSpan(0, 36)).CopyTo(file, 36);
        for (int at = 36 + 32; at < file.Length; )
        {
            int end = at + 4 + BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(at));
            SHA256.HashData(file.AsSpan(0, end)).CopyTo(file, end);
            at = end + 32;
        }
    }
}
