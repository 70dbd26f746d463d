// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Enforces the default disk limit of runs and sandboxes on an engine without quotas. Measuring a container walks its files, so it happens
/// rarely, unless the container is growing or its disk's free space drops. The guest, not this class, keeps that disk from filling up.
/// Thread-safe.
/// </summary>
internal sealed class DiskEviction
{
    private const int MinIntervalSeconds = 5;
    private const int MaxIntervalSeconds = 120;
    private const int MaxMeasurementsPerSecond = 32;

    // A sandbox that is over its limit may still write a lock file or a few log lines.
    private const long SlackBytes = 1 << 20;

    private readonly Lock _lock = new();
    private readonly HashSet<Layer> _layers = [];
    private bool _isSampling;

    public void Watch(Layer layer, TimeProvider time)
    {
        lock (_lock)
        {
            _layers.Add(layer);
            if (!_isSampling)
            {
                _isSampling = true;
                _ = Task.Run(() => RunAsync(time));
            }
        }
    }

    public void Forget(Layer layer)
    {
        lock (_lock)
        {
            _layers.Remove(layer);
        }
    }

    /// <summary>Checks the containers that are due. Call it every second, without waiting for the result.</summary>
    internal static Task CheckDueAsync(Layer[] layers)
    {
        Layer[] due = [.. layers.Where(static layer => layer.Tick()).OrderByDescending(static layer => layer.Age)];
        return Task.WhenAll(due.Take(MaxMeasurementsPerSecond).Select(static layer => layer.CheckAsync()));
    }

    internal static async Task<long> GetSizeAsync(DockerServices services, string containerId, Func<Task<long>> measureInside)
    {
        var parameters = new ContainerInspectParameters { IncludeSize = true };
        long started = services.Time.GetTimestamp();
        ContainerInspectResponse? state;
        try
        {
            state = await services.Access.CallIfExistsAsync<ContainerInspectResponse>(
                (client, token) => client.Containers.InspectContainerAsync(containerId, parameters, token),
                CancellationToken.None
            );
        }
        catch (Exception e) when (e is DockerApiException || services.Time.GetElapsedTime(started) > services.Options.CallTimeout / 2)
        {
            // A path that is too long defeats the engine, and too many files make it time out.
            try
            {
                return await measureInside();
            }
            catch (Core.SwarmException failure) when (failure.Code != Core.SwarmErrorCode.Unavailable)
            {
                // The guest is reachable, but can't walk the tree either, which counts as over the limit.
                return long.MaxValue;
            }
        }

        // A quota replaces the default limit.
        bool applies = state is { State.Running: true } && state.HostConfig?.StorageOpt?.ContainsKey("size") != true;
        long bytes = applies ? state?.SizeRw ?? 0 : 0;

        // Except for the containerd image store, the engine adds up file lengths, including the holes of sparse files.
        bool countsHoles = services.Info?.DriverStatus?.Any(static row => row is ["driver-type", ..]) != true;
        try
        {
            bool matters = bytes > services.Options.SandboxDiskLimitBytes;
            return countsHoles && matters ? Math.Clamp(await measureInside(), 0, bytes) : bytes;
        }
        catch (Core.SwarmException)
        {
            return bytes;
        }
    }

    private async Task RunAsync(TimeProvider time)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), time);
            Layer[] layers;
            lock (_lock)
            {
                layers = [.. _layers];
                _isSampling = layers.Length > 0;
            }

            if (layers.Length == 0)
            {
                return;
            }

            _ = CheckDueAsync(layers);
        }
    }

    /// <summary>The files that one container has written.</summary>
    /// <param name="id">The container's ID.</param>
    /// <param name="limit">The limit, in bytes.</param>
    /// <param name="isResumed">Whether the container has files from earlier tasks, which don't count as growth.</param>
    /// <param name="logger">Receives failures.</param>
#pragma warning disable CA1001 // The semaphore never creates a wait handle.
    internal sealed class Layer(string id, long limit, bool isResumed, ILogger logger)
    {
        private readonly SemaphoreSlim _checking = new(1);

        // The smallest size since the task started or was last evicted.
        private long? _baseline = isResumed ? null : 0;
        private long _bytes;
        private long _peakFree;
        private int _interval = MinIntervalSeconds;
        private bool _hasEvicted;

        public required Func<Task<long>> Measure { get; init; }

        /// <summary>Gets the last known free space of the container's disk.</summary>
        public required Func<long> GetFreeBytes { get; init; }

        /// <summary>Gets the callback that kills programs, given the reason and whether an earlier eviction has not helped.</summary>
        public required Func<string, bool, Task> Evict { get; init; }

        public bool IsOverLimit => Volatile.Read(ref _bytes) > limit;

        /// <summary>Gets the seconds since the last measurement.</summary>
        public int Age { get; private set; }

        public string Excess =>
            $"{(_bytes == long.MaxValue ? "its files are too many or nested too deeply to check against" : "it exceeded")} "
            + $"the node's disk limit of {limit >> 20} MiB (SandboxDiskLimitBytes). Delete files to write again";

        /// <summary>Advances by a second, and returns whether a measurement is due.</summary>
        public bool Tick()
        {
            long free = GetFreeBytes();
            Age++;
            _peakFree = Math.Max(_peakFree, free);
            return _checking.CurrentCount > 0 && (Age >= _interval || _peakFree - free > Math.Max(SlackBytes, limit - _bytes));
        }

        /// <summary>Measures the container, and evicts it if it is growing beyond its limit. Never fails.</summary>
        public async Task CheckAsync()
        {
            await _checking.WaitAsync();
            try
            {
                Age = 0;
                _peakFree = GetFreeBytes();
                int previousInterval = _interval;
                _interval = MinIntervalSeconds;
                long bytes = await Measure();
                _interval = bytes <= _bytes ? Math.Min(2 * previousInterval, MaxIntervalSeconds) : MinIntervalSeconds;
                Volatile.Write(ref _bytes, bytes);
                _baseline = Math.Min(_baseline ?? bytes, bytes);
                _hasEvicted &= IsOverLimit;
                if (IsOverLimit && bytes - _baseline > SlackBytes)
                {
                    await Evict(Excess, _hasEvicted);
                    _hasEvicted = true;
                    _baseline = bytes;
                }
            }
            catch (Exception e)
            {
                DockerLog.DiskNotLimited(logger, id, e.Message);
            }
            finally
            {
                _checking.Release();
            }
        }
    }
}
