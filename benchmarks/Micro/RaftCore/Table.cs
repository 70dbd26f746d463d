// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Tracing;

namespace Micro.RaftCore;

/// <summary>Runs for a few seconds, then prints proposals per second and the bytes and objects allocated per proposal.</summary>
internal static class Table
{
    internal static void Print(int seconds)
    {
        using var listener = new AllocationCounter();
        Console.WriteLine($"{"batch", 6} {"proposals/s", 14} {"B/proposal", 12} {"objects/proposal", 18}");
        foreach (int batch in new[] { 1, 64, 1024 })
        {
            var group = new Group();
            group.Commit(512 * 1024, batch);
            double best = 0;
            long bytes = 0,
                proposals = 0;
            listener.Take();
            var whole = Stopwatch.StartNew();
            while (whole.Elapsed.TotalSeconds < seconds)
            {
                const int Round = 128 * 1024;
                long before = GC.GetTotalAllocatedBytes();
                long start = Stopwatch.GetTimestamp();
                group.Commit(Round, batch);
                best = Math.Max(best, Round / Stopwatch.GetElapsedTime(start).TotalSeconds);
                bytes += GC.GetTotalAllocatedBytes() - before;
                proposals += Round;
            }

            double mean = proposals / whole.Elapsed.TotalSeconds;
            Console.WriteLine(
                $"{batch, 6} {mean, 14:N0} {(double)bytes / proposals, 12:N1} {listener.Take() / proposals, 18:N4}   (best {best:N0}/s)"
            );
        }
    }

    /// <summary>
    /// Estimates the object count from the runtime's randomized allocation sampling. An n-byte object is sampled with probability 1 − (1 −
    /// p)ⁿ, where p = 1/102400.
    /// </summary>
    private sealed class AllocationCounter : EventListener
    {
        private const EventKeywords Sampling = (EventKeywords)0x80000000000;
        private readonly Lock _lock = new();
        private double _objects;

        internal double Take()
        {
            lock (_lock)
            {
                double taken = _objects;
                _objects = 0;
                return taken;
            }
        }

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "Microsoft-Windows-DotNETRuntime")
            {
                EnableEvents(eventSource, EventLevel.Informational, Sampling);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            int at = eventData.PayloadNames?.IndexOf("ObjectSize") ?? -1;
            if (at >= 0 && eventData.Payload![at] is { } size)
            {
                lock (_lock)
                {
                    _objects +=
                        1 / (1 - Math.Pow(1 - (1 / 102400.0), Convert.ToDouble(size, System.Globalization.CultureInfo.InvariantCulture)));
                }
            }
        }
    }
}
