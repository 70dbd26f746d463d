// SPDX-License-Identifier: Apache-2.0
namespace Load.ClaimLoad;

/// <summary>Tracks the longest time that the garbage collector has suspended this process, and logs long pauses. Thread-safe.</summary>
internal sealed class GcPauses
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongPause = TimeSpan.FromMilliseconds(250);

    private volatile float _longestSeconds;

    // The thread is suspended too, so a sample contains whole pauses. Consecutive collections count as one, as they do for a lease.
    public GcPauses() => new Thread(Watch) { IsBackground = true, Name = "gc-pauses" }.Start();

    public double LongestSeconds => _longestSeconds;

    private void Watch()
    {
        TimeSpan total = GC.GetTotalPauseDuration();
        int collections = GC.CollectionCount(0);
        while (true)
        {
            Thread.Sleep(Interval);
            TimeSpan pause = GC.GetTotalPauseDuration() - total;
            int count = GC.CollectionCount(0) - collections;
            total += pause;
            collections += count;
            _longestSeconds = Math.Max(_longestSeconds, (float)pause.TotalSeconds);
            if (pause >= LongPause)
            {
                GCMemoryInfo last = GC.GetGCMemoryInfo();
                Console.Error.WriteLine(
                    $"process {Environment.ProcessId} was paused for {pause.TotalSeconds:0.00} s by {count} collections. The last was "
                        + $"{(last.Concurrent ? "background" : "blocking")} gen {last.Generation}, and kept {last.PromotedBytes >> 20} MiB "
                        + $"of a {last.HeapSizeBytes >> 20} MiB heap"
                );
            }
        }
    }
}
