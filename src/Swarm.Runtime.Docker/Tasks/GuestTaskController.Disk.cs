// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <content>The default disk limit. Exceeding it stops programs, and never costs a file.</content>
internal sealed partial class GuestTaskController
{
    // A container with many files takes longer to measure, which must not hold up its resume or its commands.
    private static readonly TimeSpan ResumeMeasurementTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CommandMeasurementTimeout = TimeSpan.FromSeconds(5);

    private volatile DiskEviction.Layer? _layer;

    private async Task WatchDiskAsync(CancellationToken stop)
    {
        long limit = _services.Options.SandboxDiskLimitBytes;
        if (_layer is not null || limit == 0 || _services.Capabilities.EnforcesDiskLimits || await FindIdAsync(stop) is not { } id)
        {
            return;
        }

        var layer = new DiskEviction.Layer(id, limit, IsResumed, _services.Logger)
        {
            Measure = () => DiskEviction.GetSizeAsync(_services, id, MeasureInsideAsync),
            GetFreeBytes = () => _guest.FreeBytes,
            Evict = EvictForDiskAsync,
        };
        _layer = layer;
        _services.Eviction.Watch(layer, _services.Time);
        _closed.Token.Register(StopWatchingDisk);
        if (IsResumed)
        {
            await MeasureDiskAsync(layer, ResumeMeasurementTimeout, stop);
        }

        async Task<long> MeasureInsideAsync() => (await _guest.CallAsync(Operation.MeasureDisk, null, _closed.Token)).Number();
    }

    private void StopWatchingDisk()
    {
        if (_layer is { } layer)
        {
            _services.Eviction.Forget(layer);
        }
    }

    // Measures again, because the owner may just have deleted files.
    private async Task<bool> IsOverDiskLimitAsync(CancellationToken stop)
    {
        if (_layer is { IsOverLimit: true } layer)
        {
            await MeasureDiskAsync(layer, CommandMeasurementTimeout, stop);
        }

        return _layer?.IsOverLimit == true;
    }

    private async Task MeasureDiskAsync(DiskEviction.Layer layer, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            await layer.CheckAsync().WaitAsync(timeout, _services.Time, stop);
        }
        catch (TimeoutException)
        {
            // The result applies once it arrives.
        }
    }

    private async Task EvictForDiskAsync(string reason, bool isRepeated)
    {
        try
        {
            await _guest.CallAsync(Operation.Evict, new Writer().Add(reason).Add(isRepeated), _closed.Token);
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable)
        {
            // The guest is older than this operation, or doesn't answer.
            await _guest.EvictAsync(reason, _closed.Token);
        }
    }
}
