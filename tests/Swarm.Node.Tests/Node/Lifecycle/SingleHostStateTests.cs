// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests a single host's backup and recovery, in simulated time.</summary>
public sealed class SingleHostStateTests : IDisposable
{
    private const string Log = "/state/raft";
    private const string BackupPath = "/state/state-backup";
    private const int NoSpace = 28;

    private readonly ClaimWorld _world = new();
    private readonly SimulatedMachine _host = new("host-1", 1) { Directory = MachineDirectory.Create() with { KeepsBackup = true } };

    public SingleHostStateTests() => _world.Machines.Add(_host);

    private SimulatedDisk Disk => _host.Directory.Disk;

    private int StoredJobs =>
        _world.State.ResourcesByKind(ClaimRecords.ClaimKind).Count(static r => ClaimRecords.ReadClaim(r)?.Job is not null);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Backup_IsEncrypted_AndWrittenOnlyAfterChanges()
    {
        Start();
        Assert.False(Disk.Exists(BackupPath));
        Enqueue();
        _world.RunFor(130);
        byte[] saved = Disk.ReadAll(BackupPath);
        Assert.Equal(-1, saved.AsSpan().IndexOf("confidential"u8));

        _world.RunFor(130);
        Assert.Equal(saved, Disk.ReadAll(BackupPath));

        Enqueue();
        _world.RunFor(61);
        Assert.NotEqual(saved, Disk.ReadAll(BackupPath));
    }

    [Fact]
    public void Backup_DiskIsFull_WarnsAndRetries()
    {
        Start();
        Disk.Fault = static (_, path, _) => path.StartsWith(BackupPath, StringComparison.Ordinal) ? NoSpace : 0;
        _world.RunFor(10);
        Assert.Equal(1, _world.Logged("Could not update"));

        Disk.Fault = null;
        _world.RunFor(60);
        Assert.True(Disk.Exists(BackupPath));
    }

    [Fact]
    public void Backup_ClusterGrows_IsDeleted()
    {
        StartWithOneJobInTheBackup();

        _world.Start(hosts: 3).RunFor(61);

        Assert.False(Disk.Exists(BackupPath));
    }

    [Fact]
    public void Backup_ManagerIsLocked_UsesTheNewKeyAtOnce()
    {
        StartWithOneJobInTheBackup();
        string id = _world.State.All<Cluster>().Single().Id;
        var locked = new EncryptionConfig { AutoLockManagers = true };

        _world.Call(0, c => c.Node.Client.Clusters.UpdateAsync(id, spec => spec.EncryptionConfig = locked));
        _world.RunFor(5);

        ManagerConsensus consensus = _host.Node.Lifecycle.Consensus!;
        using SnapshotReadStream content = consensus.Disk.Backup!.Open(consensus.Keys.Cipher);
        Assert.False(consensus.Keys.IsRotating);
        Assert.Contains(new SnapshotReader(content).ReadObjects().OfType<Cluster>(), c => locked.Equals(c.Spec.EncryptionConfig));
    }

    [Fact]
    public void Backup_RewriteFailsAfterAKeyChange_KeepsTheOldKeyUntilTheRetry()
    {
        StartWithOneJobInTheBackup();
        string id = _world.State.All<Cluster>().Single().Id;
        var locked = new EncryptionConfig { AutoLockManagers = true };
        ManagerConsensus consensus = _host.Node.Lifecycle.Consensus!;
        Disk.Fault = static (_, path, _) => path.StartsWith(BackupPath + ".", StringComparison.Ordinal) ? NoSpace : 0;

        _world.Call(0, c => c.Node.Client.Clusters.UpdateAsync(id, spec => spec.EncryptionConfig = locked));
        _world.RunFor(5);

        Assert.NotEqual(locked, ReadBackup().Spec.EncryptionConfig);
        Assert.True(consensus.Keys.IsRotating);

        Disk.Fault = null;
        _world.RunFor(61);

        Assert.Equal(locked, ReadBackup().Spec.EncryptionConfig);
        Assert.False(consensus.Keys.IsRotating);

        Cluster ReadBackup()
        {
            using SnapshotReadStream content = consensus.Disk.Backup!.Open(consensus.Keys.Cipher);
            return new SnapshotReader(content).ReadObjects().OfType<Cluster>().Single();
        }
    }

    [Fact]
    public void LogWasCopiedFirst_RecoversItsIntactPart_AndKeepsTheFiles()
    {
        StartWithOneJobInTheBackup();
        Enqueue();
        SimulatedDisk earlier = Disk.Copy(seed: 1);
        Enqueue();
        _world.Stop(_host);
        string segment = Disk.List(Log).Last(static name => name.EndsWith(".log", StringComparison.Ordinal));
        Disk.Corrupt($"{Log}/{segment}", FileCorruption.OlderVersion, earlier);
        byte[] damaged = Disk.ReadAll($"{Log}/{segment}");

        Recover(FailToStart());

        Assert.Equal(2, StoredJobs);
        Assert.Equal(damaged, Disk.ReadAll($"/state/old-logs/1/raft/{segment}"));
        Assert.Equal(1, _world.Logged("recovered from the intact part of its log"));
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".snap")]
    [InlineData("")]
    public void FilesVanishedDuringTheCopy_RecoversTheBackup_WithHigherFencingTokens(string suffix)
    {
        StartWithOneJobInTheBackup();
        Enqueue();
        long token = _world.Call(0, static c => c.Locks.AcquireAsync("import")).FencingToken;
        _host.Node.Lifecycle.Consensus!.Node.TakeSnapshot();
        _world.RunFor(1);
        KillAndDelete(suffix);

        Recover(FailToStart());

        Assert.Equal(1, StoredJobs);
        Assert.True(_world.Call(0, static c => c.Locks.AcquireAsync("import")).FencingToken > token);
    }

    [Fact]
    public void Recovery_BeforeConsent_SaysHowToProtectFencingTokens()
    {
        StartWithOneJobInTheBackup();
        KillAndDelete("");

        string message = Assert.ThrowsAny<SwarmException>(() => Recover(null)).Message;
        _world.Kill(_host);

        Assert.Contains($"{nameof(LeaseOptions)}.{nameof(LeaseOptions.MinFencingToken)}", message, StringComparison.Ordinal);
    }

    [Fact]
    public void SettingIsLeftOn_NeitherARestartNorTheSameCorruptionDiscardsAnything()
    {
        StartWithOneJobInTheBackup();
        KillAndDelete("");
        string point = FailToStart();
        Recover(point);
        Enqueue();
        _world.Kill(_host);

        Recover(point);
        Assert.Equal(2, StoredJobs);

        KillAndDelete("");
        Assert.NotEqual(point, FailToStart(point));
    }

    [Fact]
    public void Recovery_IsInterrupted_CanBeRepeated()
    {
        StartWithOneJobInTheBackup();
        KillAndDelete(".log");
        string point = FailToStart();

        // Only a snapshot has the term in its name, so the new log exists but is still empty.
        Disk.Fault = static (_, path, _) => path.Contains("-00000000", StringComparison.Ordinal) ? NoSpace : 0;
        Assert.ThrowsAny<SwarmException>(() => Recover(point));
        Disk.Fault = null;
        _world.Kill(_host);

        Recover(FailToStart());

        Assert.Equal(1, StoredJobs);
    }

    private void Start(Action<SwarmNodeOptions>? configure = null)
    {
        _world.Start(_host, configure);
        _world.Await(_host.Started);
        _world.RunFor(2);
    }

    private void StartWithOneJobInTheBackup()
    {
        Start();
        Enqueue();
        _world.Until(() => Disk.Exists(BackupPath));
    }

    private void Enqueue() => _world.Enqueue("confidential", new EnqueueOptions { Delay = TimeSpan.FromDays(1) });

    private void Recover(string? point) => Start(options => options.Recovery.ForceNewClusterFrom = point);

    // Returns the recovery point that the error suggests.
    private string FailToStart(string? point = null)
    {
        string message = Assert.ThrowsAny<SwarmException>(() => Recover(point)).Message;
        _world.Kill(_host);
        Assert.Contains("Any later changes would be lost", message, StringComparison.Ordinal);
        return message.Split("Recovery.ForceNewClusterFrom to '")[1].Split('\'')[0];
    }

    private void KillAndDelete(string suffix)
    {
        _world.Kill(_host);
        foreach (string name in Disk.List(Log).Where(name => name.EndsWith(suffix, StringComparison.Ordinal)))
        {
            Disk.Delete($"{Log}/{name}");
        }

        Disk.SyncDirectory(Log);
    }
}
