// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter starts threads.
namespace Swarm.Core.Internal;

/// <summary>
/// Starts background threads without throwing. Falls back to the thread pool if the OS cannot create a thread, because callers have already
/// counted the thread and queued work for it. Thread-safe.
/// </summary>
internal sealed class ThreadStarter(Action<Thread> start, Action<string> report)
{
    private int _isFailing;

    public static ThreadStarter System { get; } = new(static thread => thread.UnsafeStart(), static line => Console.Error.WriteLine(line));

    public void Start(string name, Action run)
    {
        try
        {
            start(new Thread(run.Invoke) { IsBackground = true, Name = name });
            Volatile.Write(ref _isFailing, 0);
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static run => run(), run, preferLocal: false);
            if (Interlocked.Exchange(ref _isFailing, 1) == 0)
            {
                report(
                    $"Failed to start the dedicated thread '{name}', so Swarm is falling back to the thread pool. Thread pool starvation "
                        + "can now cost this host its lease and delay cancellation. Raise the thread limit (pids.max, ulimit -u) or the "
                        + "memory limit."
                );
            }
        }
    }
}
