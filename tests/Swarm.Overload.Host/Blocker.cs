// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>Blocks the calling thread, as careless application code does.</summary>
internal static class Blocker
{
    private const int QueuedBlockers = 200;

    private static bool _isQueueFilled;

    private static readonly ManualResetEvent Never = new(initialState: false);

    public static void Sleep(int milliseconds) => Never.WaitOne(milliseconds);

    /// <summary>Blocks for the given time. Observes cancellation within 100 ms.</summary>
    public static void BlockFor(BlockMode mode, int milliseconds, CancellationToken token)
    {
        double end = LabEvent.Now + (milliseconds / 1000.0);
        while (LabEvent.Now < end)
        {
            token.ThrowIfCancellationRequested();
            BlockBriefly(mode);
        }
    }

    /// <summary>Blocks until a task completes. The first call also fills the thread pool's queue with work that does the same.</summary>
    /// <remarks>Requests may reach the queue a few at a time, so other work could slip in between them and get a thread.</remarks>
    public static void BlockPool(BlockMode mode, Task end)
    {
        if (!Interlocked.Exchange(ref _isQueueFilled, true))
        {
            for (int i = 0; i < QueuedBlockers; i++)
            {
                ThreadPool.QueueUserWorkItem(_ => BlockUntil(mode, end));
            }
        }

        BlockUntil(mode, end);
    }

    /// <summary>Blocks until a task completes.</summary>
    public static void BlockUntil(BlockMode mode, Task end)
    {
        if (mode == BlockMode.Result)
        {
            end.GetAwaiter().GetResult();
        }

        while (!end.IsCompleted)
        {
            BlockBriefly(mode);
        }
    }

    private static void BlockBriefly(BlockMode mode)
    {
        switch (mode)
        {
            case BlockMode.Cpu:
                Thread.SpinWait(10_000);
                break;
            case BlockMode.Result:
                Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System).GetAwaiter().GetResult();
                break;
            default:
                Sleep(100);
                break;
        }
    }
}
