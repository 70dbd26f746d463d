// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Swarm.Client;
using Swarm.Hosting.Tests.Sandboxes;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>A volume whose hashing outlasts the five minutes for which the leader waits for a silent node.</summary>
public sealed class SlowDiskTests : IDisposable
{
    private static readonly byte[] Large = SandboxWorld.RandomBytes(1_000_000);

    private readonly SnapshotWorld _world = SnapshotWorld.Create(managers: 2);
    private readonly SandboxMachine _source;

    public SlowDiskTests()
    {
        _source = _world.StartDatabase("rows");
        _world.WaitForDatabase().Files["/data/large"] = Large;
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Volume_IsMoved()
    {
        SandboxMachine target = _world.OtherThan(_source);

        RunSlowly(target, () => _world.Client.Volumes.MoveAsync("rows", target.Name));

        _world.AssertDatabase(target, "rows");
    }

    [Fact]
    public void Volume_IsRestored()
    {
        DataSnapshot good = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        _world.WaitForDatabase().Files["/data/table"] = [1];

        RunSlowly(_source, () => _world.Client.Volumes.RestoreAsync("rows", good));

        _world.AssertDatabase(_source, "rows");
    }

    [Fact]
    public void Volume_IsExported()
    {
        using var archive = new MemoryStream();

        RunSlowly(_source, () => _world.Client.Volumes.ExportAsync("rows", archive));

        using var reader = new TarReader(new MemoryStream(archive.ToArray()));
        Assert.Equal(Large, ((MemoryStream)reader.GetNextEntry(copyData: true)!.DataStream!).ToArray());
    }

    // The first pass over the layer takes four reads, and so almost six minutes.
    private void RunSlowly(SandboxMachine machine, Func<Task> call)
    {
        int slowReads = 4;
        machine.Layers.OnRead = () =>
        {
            if (machine.Layers.UsedBytes > Large.Length && slowReads-- > 0)
            {
                machine.Host.BlockMailbox(TimeSpan.FromSeconds(85));
            }
        };
        DateTimeOffset start = _world.Loop.Now;

        _world.Call(call);

        Assert.True(_world.Loop.Now - start > TimeSpan.FromMinutes(5));
    }
}
