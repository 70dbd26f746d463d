// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class DiskEvictionTests
{
    private const long GiB = 1L << 30;

    private readonly List<DiskEviction.Layer> _layers = [];
    private readonly List<string> _evicted = [];

    [Fact]
    public async Task Sample_OneMeasurementBlocks_EvictsOthersAndUsesItsResultLater()
    {
        var blocked = new TaskCompletionSource<long>();
        Add("blocked", () => blocked.Task);
        Add("writer", static () => Task.FromResult(11 * GiB));

        await EnforceAsync(free: 50 * GiB, seconds: 5);
        Assert.Equal(["writer"], _evicted);

        blocked.SetResult(11 * GiB);
        await _layers[0].Measurement!;
        await EnforceAsync(free: 50 * GiB, seconds: 1);
        Assert.Equal(["writer", "blocked"], _evicted);
    }

    [Theory]
    [InlineData(GiB, GiB, "large")]
    [InlineData(3 * GiB, GiB, "")]
    [InlineData(GiB, GiB / 4, "")]
    public async Task Sample_FreeSpaceDrops_EvictsOnlyTheLargestHeavyWriterBelowTheReserve(long free, long growth, string expected)
    {
        long written = 0;
        Add("idle", static () => Task.FromResult(9 * GiB));
        Add("small", () => Task.FromResult(written));
        Add("large", () => Task.FromResult(2 * written));
        await EnforceAsync(free: 50 * GiB, seconds: 5);

        written = growth;
        await EnforceAsync(free, seconds: 1);

        Assert.Equal(expected, string.Join(' ', _evicted));
    }

    [Theory]
    [InlineData(false, SwarmErrorCode.DeadlineExceeded, long.MaxValue)]
    [InlineData(true, SwarmErrorCode.DeadlineExceeded, long.MaxValue)]
    [InlineData(false, SwarmErrorCode.Unavailable, null)]
    public async Task Measure_EngineAndGuestBothFail_ExceedsAnyLimitUnlessTheGuestIsUnreachable(
        bool hangs,
        SwarmErrorCode code,
        long? expected
    )
    {
        var time = new FakeTimeProvider();
        await using var fake = new FakeEngine(call =>
        {
            time.Advance(hangs ? new DockerExecutorOptions().CallTimeout : TimeSpan.Zero);
            return hangs ? call.HangAsync() : call.RejectAsync(500, "file name too long");
        });
        await using var executor = new DockerExecutor(fake.Options(), time);
        long? bytes = null;

        Exception? error = await Record.ExceptionAsync(async () =>
            bytes = await DiskEviction.GetSizeAsync(executor.Services, "c1", () => throw new SwarmException(code, "no answer"))
        );

        Assert.Equal((expected, expected is null), (bytes, error is SwarmException));
    }

    private void Add(string id, Func<Task<long>> measure)
    {
        _layers.Add(new DiskEviction.Layer(new DiskEviction(), id, measure, _ => EvictAsync()));

        Task EvictAsync()
        {
            _evicted.Add(id);
            return Task.CompletedTask;
        }
    }

    private async Task EnforceAsync(long free, int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            Task sample = DiskEviction.EnforceAsync([.. _layers], (free, 100 * GiB), 10 * GiB, NullLogger.Instance, Task.CompletedTask);
            await sample.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        }
    }
}
