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
    private long _free = 50 * GiB;

    [Fact]
    public async Task Sample_OneMeasurementBlocks_EvictsOthersAndUsesItsResultLater()
    {
        var blocked = new TaskCompletionSource<long>();
        Add("blocked", () => blocked.Task);
        Add("writer", static () => Task.FromResult(11 * GiB));

        Task sample = AdvanceAsync(seconds: 5);
        Assert.Equal(["writer"], _evicted);

        blocked.SetResult(11 * GiB);
        await sample;
        Assert.Equal(["writer", "blocked"], _evicted);
    }

    [Fact]
    public async Task Sample_FreeSpaceDrops_MeasuresAtOnce_AndEvictsOnlyAboveTheLimit()
    {
        long written = 0;
        Add("idle", static () => Task.FromResult(9 * GiB));
        Add("writer", () => Task.FromResult(written));
        await AdvanceAsync(seconds: 5);

        written = 11 * GiB;
        _free = 0;
        await AdvanceAsync(seconds: 1);

        Assert.Equal(["writer"], _evicted);
    }

    [Fact]
    public async Task Sample_ResumedAboveTheLimit_EvictsOnlyForGrowth()
    {
        long written = 11 * GiB;
        Add("box", () => Task.FromResult(written), isResumed: true);
        await AdvanceAsync(seconds: 300);
        Assert.Empty(_evicted);
        Assert.True(_layers[0].IsOverLimit);

        foreach (long size in new[] { 12 * GiB, 13 * GiB, 9 * GiB, 11 * GiB })
        {
            written = size;
            await AdvanceAsync(seconds: 300);
            Assert.Equal(size > 10 * GiB, _layers[0].IsOverLimit);
        }

        Assert.Equal(["box", "box again", "box"], _evicted);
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

    private void Add(string id, Func<Task<long>> measure, bool isResumed = false)
    {
        _layers.Add(
            new DiskEviction.Layer(id, 10 * GiB, isResumed, NullLogger.Instance)
            {
                Measure = measure,
                GetFreeBytes = () => _free,
                Evict = EvictAsync,
            }
        );

        Task EvictAsync(string reason, bool isRepeated)
        {
            _evicted.Add(isRepeated ? $"{id} again" : id);
            return Task.CompletedTask;
        }
    }

    private Task AdvanceAsync(int seconds) =>
        Task.WhenAll(Enumerable.Range(0, seconds).Select(_ => DiskEviction.CheckDueAsync([.. _layers])));
}
