// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Load;

public sealed class DeferredLoggerTests
{
    [Fact]
    public async Task SinkBlocks_TheDedicatedThreadGoesOn_TheOrderStays_AndDroppedLinesAreCounted()
    {
        var gate = new TaskCompletionSource();
        var lines = new ConcurrentQueue<string>();
        using var loggers = new DeferredLoggerFactory(
            new SimulatedLoggers(line =>
            {
                lines.Enqueue(line);
                gate.Task.Wait();
            })
        );
        ILogger logger = loggers.CreateLogger("test");
        Mailbox vital = new ThreadPoolMailboxFactory().CreateDedicated("vital");
        await vital.InvokeAsync(() => Write(0, 1));
        await Eventually.TrueAsync(() => lines.Count == 1);

        await vital.InvokeAsync(() => Write(1, DeferredLoggerFactory.MaxWaitingLines + 7)).WaitAsync(TestLimits.Hang);
        gate.SetResult();

        await Eventually.TrueAsync(() => lines.Count == DeferredLoggerFactory.MaxWaitingLines + 2);
        Assert.All(lines.SkipLast(1).Index(), static line => Assert.Contains($"<{line.Index}>", line.Item, StringComparison.Ordinal));
        Assert.Contains("7 log lines were dropped", lines.Last(), StringComparison.Ordinal);

        bool Write(int first, int count)
        {
            foreach (int number in Enumerable.Range(first, count))
            {
                logger.Log(LogLevel.Warning, default, number, null, static (state, _) => $"<{state}>");
            }

            return true;
        }
    }
}
