// SPDX-License-Identifier: Apache-2.0
namespace Peers;

/// <summary>The hosts of one job queue, with their state directories or their database.</summary>
internal sealed class JobCluster(string setup, CancellationToken stop) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateDirectory(Path.Combine(BenchmarkDisk.Root, $"jobs-{Guid.NewGuid():N}"));
    private readonly PrivatePostgres? _database = setup is "swarm" or "swarm-single"
        ? null
        : new(isReplicated: setup == "wolverine-quorum");
    private int _enqueued;

    public string Setup => setup;

    public HostGroup Hosts { get; } = new(setup, stop);

    public async Task StartAsync()
    {
        string? connection = _database?.Start();
        int size = setup is "swarm-single" or "wolverine-single" ? 1 : HostGroup.Size;
        string[] addresses = Loopback.FindAddresses(size);
        await Hosts.StartAsync(
            i =>
                connection is null
                    ? [Path.Combine(_folder.FullName, $"host-{i}"), addresses[i], string.Join(',', addresses)]
                    : [connection],
            together: connection is null,
            size
        );
        await Hosts.CallAllAsync("hosts", size);

        // Wolverine compiles its handler on the first job. Any other jobs would block the thread pool in the meantime.
        await Hosts.CallAllAsync("probe");
        await WaitForJobsAsync(size);
    }

    /// <summary>Waits until the jobs that were enqueued since the last call have run.</summary>
    public Task WaitForJobsAsync(int count) => Hosts.WaitAsync("handled", _enqueued += count, intervalMs: 10);

    public void VerifyReplication() => _database?.VerifyReplication();

    public void Dispose()
    {
        Hosts.Dispose();
        _database?.Dispose();
        _folder.Delete(recursive: true);
    }
}
