// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>Blocks the calling thread, as careless application code does.</summary>
internal static class Blocker
{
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
